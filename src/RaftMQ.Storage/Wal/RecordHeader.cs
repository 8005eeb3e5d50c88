using RaftMQ.Memory;

namespace RaftMQ.Storage.Wal;

/// <summary>The type of a record in the log. The values are part of the file format.</summary>
internal enum RecordType : byte
{
    Entry = 1,

    /// <summary>Removes the entries from <see cref="RecordHeader.Index"/> on.</summary>
    Truncation = 2,

    HardState = 3,

    /// <summary>
    /// A sync mark, which proves that all earlier records are durable. The mark is written when the log becomes idle. Without the
    /// mark, damage to the last write unit would look like an incomplete write.
    /// </summary>
    SyncedMark = 4,

    /// <summary>A part of an entry. Occurs only in copied body files.</summary>
    Part = 5,
}

/// <summary>
/// The 56 bytes before the payload of each record (FORMAT.md). The header checksum lets a reader trust the length before reading
/// the payload. The <see cref="BlockChecksums"/> follow the payload. The record checksum covers these checksums and the header,
/// which includes the checksum of the previous record.
/// </summary>
internal readonly record struct RecordHeader
{
    public const int Size = 56;

    private const int HeaderCrcOffset = 4;
    private const int CheckedFrom = 8;

    /// <summary>The checksum of the whole record. The next record repeats this value in <see cref="PreviousCrc"/>.</summary>
    public uint Crc { get; init; }

    /// <summary>The checksum of the header. It is also the seed of the payload's first block.</summary>
    public uint HeaderCrc { get; init; }

    /// <summary>The checksum of the previous record. The first record of a segment has the segment's seed instead.</summary>
    public uint PreviousCrc { get; init; }

    public int Length { get; init; }

    /// <summary>
    /// The offset at which this record's write unit begins. All data before that offset was durable when this record was written.
    /// </summary>
    public int UnitStart { get; init; }

    public RecordType Type { get; init; }

    /// <summary>For an entry: its <see cref="EntryKind"/>. For a hard state: 1 if there is a vote.</summary>
    public byte Kind { get; init; }

    /// <summary>The entries up to this index were committed and durable when the record was written; 0 if unknown.</summary>
    public ulong CommitHint { get; init; }

    /// <summary>
    /// For an entry or a part: the entry's index. For a truncation: the first removed index. For a hard state: the node id of the
    /// server that this server voted for.
    /// </summary>
    public ulong Index { get; init; }

    /// <summary>
    /// For an entry: its term. For a hard state: the current term. For a part: its offset in the entry's payload.
    /// </summary>
    public ulong Term { get; init; }

    /// <summary>For an entry: its time. For a hard state: the incarnation of the server that this server voted for.</summary>
    public ulong Extra { get; init; }

    /// <summary>The size of the record with its payload and block checksums, without padding.</summary>
    public int RecordBytes => RecordBytesOf(Length);

    /// <summary>Whether the record contains an entry or a part of an entry.</summary>
    public bool HasEntry => Type is RecordType.Entry or RecordType.Part;

    /// <inheritdoc cref="RecordBytes"/>
    public static int RecordBytesOf(int payloadBytes) => Size + payloadBytes + BlockChecksums.BytesFor(payloadBytes);

    public HardState AsHardState() =>
        new(new Term(Term), Kind == 0 ? null : new ServerId(new NodeId((uint)Index), Extra));

    /// <summary>The offset of this record's payload within the payload of the entry; 0 for a whole entry.</summary>
    public int PartOffset => Type == RecordType.Part ? (int)Term : 0;

    public bool IsConfiguration => Type == RecordType.Entry && (EntryKind)Kind is EntryKind.Bootstrap or EntryKind.Membership;

    /// <summary>Returns the entry of this record, with a copy of the payload.</summary>
    public LogEntry AsEntry(ReadOnlySpan<byte> payload) =>
        new(new LogIndex(Index), new Term(Term), (EntryKind)Kind, new LogTime((long)Extra), LargeArray.CopyOf(payload));

    public static RecordHeader Of(HardState state) => new()
    {
        Type = RecordType.HardState,
        Kind = (byte)(state.VotedFor is null ? 0 : 1),
        Term = state.CurrentTerm.Value,
        Index = state.VotedFor?.Node.Value ?? 0,
        Extra = state.VotedFor?.Incarnation ?? 0,
    };

    public static RecordHeader Of(in LogEntry entry) => new()
    {
        Type = RecordType.Entry,
        Kind = (byte)entry.Kind,
        Index = entry.Index.Value,
        Term = entry.Term.Value,
        Extra = (ulong)entry.Time.Milliseconds,
        Length = entry.Payload.Length,
    };

    public static RecordHeader Of(in EntryPart part) => new()
    {
        Type = RecordType.Part,
        Index = part.Entry.Value,
        Term = (ulong)part.Offset,
        Length = part.Length,
    };

    /// <summary>Writes header and payload, and returns the checksum of the record.</summary>
    public uint Write(Span<byte> bytes, ReadOnlySpan<byte> payload, uint seed)
    {
        BinaryPrimitives.WriteUInt32LittleEndian(bytes[8..], PreviousCrc);
        BinaryPrimitives.WriteInt32LittleEndian(bytes[12..], Length);
        BinaryPrimitives.WriteInt32LittleEndian(bytes[16..], UnitStart);
        bytes[20] = (byte)Type;
        bytes[21] = Kind;
        bytes[22..24].Clear();
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[24..], CommitHint);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[32..], Index);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[40..], Term);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[48..], Extra);
        uint headerCrc = Crc32C.Compute(seed, bytes[CheckedFrom..Size]);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes[HeaderCrcOffset..], headerCrc);
        BlockChecksums.Copy(headerCrc, payload, bytes[Size..]);
        uint crc = CrcOf(bytes, seed);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes, crc);
        return crc;
    }

    /// <summary>Reads a header, and checks its checksum and its fields. The payload is not checked.</summary>
    /// <param name="bytes">At least <see cref="Size"/> bytes.</param>
    /// <param name="seed">The seed of the segment.</param>
    /// <param name="offset">The offset of the record in the segment.</param>
    /// <param name="bytesLeft">The number of bytes from the start of the record to the end of the segment.</param>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public static bool TryRead(ReadOnlySpan<byte> bytes, uint seed, int offset, int bytesLeft, out RecordHeader header)
    {
        header = default;
        byte type = bytes[20];
        if (type is < (byte)RecordType.Entry or > (byte)RecordType.Part
            || BinaryPrimitives.ReadUInt32LittleEndian(bytes[HeaderCrcOffset..])
                != Crc32C.Compute(seed, bytes[CheckedFrom..Size]))
        {
            return false;
        }

        header = new RecordHeader
        {
            Crc = BinaryPrimitives.ReadUInt32LittleEndian(bytes),
            HeaderCrc = BinaryPrimitives.ReadUInt32LittleEndian(bytes[HeaderCrcOffset..]),
            PreviousCrc = BinaryPrimitives.ReadUInt32LittleEndian(bytes[8..]),
            Length = BinaryPrimitives.ReadInt32LittleEndian(bytes[12..]),
            UnitStart = BinaryPrimitives.ReadInt32LittleEndian(bytes[16..]),
            Type = (RecordType)type,
            Kind = bytes[21],
            CommitHint = BinaryPrimitives.ReadUInt64LittleEndian(bytes[24..]),
            Index = BinaryPrimitives.ReadUInt64LittleEndian(bytes[32..]),
            Term = BinaryPrimitives.ReadUInt64LittleEndian(bytes[40..]),
            Extra = BinaryPrimitives.ReadUInt64LittleEndian(bytes[48..]),
        };
        return header.Length is >= 0 and <= LogEntry.MaxPayloadBytes
            && header.RecordBytes <= bytesLeft
            && header.UnitStart >= Page.Bytes
            && header.UnitStart <= offset
            && header.UnitStart % Page.Bytes == 0;
    }

    /// <summary>Whether all checksums of the whole record are correct.</summary>
    public bool IsValid(ReadOnlySpan<byte> record, uint seed) =>
        Crc == CrcOf(record, seed) && BlockChecksums.Match(HeaderCrc, record.Slice(Size, Length), record[(Size + Length)..]);

    private uint CrcOf(ReadOnlySpan<byte> record, uint seed) =>
        Crc32C.Compute(Crc32C.Compute(seed, record[HeaderCrcOffset..Size]), record[(Size + Length)..RecordBytes]);
}
