namespace RaftMQ.Queues.Snapshots;

/// <summary>
/// Delta encoding: writes each message as the difference to the previous message. Consecutive messages are similar, so nearly all
/// differences are small, and a message takes about 10 bytes.
/// </summary>
internal struct MessageDelta
{
    /// <summary>
    /// The maximum size of an encoded message, in bytes. The terms of the sum are in the order of the fields. The sum assumes
    /// that the sequence numbers of consecutive messages differ by at most 17 billion. For the rare larger difference, as after a
    /// restore, <see cref="SnapshotSize.Queue"/> has extra space in each queue.
    /// </summary>
    public const int MaxBytes = 5 + 7 + 4 + 4 + 6 + 4 + 6 + 4 + 3 + 3;

    private const int PriorityBits = 8;

    private ulong _position;
    private Message _message;

    public void Write(PayloadWriter writer, ulong position, in Message message)
    {
        writer.SignedNumber((long)(Position.SequenceOf(position) - Position.SequenceOf(_position)));
        writer.SignedNumber((long)(message.Entry - _message.Entry));
        writer.SignedNumber((long)message.Offset - ExpectedOffset(message.Entry));
        writer.SignedNumber((long)message.BodyLength - _message.BodyLength);
        writer.SignedNumber(message.PublishedMs - _message.PublishedMs);
        writer.Number(message.FailuresAndFlags);
        writer.Number(message.TimeToLiveMs + 1 ?? 0);

        // Most messages have the priority of the previous message, and their head (the bytes before the body) is as long.
        // One bit marks this case, and the priority and the head length are not written.
        long head = HeadLengthOf(message) - HeadLengthOf(_message);
        int priorities = PrioritiesOf(position, message);
        bool isPlain = head == 0 && priorities == PrioritiesOf(_position, _message);
        writer.Number((message.DeliveryCount << 1) | (isPlain ? 0 : 1));
        if (!isPlain)
        {
            writer.SignedNumber(head);
            writer.Number(priorities);
        }

        (_position, _message) = (position, message);
    }

    public Message Read(ref PayloadReader reader, out ulong position)
    {
        ulong sequence = Position.SequenceOf(_position) + (ulong)reader.SignedNumber();
        ulong entry = _message.Entry + (ulong)reader.SignedNumber();
        long offset = reader.SignedNumber() + ExpectedOffset(entry);
        long body = reader.SignedNumber() + _message.BodyLength;
        long published = reader.SignedNumber() + _message.PublishedMs;
        long failuresAndFlags = reader.Number((1 << Message.FailureAndFlagBits) - 1);
        long timeToLive = reader.Number(EngineLimits.MaxDelayMs + 1);
        (long deliveryCount, long isUnusual) = Math.DivRem(reader.Number((Message.MaxDeliveryCount << 1) | 1), 2);
        long head = HeadLengthOf(_message) + (isUnusual == 0 ? 0 : reader.SignedNumber());
        long priorities = isUnusual == 0 ? PrioritiesOf(_position, _message) : reader.Number(ushort.MaxValue);
        reader.Require(
            entry <= Message.MaxEntry
                && offset is >= 0 and <= Message.MaxSize
                && body is >= 0 and <= Message.MaxSize
                && head is >= 0 and <= Message.MaxHeadLength
                && published is >= 0 and <= Message.MaxTimeMs);
        byte? priority = priorities >> PriorityBits == 0 ? null : (byte)((priorities >> PriorityBits) - 1);
        _message = new Message(entry, (uint)offset, (uint)(head + body), (uint)body, priority, published)
            .ExpiringWithin(timeToLive == 0 ? null : timeToLive - 1)
            .Restored((int)deliveryCount, (uint)failuresAndFlags);
        _position = position = Position.Of((byte)priorities, sequence);
        return _message;
    }

    private static int PrioritiesOf(ulong position, in Message message) =>
        ((message.Priority + 1 ?? 0) << PriorityBits) | Position.PriorityOf(position);

    private static long HeadLengthOf(in Message message) => message.Length - message.BodyLength;

    /// <summary>
    /// Predicts the offset of the next message, so that only a small difference is stored. Within an entry, a message's content
    /// follows the content of the previous message. In the next entry, the content often has the same offset.
    /// </summary>
    private readonly long ExpectedOffset(ulong entry) => _message.Offset + (entry == _message.Entry ? _message.Length : 0L);
}
