namespace RaftMQ.Storage.Wal;

/// <summary>
/// The segments of the log in order, with consecutive sequence numbers. Old segments are removed at the front, and new segments
/// are added at the end.
/// </summary>
internal sealed class LogSegments
{
    private readonly List<(SegmentHeader Header, bool HasTruncatedEntries)> _segments = [];

    /// <summary>The sequence number of the oldest segment, or <see cref="Last"/> plus one if there is none.</summary>
    public int First { get; private set; } = 1;

    /// <summary>The sequence number of the newest segment.</summary>
    public int Last => First + _segments.Count - 1;

    public SegmentHeader this[int number] => _segments[number - First].Header;

    public void Add(in SegmentHeader header)
    {
        Invariant.Require(header.Sequence <= int.MaxValue, "a log has fewer than 2,147,483,648 segments");
        if (_segments.Count == 0)
        {
            First = (int)header.Sequence;
        }

        Invariant.Require((int)header.Sequence == Last + 1, "segments are numbered without gaps");
        _segments.Add((header, false));
    }

    /// <summary>Records that these segments contain truncated entries.</summary>
    public void MarkTruncated(int from, int to)
    {
        for (int number = Math.Max(from, First); number <= Math.Min(to, Last); number++)
        {
            _segments[number - First] = _segments[number - First] with { HasTruncatedEntries = true };
        }
    }

    /// <summary>
    /// Whether a segment contains truncated entries. If so, two entries in the segment may have the same index.
    /// </summary>
    public bool HasTruncatedEntries(int number) => _segments[number - First].HasTruncatedEntries;

    public void RemoveFirst()
    {
        Invariant.Require(_segments.Count > 1, "the current segment is never released");
        _segments.RemoveAt(0);
        First++;
    }
}
