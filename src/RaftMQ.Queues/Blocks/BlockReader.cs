namespace RaftMQ.Queues.Blocks;

/// <summary>
/// Decodes the messages of a <see cref="Block"/> in order, also those that have left. Each method throws a
/// <see cref="FormatException"/> if the bytes are damaged.
/// </summary>
internal struct BlockReader
{
    private readonly int _originsAt;
    private int _offset;
    private MessageDelta _delta;

    /// <summary>Consecutive messages with the same origin share this object.</summary>
    private (Origin? Origin, int Offset) _lastOrigin;

    public BlockReader(byte[] encoded)
    {
        var header = BlockHeader.Read(encoded);
        Encoded = encoded;
        _originsAt = header.OriginsAt;
        _offset = header.MessagesAt;
    }

    public byte[] Encoded { get; }

    /// <summary>0 before the first message.</summary>
    public ulong Position { get; private set; }

    public Message Message { get; private set; }

    /// <summary>Where the origin of the current message begins in its section.</summary>
    public int OriginOffset { get; private set; }

    public bool MoveNext()
    {
        if (_offset == Encoded.Length)
        {
            return false;
        }

        var reader = new PayloadReader(Encoded, _offset);
        Message = _delta.Read(ref reader, out ulong position);
        Position = position;
        OriginOffset = Message.HasOrigin ? (int)reader.Number(Encoded.Length - _originsAt) : 0;
        _offset = reader.Offset;
        SnapshotDecoder.Require(reader.IsValid, "a message of a block is damaged");
        return true;
    }

    /// <summary>Moves forward. False if the block has no message with this position.</summary>
    public bool TryMoveTo(ulong position)
    {
        while (Position < position && MoveNext())
        {
            // Each message is the difference to the one before.
        }

        return Position == position;
    }

    /// <summary>The origin of the current message; null if it has none.</summary>
    public Origin? ReadOrigin()
    {
        if (!Message.HasOrigin)
        {
            return null;
        }

        if (_lastOrigin.Origin is null || _lastOrigin.Offset != OriginOffset)
        {
            _lastOrigin = (Origin.Read(BytesOfOrigin(OriginOffset, maxBases: 2)), OriginOffset);
            SnapshotDecoder.Require(_lastOrigin.Origin is not null, "an origin of a block is invalid");
        }

        return _lastOrigin.Origin;
    }

    private readonly ReadOnlyMemory<byte> BytesOfOrigin(int offset, int maxBases)
    {
        var reader = new PayloadReader(Encoded, _originsAt + offset);
        if (offset == 0)
        {
            return reader.Bytes((int)reader.Number(int.MaxValue));
        }

        SnapshotDecoder.Require(maxBases > 0, "an origin of a block has too many bases");
        ReadOnlySpan<byte> known = BytesOfOrigin((int)reader.Number(offset - 1), maxBases - 1).Span;
        ReadOnlySpan<byte> head = known[..(int)reader.Number(known.Length)];
        ReadOnlySpan<byte> tail = known[^(int)reader.Number(known.Length)..];
        ReadOnlySpan<byte> middle = reader.Bytes((int)reader.Number(int.MaxValue)).Span;
        SnapshotDecoder.Require(reader.IsValid, "an origin of a block is damaged");
        return (byte[])[.. head, .. middle, .. tail];
    }
}
