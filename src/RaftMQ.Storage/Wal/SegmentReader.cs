namespace RaftMQ.Storage.Wal;

/// <summary>
/// Reads the records of one segment in order. Accepts only complete records that contain the correct checksum of the previous
/// record.
/// </summary>
internal sealed class SegmentReader
{
    private readonly FileWindow _window;
    private readonly uint _seed;

    public SegmentReader(IFile file, SegmentHeader header, int windowBytes, ReadBuffer? buffer = null)
    {
        _window = new FileWindow(file, header.SegmentBytes, (int)Math.Min(windowBytes, file.Length), buffer ?? new ReadBuffer());
        _seed = header.Seed;
        LastCrc = header.Seed;
    }

    /// <summary>The first byte after the last record that was read.</summary>
    public int End { get; private set; } = Page.Bytes;

    /// <summary>The checksum of the last record that was read. The next record must contain this checksum.</summary>
    public uint LastCrc { get; private set; }

    /// <summary>
    /// Whether the remains of a record follow the last valid record: data on the same page, or a valid header anywhere. Other
    /// data proves nothing, because a reused file contains old data.
    /// </summary>
    public bool HasRemainsAfterEnd => IsLastPageUsed || TryFind(Page.AlignRecord(End), isWhole: false, out _, out _);

    /// <summary>The offset of the last record that was read.</summary>
    public int RecordOffset { get; private set; }

    private int LastUnitStart { get; set; } = Page.Bytes;

    /// <summary>Whether data follows the last record on its page. A complete write unit is padded with zeros.</summary>
    private bool IsLastPageUsed => _window.SkipZeros(Page.AlignRecord(End)) < Page.AlignUp(End);

    /// <summary>Moves the reader to the position after a record that is known to be valid.</summary>
    public void Seek(int end, uint crc, int unitStart) => (End, LastCrc, LastUnitStart) = (end, crc, unitStart);

    /// <summary>Reads the next record, which either continues the current write unit or begins the next unit.</summary>
    /// <param name="payload">The payload, valid until the next call.</param>
    /// <returns>False if there is no valid record.</returns>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public bool TryNext(out RecordHeader header, out ReadOnlySpan<byte> payload)
    {
        bool isFound = TryAdvance(isWhole: true, out header);
        payload = isFound ? _window.Peek(RecordOffset + RecordHeader.Size, header.Length) : default;
        return isFound;
    }

    /// <summary>Reads only the header of the next record. The payload is neither read nor verified.</summary>
    /// <returns>False if there is no valid header.</returns>
    public bool TryNextHeader(out RecordHeader header) => TryAdvance(isWhole: false, out header);

    /// <summary>
    /// Whether durable data is missing, as opposed to a write that a crash left incomplete. Call this after <see cref="TryNext"/>
    /// has found no more records. The method searches the rest of the segment for a record of a later write unit; each record
    /// stores where its unit begins. A unit is written only when all earlier units are durable, so a later unit proves that
    /// durable data is missing. Records of the interrupted unit prove nothing, because they may reach the disk in any order.
    /// </summary>
    /// <param name="proof">The offset of the record of a later unit.</param>
    public bool ProvesThatDataIsMissing(out int proof)
    {
        int nextUnit = Page.AlignUp(End);
        int offset = Page.AlignRecord(End);

        // Each unit of a write starts on a new page. So if data follows the last valid record on the same page, the crash
        // interrupted the unit of that record, not the next unit.
        bool doesLastUnitContinue = IsLastPageUsed;
        while (TryFind(offset, isWhole: true, out offset, out RecordHeader header))
        {
            bool isOfIncompleteUnit = header.UnitStart == LastUnitStart
                || (header.UnitStart == nextUnit && offset > nextUnit && !doesLastUnitContinue);
            if (!isOfIncompleteUnit)
            {
                proof = offset;
                return true;
            }

            offset += Page.RecordAlignment;
        }

        proof = 0;
        return false;
    }

    /// <summary>
    /// Skips damage: moves to the next record whose own checksums are valid, whatever record it follows. Returns the offset of
    /// that record, or null if there is none.
    /// </summary>
    public int? SkipDamage()
    {
        if (!TryFind(Page.AlignRecord(End), isWhole: true, out int offset, out RecordHeader header))
        {
            return null;
        }

        Seek(offset, header.PreviousCrc, header.UnitStart);
        return offset;
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private bool TryFind(int from, bool isWhole, out int offset, out RecordHeader header)
    {
        offset = from;
        while ((offset = _window.SkipZeros(offset)) <= _window.Length - RecordHeader.Size)
        {
            if (TryReadAt(offset, isWhole, out header))
            {
                return true;
            }

            offset += Page.RecordAlignment;
        }

        header = default;
        return false;
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private bool TryAdvance(bool isWhole, out RecordHeader header) =>
        TryReadNext(Page.AlignRecord(End), LastUnitStart, isWhole, out header)
        || TryReadNext(Page.AlignUp(End), Page.AlignUp(End), isWhole, out header);

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private bool TryReadNext(int offset, int unitStart, bool isWhole, out RecordHeader header)
    {
        if (!TryReadAt(offset, isWhole, out header) || header.PreviousCrc != LastCrc || header.UnitStart != unitStart)
        {
            return false;
        }

        RecordOffset = offset;
        End = offset + header.RecordBytes;
        LastCrc = header.Crc;
        LastUnitStart = header.UnitStart;
        return true;
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private bool TryReadAt(int offset, bool isWhole, out RecordHeader header)
    {
        header = default;
        int left = _window.Length - offset;
        if (left < RecordHeader.Size
            || !RecordHeader.TryRead(_window.Peek(offset, RecordHeader.Size), _seed, offset, left, out header))
        {
            return false;
        }

        return !isWhole || header.IsValid(_window.Peek(offset, header.RecordBytes), _seed);
    }
}
