namespace RaftMQ.Queues.Blocks;

/// <summary>
/// The messages of a range of positions, with their origins, as immutable bytes (src/RaftMQ.Queues/README.md#packed-blocks). A
/// message leaves by its bit in <paramref name="Present"/>, so the others stay packed. <see cref="BlockWriter"/> has the layout.
/// </summary>
/// <param name="Present">One bit for each position of the range, the first position in the lowest bit. Never 0.</param>
internal readonly record struct Block(byte[] Encoded, ulong EncodedHash, UInt128 Present) : IPageValue
{
    /// <summary>The number of bits in <see cref="Present"/>.</summary>
    public const int MaxPositions = 128;

    uint IPageValue.Bytes => 0;

    public int Count => (int)UInt128.PopCount(Present);

    public BlockHeader Header => BlockHeader.Read(Encoded);

    /// <summary>The <see cref="Footprint"/> of the block. It stays the same until the last message has left.</summary>
    public int MemoryBytes => Footprint.Block + Encoded.Length + (Header.Parts * Footprint.BodyPart);

    /// <summary>Whether the bytes come from <see cref="BlockScrubber"/>. This hashes them.</summary>
    public bool IsScrubbed => HashOf(Encoded) != EncodedHash;

    public static Block Of(byte[] encoded, UInt128 present) => new(encoded, HashOf(encoded), present);

    public static ulong HashOf(byte[] encoded) => RecordHash.OfBytes(HashSeeds.Block, encoded);

    public static UInt128 BitOf(ulong start, ulong position) => UInt128.One << (int)(position - start);

    /// <param name="start">The first position of the range.</param>
    public bool Has(ulong start, ulong position) => position - start < MaxPositions && (Present & BitOf(start, position)) != 0;

    /// <summary>The messages that have not left, without their origins.</summary>
    public IEnumerable<Message> Messages(ulong start)
    {
        for (var reader = new BlockReader(Encoded); reader.MoveNext();)
        {
            if (Has(start, reader.Position))
            {
                yield return reader.Message;
            }
        }
    }

    /// <summary>The messages that have not left, with their origins.</summary>
    public IEnumerable<BlockItem> Items(ulong start)
    {
        for (var reader = new BlockReader(Encoded); reader.MoveNext();)
        {
            if (Has(start, reader.Position))
            {
                yield return new BlockItem(reader.Position, reader.Message, reader.ReadOrigin());
            }
        }
    }

    /// <summary>The ranges of the log that the messages need. One <see cref="Message"/> may stand for many neighbours.</summary>
    public IEnumerable<Message> Contents(ulong start)
    {
        BlockHeader header = Header;
        if (header.Count != Count || header.OriginsAt == header.PartsAt)
        {
            return Messages(start);
        }

        var parts = new Message[header.Parts];
        var reader = new PayloadReader(Encoded, header.PartsAt);
        ulong entry = 0;
        for (int i = 0; i < parts.Length; i++)
        {
            entry += (ulong)reader.SignedNumber();
            uint offset = reader.SmallNumber();
            uint length = reader.SmallNumber();
            parts[i] = new Message(entry, offset, length, bodyLength: length, priority: null, publishedMs: 0);
        }

        return parts;
    }
}

internal readonly record struct BlockItem(ulong Position, Message Message, Origin? Origin);

/// <summary>The sums over all messages that were packed into a block, also those that have left.</summary>
/// <param name="Entry">The log entry that has packed the block.</param>
/// <param name="Shared">How many messages have <see cref="Message.IsShared"/>.</param>
/// <param name="Parts">The number of separate ranges of the log that the messages need.</param>
/// <param name="Hash">The sum of the hashes of the messages before they were encoded. It reveals a wrong encoding.</param>
internal readonly record struct BlockHeader(ulong Entry, int Count, int Shared, int Parts, long Bytes, long BodyBytes, ulong Hash)
{
    // Where the hash and the sections begin.
    public int HashAt { get; private init; }

    public int PartsAt { get; private init; }

    public int OriginsAt { get; private init; }

    public int MessagesAt { get; private init; }

    /// <exception cref="FormatException">The bytes are damaged.</exception>
    public static BlockHeader Read(byte[] encoded)
    {
        var reader = new PayloadReader(encoded);
        var header = new BlockHeader(
            (ulong)reader.Number(long.MaxValue), (int)reader.Number(Block.MaxPositions), (int)reader.Number(Block.MaxPositions),
            (int)reader.Number(Block.MaxPositions), reader.Number(long.MaxValue), reader.Number(long.MaxValue), reader.UInt64())
        {
            HashAt = reader.Offset - sizeof(ulong),
        };
        int partsBytes = (int)reader.Number(encoded.Length);
        int originsBytes = (int)reader.Number(encoded.Length);
        int messagesAt = reader.Offset + partsBytes + originsBytes;
        SnapshotDecoder.Require(reader.IsValid && messagesAt <= encoded.Length, "the header of a block is damaged");
        return header with { PartsAt = reader.Offset, OriginsAt = reader.Offset + partsBytes, MessagesAt = messagesAt };
    }

    public void Write(PayloadWriter writer, int partsBytes, int originsBytes)
    {
        writer.Number((long)Entry);
        writer.Number(Count);
        writer.Number(Shared);
        writer.Number(Parts);
        writer.Number(Bytes);
        writer.Number(BodyBytes);
        writer.UInt64(Hash);
        writer.Number(partsBytes);
        writer.Number(originsBytes);
    }
}
