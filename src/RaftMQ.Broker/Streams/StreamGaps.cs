namespace RaftMQ.Broker.Streams;

/// <summary>Counts the messages that left a stream before a reader of this node had read them. Thread-safe.</summary>
internal sealed class StreamGaps(TimeProvider clock)
{
    private const int MaxStreams = 1_000;
    private const int KeptMs = 10 * 60_000;

    private static readonly Counter<long> Skipped = MetricTable.StreamSkipped.CreateCounter();

    private readonly Dictionary<uint, (long Messages, long LastMs)> _byStream = [];

    /// <summary>Initializes the metric to 0, so that a monitoring system sees its first increase.</summary>
    public static void Begin() => Skipped.Add(0);

    /// <param name="messages">0 or less means no gap.</param>
    public void Record(uint stream, long messages)
    {
        if (messages <= 0)
        {
            return;
        }

        Skipped.Add(messages);
        lock (_byStream)
        {
            _byStream.Remove(stream, out (long Messages, long LastMs) gap);
            long earlier = IsRecent(gap.LastMs) ? gap.Messages : 0;
            if (_byStream.Count == MaxStreams)
            {
                _byStream.Remove(_byStream.MinBy(each => each.Value.LastMs).Key);
            }

            _byStream.Add(stream, (earlier + messages, clock.NowMs()));
        }
    }

    /// <summary>The ids of the streams that had a gap in the last ten minutes, with the number of skipped messages.</summary>
    public (uint Stream, long Messages)[] Recent()
    {
        lock (_byStream)
        {
            return [.. _byStream.Where(each => IsRecent(each.Value.LastMs)).Select(each => (each.Key, each.Value.Messages))];
        }
    }

    private bool IsRecent(long timeMs) => clock.NowMs() - timeMs < KeptMs;
}
