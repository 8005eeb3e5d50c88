namespace RaftMQ.Storage.Wal;

/// <summary>
/// Writes the records of one segment in write units. The records of a unit are buffered, written together, and made durable with
/// one sync.
/// </summary>
/// <param name="number">The sequence number of the segment.</param>
/// <param name="end">The end of the segment's records.</param>
/// <param name="lastCrc">The checksum of the last record, or the segment's seed if there is no record.</param>
/// <param name="writeAheadBytes">How many bytes are buffered before a write to the file.</param>
internal sealed class SegmentWriter(IFile file, SegmentHeader header, int number, int end, uint lastCrc, int writeAheadBytes)
    : IDisposable
{
    private const int FirstBufferBytes = 4 * 1024;

    private readonly uint _seed = header.Seed;
    private byte[] _buffer = new byte[Math.Min(FirstBufferBytes, Math.Min(writeAheadBytes, header.SegmentBytes))];
    private int _buffered;
    private int _written = Page.AlignUp(end);
    private uint _lastCrc = lastCrc;
    private int _lastEnd = end;

    public SegmentHeader Header { get; } = header;

    public int Number { get; } = number;

    public int UnitStart { get; private set; } = Page.AlignUp(end);

    /// <summary>The end of the last record, for the header of the next segment.</summary>
    public SegmentEnd End => new(Header.Id, _lastEnd, _lastCrc);

    public bool IsDirty => _buffered > 0 || _written > UnitStart;

    /// <summary>The remaining space for records in bytes.</summary>
    public int BytesLeft => Header.SegmentBytes - NextOffset;

    private int NextOffset => _written + Page.AlignRecord(_buffered);

    public bool HasSpaceFor(int payloadBytes) => BytesLeft >= RecordHeader.RecordBytesOf(payloadBytes);

    /// <summary>Adds a record to the current write unit.</summary>
    /// <returns>The position of the record, with everything that a reader needs to start there.</returns>
    public IndexPoint Add(RecordHeader header, ReadOnlySpan<byte> payload)
    {
        Invariant.Require(HasSpaceFor(payload.Length), "a record fits its segment");
        if (_buffered >= writeAheadBytes)
        {
            // Write before a record and not after it, so that the last record of a unit is written together with its padding.
            WriteBuffered();
        }

        int at = Page.AlignRecord(_buffered);
        EnsureBuffer(at + header.RecordBytes);
        _buffer.AsSpan(_buffered, at - _buffered).Clear();
        header = header with { PreviousCrc = _lastCrc, UnitStart = UnitStart };
        var point = new IndexPoint(new LogIndex(header.Index), Number, _written + at, _lastCrc, UnitStart);
        _lastCrc = header.Write(_buffer.AsSpan(at), payload, _seed);
        _buffered = at + header.RecordBytes;
        _lastEnd = _written + _buffered;
        return point;
    }

    /// <summary>
    /// Pads the buffer with zeros to the end of the page; <see cref="Sync"/> must follow. Recovery needs these zeros to see that
    /// the unit is complete, because a reused file contains old data. The padding also avoids a disk read: to write only a part
    /// of an uncached page, the operating system must read the page first.
    /// </summary>
    public void FillLastPage()
    {
        int filled = Page.AlignUp(_lastEnd) - _written;
        EnsureBuffer(filled);
        _buffer.AsSpan(_buffered..filled).Clear();
        _buffered = filled;
    }

    /// <summary>Lets the writer of the next segment reuse the empty buffer, unless a very large record has enlarged it.</summary>
    public void PassBufferTo(SegmentWriter next)
    {
        Invariant.Require(_buffered == 0 && next._buffered == 0, "only empty buffers are exchanged");
        if (_buffer.Length <= 4L * writeAheadBytes)
        {
            (_buffer, next._buffer) = (next._buffer, _buffer);
        }
    }

    /// <summary>Flushes the buffered records and makes the unit durable. The next unit begins on a new page.</summary>
    public void Sync()
    {
        WriteBuffered();
        file.SyncData();
        UnitStart = Page.AlignUp(_lastEnd);
        _written = UnitStart;
    }

    /// <summary>
    /// Makes the added records durable without ending the write unit. Use this only for a file that becomes valid only when it is
    /// complete, because later records may share a page with the synced records.
    /// </summary>
    public void SyncPart()
    {
        WriteBuffered();
        file.SyncData();
    }

    public void Dispose() => file.Dispose();

    private void WriteBuffered()
    {
        if (_buffered == 0)
        {
            return;
        }

        int aligned = Page.AlignRecord(_buffered);
        EnsureBuffer(aligned);
        _buffer.AsSpan(_buffered, aligned - _buffered).Clear();
        file.Write(_written, _buffer.AsSpan(0, _buffered));
        _written += aligned;
        _buffered = 0;
    }

    private void EnsureBuffer(int bytes)
    {
        if (bytes > _buffer.Length)
        {
            // Double the buffer only up to its usual size. For a larger record, add just enough space for the record and its
            // padding, because doubling would waste memory.
            Array.Resize(ref _buffer, Math.Max(Page.AlignUp(bytes), Math.Min(_buffer.Length * 2, writeAheadBytes)));
        }
    }
}
