using System.Diagnostics;

namespace RaftMQ.Cluster.Tests.Support;

/// <summary>Limits the request rate of all clients together, and measures the pauses between acknowledged publishes.</summary>
/// <param name="requestsPerSecond">The highest number of requests that start in a second.</param>
internal sealed class RequestRate(int requestsPerSecond)
{
    /// <summary>Shorter pauses are not recorded.</summary>
    private static readonly TimeSpan ShortestPause = TimeSpan.FromMilliseconds(50);

    /// <summary>
    /// Longer pauses count as an interruption. Over a slow link, acknowledgements arrive in bursts, which is not an interruption.
    /// </summary>
    private static readonly TimeSpan Silence = TimeSpan.FromMilliseconds(500);

    /// <summary>After a pause, at most this much time is caught up with faster requests.</summary>
    private static readonly long MaxBehind = Stopwatch.Frequency / 4;

    private readonly long _interval = Stopwatch.Frequency / requestsPerSecond;
    private readonly List<(long From, long To)> _pauses = [];
    private readonly Lock _gate = new();
    private long _next = Stopwatch.GetTimestamp();
    private long _last = Stopwatch.GetTimestamp();

    /// <summary>When the last publish was acknowledged, as a timestamp of the stopwatch.</summary>
    public long LastAcknowledged => Volatile.Read(ref _last);

    /// <summary>Waits until the next request may start.</summary>
    public async Task WaitForTurnAsync()
    {
        long now = Stopwatch.GetTimestamp();
        long due;
        lock (_gate)
        {
            due = _next = Math.Max(_next + _interval, now - MaxBehind);
        }

        if (due > now)
        {
            using var timer = new PeriodicTimer(Stopwatch.GetElapsedTime(now, due) + TimeSpan.FromMilliseconds(1));
            await timer.WaitForNextTickAsync();
        }
    }

    /// <summary>Records an acknowledged publish.</summary>
    public void Acknowledged()
    {
        long now = Stopwatch.GetTimestamp();
        lock (_gate)
        {
            if (Stopwatch.GetElapsedTime(_last, now) > ShortestPause)
            {
                _pauses.Add((_last, now));
            }

            _last = now;
        }
    }

    /// <summary>Whether a publish was acknowledged after this moment.</summary>
    public bool HasGoneOnSince(long moment)
    {
        lock (_gate)
        {
            return _last > moment;
        }
    }

    /// <summary>The longest time without an acknowledgement that overlaps this period.</summary>
    public TimeSpan LongestPause(long from, long to)
    {
        lock (_gate)
        {
            return _pauses.Append((From: _last, To: to)).Where(pause => pause.To > from && pause.From < to)
                .Select(pause => Stopwatch.GetElapsedTime(pause.From, Math.Max(pause.From, pause.To))).DefaultIfEmpty().Max();
        }
    }

    /// <summary>The total duration of the interruptions that began after this moment.</summary>
    public TimeSpan SilenceSince(long moment)
    {
        lock (_gate)
        {
            return _pauses.Where(pause => pause.From >= moment).Select(pause => Stopwatch.GetElapsedTime(pause.From, pause.To))
                .Where(pause => pause > Silence).Aggregate(TimeSpan.Zero, (sum, pause) => sum + pause);
        }
    }

    /// <summary>The time from this moment to the next acknowledgement, with the resolution of the shortest pause.</summary>
    public TimeSpan PauseAfter(long moment)
    {
        lock (_gate)
        {
            return _pauses.Where(pause => pause.From <= moment && pause.To > moment)
                .Select(pause => Stopwatch.GetElapsedTime(moment, pause.To)).FirstOrDefault();
        }
    }
}
