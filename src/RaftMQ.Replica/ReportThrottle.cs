namespace RaftMQ.Replica;

/// <summary>Limits how often an event is reported, so that a fault that repeats does not flood the log.</summary>
internal sealed class ReportThrottle(int intervalMs)
{
    private long _nextMs = long.MinValue;

    /// <summary>Returns true for the first event, and then at most once in each interval.</summary>
    public bool TryPass(long nowMs)
    {
        bool isDue = nowMs >= _nextMs;
        _nextMs = isDue ? nowMs + intervalMs : _nextMs;
        return isDue;
    }
}
