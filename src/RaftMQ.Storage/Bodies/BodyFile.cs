using RaftMQ.Consensus;
using RaftMQ.Storage.Files;
using RaftMQ.Storage.Wal;

namespace RaftMQ.Storage.Bodies;

/// <summary>
/// An immutable file with the live (still needed) message bodies of deleted log entries. The file is either a former log segment
/// or a copy of the live parts of entries. Both kinds have the format of a segment.
/// </summary>
internal sealed class BodyFile(IFileSystem files, LogIndex first, LogIndex last, WalOptions sizes)
{
    private SparseIndex? _index;

    /// <summary>
    /// The first entry of the log range that the file replaces. Data of this range that is not in the file is no longer needed.
    /// </summary>
    public LogIndex First { get; } = first;

    public LogIndex Last { get; } = last;

    public string Name { get; } = BodyFileName.Of(first, last);

    /// <summary>The size of the file in bytes.</summary>
    public long Bytes { get; } = LengthOf(files, BodyFileName.Of(first, last));

    public bool Covers(LogIndex index) => First <= index && index <= Last;

    /// <summary>Reads the wanted parts, and stops at the first part that is outside the range of this file.</summary>
    public void ReadParts(PartSearch search)
    {
        using IFile file = files.Open(Name);
        SegmentHeader header = HeaderOf(file);
        _index ??= BuildIndex(file, header);
        while (search.Next is { } next && Covers(next.Entry))
        {
            IndexPoint point = _index.Before(next.Entry) ?? throw MissingPart(next);
            var reader = new SegmentReader(file, header, sizes.EntryWindowBytes);
            reader.Seek(point.Offset, point.PreviousCrc, point.UnitStart);
            ReadFrom(reader, search);
        }
    }

    /// <summary>
    /// Reads records sequentially. Stops when all parts are found, or when the sparse index offers a starting point closer to the
    /// next wanted part.
    /// </summary>
    private void ReadFrom(SegmentReader reader, PartSearch search)
    {
        while (search.Next is { } next && Covers(next.Entry) && !_index!.Before(next.Entry)!.Value.IsAfter(0, reader.End))
        {
            if (!reader.TryNext(out RecordHeader record, out ReadOnlySpan<byte> payload))
            {
                throw MissingPart(next);
            }

            bool isBefore = record.Type is not (RecordType.Entry or RecordType.Part) || record.Index < next.Entry.Value;
            if (isBefore)
            {
                search.Skip(record);
            }
            else if (!search.Take(record, payload))
            {
                throw MissingPart(search.Next!.Value);
            }
        }
    }

    /// <summary>Reads the whole file once to build its index.</summary>
    private SparseIndex BuildIndex(IFile file, in SegmentHeader header)
    {
        var index = new SparseIndex(sizes.IndexIntervalBytes);
        var reader = new SegmentReader(file, header, sizes.ReadWindowBytes);
        uint previousCrc = reader.LastCrc;
        ulong last = 0;
        while (reader.TryNext(out RecordHeader record, out _))
        {
            // Add an index point only for the first part of an entry, because a read of the entry must start at that part.
            if (record.Type is RecordType.Entry or RecordType.Part && record.Index != last)
            {
                index.AddIfFar(new IndexPoint(new LogIndex(record.Index), 0, reader.RecordOffset, previousCrc, record.UnitStart));
                last = record.Index;
            }

            previousCrc = reader.LastCrc;
        }

        return index;
    }

    private SegmentHeader HeaderOf(IFile file) =>
        SegmentRules.HeaderOf(file, Name, files.Description) ?? throw Damaged("its header is damaged");

    private StorageDamagedException MissingPart(in EntryPart part) => Damaged(
        $"a part of entry {part.Entry}, from offset {part.Offset} to {part.End}, was written and can no longer be read");

    private StorageDamagedException Damaged(string what) => new($"{Name} in {files.Description}: {what}");

    private static long LengthOf(IFileSystem files, string name)
    {
        using IFile file = files.Open(name);
        return file.Length;
    }
}
