using System.Buffers.Binary;
using System.Buffers.Text;
using RaftMQ.Queues;

namespace RaftMQ.Http.Messages;

/// <summary>
/// Encodes a receipt as text. The text contains the id of the queue, so that the receipt never matches a new queue of the same
/// name. The text also contains a checksum of the queue's name, to detect a receipt that belongs to another queue.
/// </summary>
internal static class ReceiptText
{
    private const int PositionAt = 4;
    private const int DeliveryAt = 12;
    private const int NameAt = 16;
    private const int Length = 20;

    public static string Of(QueueName queue, uint queueId, Receipt receipt)
    {
        Span<byte> bytes = stackalloc byte[Length];
        BinaryPrimitives.WriteUInt32LittleEndian(bytes, queueId);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[PositionAt..], receipt.Position);
        BinaryPrimitives.WriteInt32LittleEndian(bytes[DeliveryAt..], receipt.DeliveryCount);
        BinaryPrimitives.WriteInt32LittleEndian(bytes[NameAt..], queue.GetHashCode());
        return Base64Url.EncodeToString(bytes);
    }

    /// <returns>The id of the queue and the receipt; null if the text is no receipt of this queue.</returns>
    public static (uint Queue, Receipt Receipt)? Read(QueueName queue, ReadOnlySpan<char> text)
    {
        Span<byte> bytes = stackalloc byte[Length];
        if (!Base64Url.IsValid(text, out int length) || length != Length
            || Base64Url.DecodeFromChars(text, bytes) != Length
            || BinaryPrimitives.ReadInt32LittleEndian(bytes[NameAt..]) != queue.GetHashCode())
        {
            return null;
        }

        var receipt = new Receipt(
            BinaryPrimitives.ReadUInt64LittleEndian(bytes[PositionAt..]),
            BinaryPrimitives.ReadInt32LittleEndian(bytes[DeliveryAt..]));
        bool isPossible = receipt.DeliveryCount is > 0 and <= Message.MaxDeliveryCount;
        return isPossible ? (BinaryPrimitives.ReadUInt32LittleEndian(bytes), receipt) : null;
    }
}
