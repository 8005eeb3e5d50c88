using RaftMQ.Queues.Entries;

namespace RaftMQ.Queues.Snapshots;

/// <summary>
/// Writes messages as differences to the message before. Neighbours are alike, so nearly all
/// differences are small, and a message takes about 10 bytes.
/// </summary>
internal struct MessageDifference
{
    /// <summary>
    /// The most bytes of a message, in the order of the fields. Sequence numbers and entries of
    /// neighbours rarely differ by more than 17 billion. <see cref="SnapshotEncoder.MaxBytesOf"/>
    /// has space for that with each queue.
    /// </summary>
    public const int MaxBytes = 5 + 5 + 3 + 4 + 6 + 5 + 4 + 5;

    private const int PriorityBits = 4;
    private const int AttributeBits = Message.FailureAndFlagBits + PriorityBits;

    private ulong _position;
    private Message _message;

    public void Write(PayloadWriter writer, ulong position, in Message message)
    {
        writer.SignedNumber((long)(Position.SequenceOf(position) - Position.SequenceOf(_position)));
        writer.SignedNumber((long)(message.Entry - _message.Entry));
        writer.SignedNumber((long)message.Offset - ExpectedOffset(message.Entry));
        writer.SignedNumber((long)message.Length - _message.Length);
        writer.SignedNumber(message.PublishedMs - _message.PublishedMs);
        writer.Number(message.HandOuts);
        writer.Number(((long)message.FailuresAndFlags << PriorityBits) | (uint)Position.PriorityOf(position));
        writer.Number(message.ExpiresMs == 0 ? 0 : message.ExpiresMs - message.PublishedMs + 1);
        (_position, _message) = (position, message);
    }

    public Message Read(ref PayloadReader reader, out ulong position)
    {
        ulong sequence = Position.SequenceOf(_position) + (ulong)reader.SignedNumber();
        ulong entry = _message.Entry + (ulong)reader.SignedNumber();
        long offset = reader.SignedNumber() + ExpectedOffset(entry);
        long length = reader.SignedNumber() + _message.Length;
        long published = reader.SignedNumber() + _message.PublishedMs;
        long handOuts = reader.Number(Message.MaxHandOuts);
        long attributes = reader.Number((1 << AttributeBits) - 1);
        long timeToLive = reader.Number(EngineLimits.MaxDelayMs + 1);
        long expires = timeToLive == 0 ? 0 : published + timeToLive - 1;
        reader.Require(
            offset is >= 0 and <= uint.MaxValue
                && length is >= 0 and <= uint.MaxValue
                && published is >= 0 and <= Message.MaxTimeMs
                && expires <= Message.MaxTimeMs);
        _message = new Message(entry, (uint)offset, (uint)length, published, expires)
            .Restored((int)handOuts, (uint)(attributes >> PriorityBits));
        _position = position = Position.Of((int)attributes & Position.MaxPriority, sequence);
        return _message;
    }

    /// <summary>
    /// In the same entry the content follows that of the message before; in the next entry it often
    /// has the same offset.
    /// </summary>
    private readonly long ExpectedOffset(ulong entry) => _message.Offset + (entry == _message.Entry ? _message.Length : 0L);
}
