namespace RaftMQ.Storage.Scrubbing;

/// <summary>
/// Checks a body file. A copy must end with a sync mark. A former segment must contain the last entry of its range; the rest of
/// that file is unused, and may contain old data.
/// </summary>
internal sealed class BodyCheck(BodyStore bodies, BodyFile file, int windowBytes, ReadBuffer buffer)
    : RecordsCheck(file.Name, windowBytes, buffer)
{
    public override bool Exists => bodies.Files.Contains(file);

    protected override Flaw? ValidateHeader(in SegmentHeader header) => null;

    protected override Flaw? ValidateEnd(SegmentReader reader, in SegmentHeader header)
    {
        bool isCopy = header.Sequence == 0;
        bool isWhole = isCopy ? LastType == RecordType.SyncedMark : LastIndex == file.Last.Value;
        return !isWhole ? new Flaw(reader.End, "a record is damaged or missing")
            : isCopy && file.Bytes != reader.End ? new Flaw(reader.End, "data follows after its last record")
            : null;
    }
}

/// <summary>Checks the checksums of a snapshot file.</summary>
internal sealed class SnapshotCheck(IFileSystem files, SnapshotStore snapshots, string name, SnapshotMetadata metadata)
    : FileCheck(name)
{
    private SnapshotPosition? _place;

    public override bool Exists => snapshots.Files.Any(kept => ReferenceEquals(kept.Metadata, metadata));

    public override bool Read(IFile file, int bytes, out int read, out Flaw? flaw)
    {
        (read, flaw) = (0, null);
        using var reader = new SnapshotFileReader(files, Name);
        SnapshotPosition place = _place ?? reader.Begin;
        while (read < bytes)
        {
            long before = place.Offset;
            bool isEnd = reader.ReadChunk(ref place).IsEmpty;
            read += (int)(place.Offset - before);
            if (isEnd)
            {
                return false;
            }
        }

        _place = place;
        return true;
    }
}
