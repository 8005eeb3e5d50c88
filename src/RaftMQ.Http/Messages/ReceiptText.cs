using System.Buffers.Binary;
using System.Buffers.Text;
using RaftMQ.Queues;
using RaftMQ.Queues.Operations;

namespace RaftMQ.Http.Messages;

/// <summary>
/// The receipt of a message as text. It names the queue by its number, so that it never fits a new
/// queue of the same name, and has a checksum of the queue's name, so that a mistake is noticed.
/// </summary>
internal static class ReceiptText
{
    private const int PositionAt = 4;
    private const int HandOutAt = 12;
    private const int NameAt = 16;
    private const int Length = 20;

    /// <summary>The receipt of a message from a queue.</summary>
    public static string Of(QueueName queue, uint number, Receipt receipt)
    {
        Span<byte> bytes = stackalloc byte[Length];
        BinaryPrimitives.WriteUInt32LittleEndian(bytes, number);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[PositionAt..], receipt.Position);
        BinaryPrimitives.WriteInt32LittleEndian(bytes[HandOutAt..], receipt.HandOut);
        BinaryPrimitives.WriteInt32LittleEndian(bytes[NameAt..], queue.GetHashCode());
        return Base64Url.EncodeToString(bytes);
    }

    /// <summary>Reads the receipt of a message from a queue.</summary>
    /// <returns>The number of the queue and the receipt; null if it is not one of this
    /// queue.</returns>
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
            BinaryPrimitives.ReadInt32LittleEndian(bytes[HandOutAt..]));
        bool isPossible = receipt.HandOut is > 0 and <= Message.MaxHandOuts;
        return isPossible ? (BinaryPrimitives.ReadUInt32LittleEndian(bytes), receipt) : null;
    }
}
