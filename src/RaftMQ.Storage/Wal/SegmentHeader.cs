namespace RaftMQ.Storage.Wal;

/// <summary>The first 64 bytes of a segment (FORMAT.md).</summary>
/// <param name="SegmentBytes">The size of the file.</param>
/// <param name="Id">
/// A random number. All checksums of the segment depend on it, so that old data in the file never looks valid.
/// </param>
/// <param name="Sequence">The sequence number; 1 for the first segment of a log.</param>
/// <param name="Previous">The end of the previous segment; all zero for the first.</param>
internal readonly record struct SegmentHeader(int SegmentBytes, ulong Id, ulong Sequence, SegmentEnd Previous)
{
    public const int Size = 64;

    public const uint Version = 1;

    private const int CrcOffset = 60;

    private static ReadOnlySpan<byte> Magic => "RAFTMQWL"u8;

    /// <summary>
    /// The initial value for the checksums of all records in this segment. The seed is the checksum of the header without the
    /// header's own checksum field. Including that field would give every segment the same seed, because a CRC over data and its
    /// own CRC is a constant.
    /// </summary>
    public uint Seed
    {
        get
        {
            Span<byte> bytes = stackalloc byte[Size];
            Write(bytes);
            return BinaryPrimitives.ReadUInt32LittleEndian(bytes[CrcOffset..]);
        }
    }

    public void Write(Span<byte> bytes)
    {
        bytes[..Size].Clear();
        Magic.CopyTo(bytes);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes[8..], Version);
        BinaryPrimitives.WriteInt32LittleEndian(bytes[12..], SegmentBytes);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[16..], Id);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[24..], Sequence);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[32..], Previous.Id);
        BinaryPrimitives.WriteInt32LittleEndian(bytes[40..], Previous.Offset);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes[44..], Previous.Crc);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes[CrcOffset..], Crc32C.Compute(0, bytes[..CrcOffset]));
    }

    /// <summary>Reads a header.</summary>
    /// <param name="newerVersion">The version, if the header is valid but has a newer format.</param>
    public static bool TryRead(ReadOnlySpan<byte> bytes, out SegmentHeader header, out uint newerVersion)
    {
        header = default;
        newerVersion = 0;
        bool isWhole = bytes.Length >= Size && bytes[..Magic.Length].SequenceEqual(Magic)
            && BinaryPrimitives.ReadUInt32LittleEndian(bytes[CrcOffset..]) == Crc32C.Compute(0, bytes[..CrcOffset]);
        if (!isWhole)
        {
            return false;
        }

        uint version = BinaryPrimitives.ReadUInt32LittleEndian(bytes[8..]);
        if (version != Version)
        {
            newerVersion = version;
            return false;
        }

        header = new SegmentHeader(
            BinaryPrimitives.ReadInt32LittleEndian(bytes[12..]),
            BinaryPrimitives.ReadUInt64LittleEndian(bytes[16..]),
            BinaryPrimitives.ReadUInt64LittleEndian(bytes[24..]),
            new SegmentEnd(
                BinaryPrimitives.ReadUInt64LittleEndian(bytes[32..]),
                BinaryPrimitives.ReadInt32LittleEndian(bytes[40..]),
                BinaryPrimitives.ReadUInt32LittleEndian(bytes[44..])));
        return true;
    }
}

/// <summary>The end of the records in a segment.</summary>
/// <param name="Offset">The first byte after the last record.</param>
/// <param name="Crc">The checksum of the last record.</param>
internal readonly record struct SegmentEnd(ulong Id, int Offset, uint Crc);
