namespace RaftMQ.Storage.Wal;

/// <summary>
/// Reads entries from the segments, scanning forward from a point of the sparse index. The segments may still contain truncated
/// entries. The reader skips a truncated entry because its term differs from the term that the log now has at that index.
/// </summary>
internal sealed class LogReader(IFileSystem files, LogState logState, int windowBytes)
{
    /// <summary>
    /// Reads consecutive entries: at least one, and as many as fit into <paramref name="maxBytes"/> of payload.
    /// </summary>
    public void ReadRange(LogIndex first, LogIndex last, int maxBytes, List<LogEntry> into)
    {
        IndexPoint from = PointBefore(first);
        LogIndex next = first;
        long bytes = 0;
        for (int number = from.Segment; number <= logState.Segments.Last && next <= last; number++)
        {
            using IFile file = Open(number, from, out SegmentReader reader);
            while (next <= last && reader.TryNext(out RecordHeader record, out ReadOnlySpan<byte> payload))
            {
                if (!IsEntry(record, next))
                {
                    continue;
                }

                if (into.Count > 0 && bytes + payload.Length > maxBytes)
                {
                    return;
                }

                bytes += payload.Length;
                into.Add(record.AsEntry(payload));
                next = next.Next;
            }
        }

        if (into.Count == 0)
        {
            throw MissingEntry(first, from);
        }
    }

    /// <summary>Reads parts of entries. Each segment is opened once.</summary>
    public void ReadParts(PartSearch search)
    {
        while (search.Next is { } next)
        {
            int number = PointBefore(next.Entry).Segment;
            using IFile file = files.Open(SegmentName.Of((ulong)number));
            EntryPart? missing = search.ReadFrom(
                file,
                logState.Segments[number],
                entry => PointBefore(entry) is var point && point.Segment == number ? point : null,
                record => IsEntry(record, new LogIndex(record.Index)));
            if (missing is { } part)
            {
                throw MissingEntry(part.Entry, PointBefore(part.Entry));
            }
        }
    }

    private IFile Open(int number, in IndexPoint from, out SegmentReader reader)
    {
        SegmentHeader header = logState.Segments[number];
        IFile file = files.Open(SegmentName.Of(header.Sequence));
        reader = new SegmentReader(file, header, windowBytes);
        if (number == from.Segment)
        {
            reader.Seek(from.Offset, from.PreviousCrc, from.UnitStart);
        }

        return file;
    }

    private IndexPoint PointBefore(LogIndex index) =>
        logState.Index.Before(index)
        ?? throw new InvariantViolatedException("the index has a point for the first entry of the log");

    private bool IsEntry(in RecordHeader record, LogIndex index) =>
        record.Type == RecordType.Entry
        && record.Index == index.Value
        && logState.Terms.Holds(new LogPosition(index, new Term(record.Term)));

    private StorageDamagedException MissingEntry(LogIndex index, in IndexPoint from) => new(
        $"{files.Description}: entry {index} was written and can no longer be read: "
        + $"the log is damaged after offset {from.Offset} of {SegmentName.Of((ulong)from.Segment)}");
}
