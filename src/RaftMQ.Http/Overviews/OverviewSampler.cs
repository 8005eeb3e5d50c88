using System.Diagnostics;
using RaftMQ.Http.Peers;
using RaftMQ.Http.Requests;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Http.Overviews;

/// <summary>
/// Takes at most one sample a second, however many clients ask, and none if nobody asks.
/// </summary>
/// <param name="service">The node.</param>
internal sealed class OverviewSampler(HttpService service)
{
    private static readonly TimeSpan _interval = TimeSpan.FromSeconds(1);

    /// <summary>A node that hangs must not stop the overview, not even this one.</summary>
    private static readonly TimeSpan _timeout = TimeSpan.FromMilliseconds(800);

    private readonly LocalReads _reads = new(service.Queues, _timeout);
    private readonly Lock _gate = new();
    private Task<OverviewSample>? _latest;

    /// <summary>When the latest sample read the queues. Until then, when it began.</summary>
    private long _latestTimestamp;

    /// <summary>Null after a stale sample, because catching up is no rate of messages.</summary>
    private QueueSurvey? _earlier;

    /// <summary>A sample that is at most a second old.</summary>
    public Task<OverviewSample> GetAsync()
    {
        lock (_gate)
        {
            if (_latest is null || (_latest.IsCompleted && Stopwatch.GetElapsedTime(_latestTimestamp) >= _interval))
            {
                _latestTimestamp = Stopwatch.GetTimestamp();
                _latest = Task.Run(SampleAsync);
            }

            return _latest;
        }
    }

    /// <summary>Waits for a newer sample. All clients that wait get the same one.</summary>
    public async Task<OverviewSample> NextAsync(OverviewSample previous, CancellationToken cancellation)
    {
        OverviewSample sample;
        while ((sample = await GetAsync()) == previous)
        {
            double waitMs = (_interval - Stopwatch.GetElapsedTime(Volatile.Read(ref _latestTimestamp))).TotalMilliseconds;
            await Task.Delay((int)Math.Max(0, waitMs) + 1, cancellation);
        }

        return sample;
    }

    private async Task<OverviewSample> SampleAsync()
    {
        long timeMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        long? logTimeMs = service.Queues.Status.LogTimeOffsetMs + Environment.TickCount64;
        Task<ReadResult<QueueSurvey>?> reading = _reads.ReadAsync(engine => QueueSurvey.Of(engine, logTimeMs));
        (uint Node, PeerAnswer Answer)[] answers = await service.Peers.AskAllAsync(new PeerQuestion { Facts = true }, _timeout);
        ReadResult<QueueSurvey>? read = await reading;
        QueueSurvey? queues = read?.Value;
        Dictionary<uint, NodeFacts> facts =
            answers.Where(each => each.Answer.Facts is not null).ToDictionary(each => each.Node, each => each.Answer.Facts!);
        var cluster = new ClusterSurvey(facts[service.Options.Node.Value], facts);
        bool isHanging = read is null;
        var sample = new OverviewSample(cluster, service.Queues.Status, queues, _earlier, isHanging) { TimeMs = timeMs };
        Volatile.Write(ref _latestTimestamp, queues?.Timestamp ?? _latestTimestamp);
        _earlier = sample.IsStale ? null : queues;
        return sample;
    }
}
