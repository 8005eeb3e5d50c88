namespace RaftMQ.Storage.Scrubbing;

/// <summary>Checks one file in several steps. The file may be deleted between two steps.</summary>
internal abstract class FileCheck(string name)
{
    public string Name { get; } = name;

    /// <summary>Whether the file still exists and has not been replaced.</summary>
    public abstract bool Exists { get; }

    /// <summary>Reads and checks the next part of the file.</summary>
    /// <param name="bytes">The approximate number of bytes to read.</param>
    /// <param name="flaw">The damage that was found, or null.</param>
    /// <returns>Whether there is more to read.</returns>
    public abstract bool Read(IFile file, int bytes, out int read, out Flaw? flaw);
}

/// <summary>
/// Checks a file of records. Each record must be complete and contain the checksum of the previous record. The last record must
/// end at the expected offset.
/// </summary>
internal abstract class RecordsCheck(string name, int windowBytes, ReadBuffer buffer) : FileCheck(name)
{
    private SegmentHeader? _header;
    private (int End, uint Crc, int UnitStart) _place;

    protected RecordType LastType { get; private set; }

    protected ulong LastIndex { get; private set; }

    /// <summary>Returns the error in the header, or null.</summary>
    protected abstract Flaw? ValidateHeader(in SegmentHeader header);

    /// <summary>Checks that the file really ends after the last valid record.</summary>
    /// <param name="reader">The reader that found no more records.</param>
    protected abstract Flaw? ValidateEnd(SegmentReader reader, in SegmentHeader header);

    public override bool Read(IFile file, int bytes, out int read, out Flaw? flaw)
    {
        read = 0;
        flaw = ReadHeader(file, out SegmentHeader header);
        if (flaw is not null)
        {
            return false;
        }

        var reader = new SegmentReader(file, header, Math.Min(bytes, windowBytes), buffer);
        reader.Seek(_place.End, _place.Crc, _place.UnitStart);
        while (read < bytes)
        {
            if (!reader.TryNext(out RecordHeader record, out _))
            {
                flaw = ValidateEnd(reader, header);
                return false;
            }

            LastType = record.Type;
            LastIndex = record.Type == RecordType.Entry ? record.Index : LastIndex;
            read += reader.End - _place.End;
            _place = (reader.End, reader.LastCrc, record.UnitStart);
        }

        return true;
    }

    private Flaw? ReadHeader(IFile file, out SegmentHeader header)
    {
        Span<byte> head = stackalloc byte[SegmentHeader.Size];
        head.Clear();
        file.Read(0, head);
        if (!SegmentHeader.TryRead(head, out header, out _))
        {
            return new Flaw(0, "the header of the file is damaged");
        }

        if (_header is null)
        {
            _place = (Page.Bytes, header.Seed, Page.Bytes);
        }
        else if (_header != header)
        {
            return new Flaw(0, "the header of the file has changed");
        }

        _header = header;
        return ValidateHeader(header);
    }
}

/// <summary>Checks a log segment that is no longer being written.</summary>
internal sealed class SegmentCheck(WriteAheadLog log, int number, int windowBytes, ReadBuffer buffer)
    : RecordsCheck(SegmentName.Of((ulong)number), windowBytes, buffer)
{
    public override bool Exists => log.Segments.First <= number && number < log.Segments.Last;

    protected override Flaw? ValidateHeader(in SegmentHeader header) =>
        header == log.Segments[number] ? null : new Flaw(0, "the header is that of another segment");

    protected override Flaw? ValidateEnd(SegmentReader reader, in SegmentHeader header) =>
        SegmentRules.ValidateEnd(reader, header, log.Segments[number + 1].Previous);
}
