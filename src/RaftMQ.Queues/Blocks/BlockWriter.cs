namespace RaftMQ.Queues.Blocks;

/// <summary>
/// Encodes a <see cref="Block"/>. Three sections follow its <see cref="BlockHeader"/>:
/// <list type="number">
/// <item>The ranges of the log, so that a snapshot lists the bodies without decoding the messages. The section is empty if few
/// messages are neighbours, because it would then only repeat the messages.</item>
/// <item>Each distinct origin, as its difference to an earlier one.</item>
/// <item>Each message as a <see cref="MessageDelta"/>, followed by the offset of its origin if it has one.</item>
/// </list>
/// </summary>
internal sealed class BlockWriter
{
    /// <summary>The list of live bodies merges parts at least this close, so the gap would stay on the disk anyway.</summary>
    private const int MaxGapBytes = 255;

    /// <summary>The first section is written if a part has at least this many messages on average.</summary>
    private const int MessagesPerPart = 4;

    private const int KeptBytes = 64 * 1024;

    private readonly PayloadWriter _whole = new(largestKeptBytes: KeptBytes);
    private readonly PayloadWriter _parts = new();
    private readonly PayloadWriter _origins = new(largestKeptBytes: KeptBytes);
    private readonly PayloadWriter _messages = new();
    private readonly List<(Origin Origin, int Offset)> _written = [];

    /// <param name="start">The first position of the range.</param>
    /// <param name="items">At least one message, sorted by position.</param>
    /// <param name="entry">The index of the current log entry.</param>
    public Block Write(ulong start, ReadOnlySpan<BlockItem> items, ulong entry)
    {
        UInt128 present = 0;
        var delta = default(MessageDelta);
        foreach (ref readonly BlockItem item in items)
        {
            Invariant.Require(item.Message.HasOrigin == item.Origin is not null, "a message has the origin that it states");
            Invariant.Require(Block.BitOf(start, item.Position) > present, "the messages of a block are sorted");
            present |= Block.BitOf(start, item.Position);
            delta.Write(_messages, item.Position, item.Message);
            if (item.Origin is { } origin)
            {
                _messages.Number(OffsetOf(origin));
            }
        }

        HeaderOf(items, entry, WriteParts(items)).Write(_whole, _parts.Count, _origins.Count);
        foreach (PayloadWriter section in (ReadOnlySpan<PayloadWriter>)[_parts, _origins, _messages])
        {
            _whole.Bytes(section.Written.Span);
            section.Clear();
        }

        _written.Clear();
        return Block.Of(_whole.Complete(), present);
    }

    private static BlockHeader HeaderOf(ReadOnlySpan<BlockItem> items, ulong entry, int parts)
    {
        int shared = 0;
        long bytes = 0;
        long bodyBytes = 0;
        ulong hash = 0;
        foreach (ref readonly BlockItem item in items)
        {
            Message message = item.Message;
            shared += message.IsShared ? 1 : 0;
            bytes += message.Length;
            bodyBytes += message.BodyLength;
            long seed = (long)(item.Position ^ (item.Origin?.Hash ?? 0));
            hash += RecordHash.OfBytes(seed, MemoryMarshal.AsBytes(new ReadOnlySpan<Message>(in message)));
        }

        return new BlockHeader(entry, items.Length, shared, parts, bytes, bodyBytes, hash);
    }

    /// <returns>The number of parts.</returns>
    private int WriteParts(ReadOnlySpan<BlockItem> items)
    {
        int parts = 0;
        ulong lastEntry = 0;
        for (int next = 0; next < items.Length; parts++)
        {
            Message first = items[next].Message;
            long end = first.Offset;
            for (; next < items.Length && Continues(items[next].Message, first.Entry, end); next++)
            {
                end = (long)items[next].Message.Offset + items[next].Message.Length;
            }

            _parts.SignedNumber((long)(first.Entry - lastEntry));
            _parts.Number(first.Offset);
            _parts.Number(end - first.Offset);
            lastEntry = first.Entry;
        }

        if (parts * MessagesPerPart > items.Length)
        {
            _parts.Clear();
        }

        return parts;

        static bool Continues(in Message message, ulong entry, long end) =>
            message.Entry == entry && message.Offset - end is >= 0 and <= MaxGapBytes;
    }

    /// <summary>Writes an origin unless the block has it already.</summary>
    private int OffsetOf(Origin origin)
    {
        foreach ((Origin other, int at) in _written)
        {
            if (other.Hash == origin.Hash && other.Equals(origin))
            {
                return at;
            }
        }

        int offset = _origins.Count;
        ReadOnlySpan<byte> bytes = origin.Encoded.Span;
        if (_written.Count > 0)
        {
            bytes = WriteBase(BaseOf(origin), bytes);
        }

        _origins.Number(bytes.Length);
        _origins.Bytes(bytes);
        _written.Add((origin, offset));
        return offset;
    }

    /// <summary>
    /// A dead letter has its routing key twice, with a date between. So its base is the first origin with the same key. Any other
    /// base is the first origin of the block. A reader therefore follows at most two bases.
    /// </summary>
    private (Origin Origin, int Offset) BaseOf(Origin origin)
    {
        for (int i = 0; origin.Deaths.Count > 0 && i < _written.Count; i++)
        {
            if (_written[i].Origin.RoutingKey == origin.RoutingKey)
            {
                return _written[i];
            }
        }

        return _written[0];
    }

    /// <summary>Writes the offset of the base, and how many of its first and last bytes the origin repeats.</summary>
    /// <returns>The bytes between those.</returns>
    private ReadOnlySpan<byte> WriteBase((Origin Origin, int Offset) earlier, ReadOnlySpan<byte> bytes)
    {
        ReadOnlySpan<byte> known = earlier.Origin.Encoded.Span;
        int head = bytes.CommonPrefixLength(known);
        int tail = 0;
        while (head + tail < Math.Min(bytes.Length, known.Length) && bytes[^(tail + 1)] == known[^(tail + 1)])
        {
            tail++;
        }

        _origins.Number(earlier.Offset);
        _origins.Number(head);
        _origins.Number(tail);
        return bytes[head..^tail];
    }
}
