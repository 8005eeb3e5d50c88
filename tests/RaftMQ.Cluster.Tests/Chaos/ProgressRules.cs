using System.Collections.Concurrent;
using System.Diagnostics;

namespace RaftMQ.Cluster.Tests.Chaos;

/// <summary>
/// Checks two rules once a second. First: while a majority is healthy, every queue of the <see cref="Services"/> moves again
/// within 30 s. Second: if the publishers or a queue stall for two minutes, a critical alert fires. Without a stall, none does.
/// </summary>
internal sealed class ProgressRules(TestBed testBed) : IDisposable
{
    private static readonly TimeSpan MaxStandstill = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan UntilPaged = TimeSpan.FromMinutes(2);

    /// <summary>A shorter stall is a fail-over, and must not page anybody.</summary>
    private static readonly TimeSpan ShortestOutage = TimeSpan.FromSeconds(15);

    private readonly ConcurrentDictionary<string, bool> _violations = [];
    private readonly ConcurrentDictionary<string, bool> _fired = [];
    private readonly CancellationTokenSource _stop = new();
    private Prometheus? _prometheus;
    private Task _watching = Task.CompletedTask;
    private long _majoritySince;
    private long? _outageAt;
    private TimeSpan _longestStandstill;

    public async Task StartAsync()
    {
        if (Prometheus.IsAvailable)
        {
            _prometheus = new Prometheus(testBed.Network.Hub, Enumerable.Range(1, testBed.InitialMembers));
            await _prometheus.UntilScrapedAsync();
        }

        _watching = WatchAsync();
    }

    /// <summary>Runs the faults of an episode. The first rule pauses if they may stop the majority.</summary>
    public async Task<T> DuringAsync<T>(Episode episode, Func<Task<T>> faults)
    {
        if (!episode.MayStopTheMajority(testBed.InitialMembers))
        {
            return await faults();
        }

        Volatile.Write(ref _majoritySince, long.MaxValue);
        T result = await faults();
        Volatile.Write(ref _majoritySince, Stopwatch.GetTimestamp());
        return result;
    }

    /// <summary>Fails the test if a rule was violated so far.</summary>
    public void Require(string step)
    {
        _watching.Exception.ShouldBeNull();
        _violations.Keys.Concat(testBed.Services.RefusedLogins).Order(StringComparer.Ordinal).ShouldBeEmpty(step);
    }

    public override string ToString() =>
        $"with a healthy majority, a queue stood still for at most {_longestStandstill.TotalSeconds:0} s; "
        + (_prometheus is null ? "SKIPPED: alerts, because PROMETHEUS_FOLDER is not set"
            : $"critical alerts: {string.Join(", ", _fired.Keys.Order(StringComparer.Ordinal).DefaultIfEmpty("none"))}");

    public async Task StopAsync()
    {
        await _stop.CancelAsync();
        await _watching;
        Require("at the end");
    }

    public void Dispose()
    {
        _stop.Cancel();
        _prometheus?.Dispose();
    }

    private async Task WatchAsync()
    {
        using var timer = new PeriodicTimer(TimeSpan.FromSeconds(1));
        while (await timer.WaitForNextTickAsync() && !_stop.IsCancellationRequested)
        {
            CheckQueues();
            if (_prometheus is not null)
            {
                CheckAlerts(await _prometheus.CriticalAlertsAsync());
            }
        }
    }

    private void CheckQueues()
    {
        long now = Stopwatch.GetTimestamp();
        foreach ((string queue, long movedAt) in testBed.Services.MovedAt)
        {
            long since = Math.Max(movedAt, Volatile.Read(ref _majoritySince));
            TimeSpan standstill = Stopwatch.GetElapsedTime(Math.Min(now, since), now);
            _longestStandstill = standstill > _longestStandstill ? standstill : _longestStandstill;
            if (standstill > MaxStandstill)
            {
                _violations[$"the queue {queue} stood still for 30 s, although a majority was healthy"] = true;
            }
        }
    }

    private void CheckAlerts(string[] critical)
    {
        long now = Stopwatch.GetTimestamp();
        long oldestProgress = testBed.Services.MovedAt.Values.Append(testBed.RequestRate.LastAcknowledged).Min();
        TimeSpan stall = Stopwatch.GetElapsedTime(oldestProgress, now);
        _outageAt = stall >= ShortestOutage ? now : _outageAt;
        if (critical.Length == 0 && stall >= UntilPaged)
        {
            _violations["clients stalled for two minutes, and no critical alert fired"] = true;
        }

        foreach (string alert in critical)
        {
            _fired[alert] = true;
            if (_outageAt is null || Stopwatch.GetElapsedTime(_outageAt.Value, now) > UntilPaged)
            {
                _violations[$"the critical alert {alert} fired, although no client had stalled in the last two minutes"] = true;
            }
        }
    }
}
