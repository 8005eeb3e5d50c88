namespace RaftMQ.Replica.Members;

/// <summary>
/// Remembers roughly when the applied commands were proposed, also after the log has released them. Commands are grouped into
/// spans, and each counts as old as the first command of its span. So an age is never too low.
/// </summary>
internal sealed class EntryTimes
{
    /// <summary>The length of a new span, which is the precision for recent commands.</summary>
    public const int SpanMs = 100;

    private const int MaxSpans = 4_096;

    private readonly List<(LogIndex Last, long FromMs, long ToMs)> _spans = [];

    /// <summary>Records that the entries up to an index, and after those recorded before, are not older than a time.</summary>
    public void Add(LogIndex last, LogTime time)
    {
        if (_spans is [.., var newest] && time.Milliseconds - newest.FromMs < SpanMs)
        {
            _spans[^1] = (last, newest.FromMs, Math.Max(newest.ToMs, time.Milliseconds));
            return;
        }

        if (_spans.Count == MaxSpans)
        {
            MergeOldSpans(time.Milliseconds);
        }

        _spans.Add((last, time.Milliseconds, time.Milliseconds));
    }

    /// <summary>The log time of the first command after an index, or an earlier time; null if there is no such command.</summary>
    public long? FirstAfter(LogIndex index)
    {
        (int low, int high) = (0, _spans.Count);
        while (low < high)
        {
            int middle = (low + high) / 2;
            (low, high) = _spans[middle].Last > index ? (low, middle) : (middle + 1, high);
        }

        return low < _spans.Count ? _spans[low].FromMs : null;
    }

    /// <summary>
    /// Merges neighbours that together are shorter than 1/32 of their age. So an age is at most 3 % too high. The ages of the
    /// remaining spans grow geometrically, so that even those of a thousand years need less than half of the list.
    /// </summary>
    private void MergeOldSpans(long nowMs)
    {
        int kept = 0;
        for (int i = 1; i < _spans.Count; i++)
        {
            bool isClose = _spans[i].ToMs - _spans[kept].FromMs <= (nowMs - _spans[i].ToMs) / 32;
            (LogIndex, long, long) span = isClose ? _spans[i] with { FromMs = _spans[kept].FromMs } : _spans[i];
            _spans[isClose ? kept : ++kept] = span;
        }

        _spans.RemoveRange(kept + 1, _spans.Count - kept - 1);
        Invariant.Require(_spans.Count < MaxSpans, "old spans can be merged");
    }
}
