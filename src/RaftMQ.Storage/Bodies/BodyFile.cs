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

    public long Bytes { get; } = LengthOf(files, BodyFileName.Of(first, last));

    public bool Covers(LogIndex index) => First <= index && index <= Last;

    /// <summary>Reads the wanted parts, and stops at the first part that is outside the range of this file.</summary>
    public void ReadParts(PartSearch search)
    {
        using IFile file = files.Open(Name);
        SegmentHeader header = HeaderOf(file);
        SparseIndex index = _index ??= BuildIndex(file, header);
        EntryPart? missing = search.ReadFrom(
            file, header, entry => Covers(entry) ? index.Before(entry) ?? throw MissingPart(entry) : null, static _ => true);
        if (missing is { } part)
        {
            throw MissingPart(part.Entry);
        }
    }

    /// <summary>Reads the headers of all records once.</summary>
    private SparseIndex BuildIndex(IFile file, in SegmentHeader header)
    {
        var index = new SparseIndex(sizes.IndexIntervalBytes);
        var reader = new SegmentReader(file, header, RecordHeader.Size);
        uint previousCrc = reader.LastCrc;
        ulong last = 0;
        while (reader.TryNextHeader(out RecordHeader record))
        {
            // Add an index point only for the first part of an entry, because a read of the entry must start at that part.
            if (record.HasEntry && record.Index != last)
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

    private StorageDamagedException MissingPart(LogIndex entry) =>
        Damaged($"a part of entry {entry} was written and can no longer be read");

    private StorageDamagedException Damaged(string what) => new($"{Name} in {files.Description}: {what}");

    private static long LengthOf(IFileSystem files, string name)
    {
        using IFile file = files.Open(name);
        return file.Length;
    }
}
