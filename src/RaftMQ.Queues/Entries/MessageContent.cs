using RaftMQ.Memory;

namespace RaftMQ.Queues.Entries;

/// <summary>
/// The exchange, routing key, properties and body that a client published. The content is a slice of a log entry, and the engine
/// never copies it: a <see cref="Message"/> stores the location of the slice.
/// </summary>
/// <param name="Exchange">The name of the exchange, at most 255 bytes; empty for the default exchange.</param>
/// <param name="RoutingKey">The routing key, at most 255 bytes.</param>
public readonly record struct MessageContent(
    ReadOnlyMemory<byte> Exchange,
    ReadOnlyMemory<byte> RoutingKey,
    ReadOnlyMemory<byte> Body)
{
    /// <summary>The maximum size of a body: 16 MiB.</summary>
    public const int MaxBodyBytes = 16 * 1024 * 1024;

    /// <summary>The maximum size of the encoded properties, in bytes. AMQP clients can send only half this size.</summary>
    public const int MaxPropertyBytes = 256 * 1024;

    /// <summary>The maximum size of the whole content (body, properties, exchange and routing key), in bytes.</summary>
    public const int MaxBytes = MaxBodyBytes + MaxPropertyBytes + 1024;

    /// <summary>AMQP's encoded properties. The engine does not read them.</summary>
    public ReadOnlyMemory<byte> Properties { get; init; }

    /// <summary>The length of the content in the log, in bytes.</summary>
    public int EncodedBytes
    {
        get
        {
            int lengths = 3;
            for (int rest = Properties.Length; rest >= 0x80; rest >>= 7)
            {
                lengths++;
            }

            return lengths + Exchange.Length + RoutingKey.Length + Properties.Length + Body.Length;
        }
    }

    /// <summary>Where the content begins in the payload that it was read from.</summary>
    internal int Offset { get; private init; }

    /// <summary>
    /// Creates the content of a message that goes through the default exchange to one queue of the default virtual host.
    /// </summary>
    public static MessageContent For(QueueName queue, ReadOnlyMemory<byte> body) => new(default, queue.Utf8, body);

    /// <summary>A copy that shares no memory with this content.</summary>
    public MessageContent Copy() =>
        new(Exchange.ToArray(), RoutingKey.ToArray(), LargeArray.CopyOf(Body.Span)) { Properties = Properties.ToArray() };

    /// <summary>Reads the content of a message from its slice of the log.</summary>
    /// <param name="piece"><see cref="Message.Length"/> bytes, starting at <see cref="Message.Offset"/>.</param>
    /// <exception cref="FormatException">The bytes are not the content of a message.</exception>
    public static MessageContent Of(ReadOnlyMemory<byte> piece)
    {
        var reader = new PayloadReader(piece);
        MessageContent content = ReadToEnd(ref reader);
        return reader.IsValid ? content : throw new FormatException("the bytes are not the content of a message");
    }

    /// <summary>Reads the content of a message from the log.</summary>
    /// <param name="payload">The payload of the entry <see cref="Message.Entry"/>.</param>
    /// <exception cref="FormatException">The payload belongs to another entry.</exception>
    public static MessageContent Of(ReadOnlyMemory<byte> payload, in Message message)
    {
        if (message.Offset + (ulong)message.Length <= (ulong)payload.Length)
        {
            var reader = new PayloadReader(payload[..(int)(message.Offset + message.Length)], (int)message.Offset);
            MessageContent content = ReadToEnd(ref reader);
            if (reader.IsValid)
            {
                return content;
            }
        }

        throw new FormatException($"entry {message.Entry} has no message at byte {message.Offset}");
    }

    internal void Write(PayloadWriter writer)
    {
        WriteHead(writer);
        writer.Bytes(Properties.Span);
        writer.Bytes(Body.Span);
    }

    /// <summary>Writes what precedes the properties and the body.</summary>
    internal void WriteHead(PayloadWriter writer)
    {
        writer.ShortBytes(Exchange.Span);
        writer.ShortBytes(RoutingKey.Span);
        writer.Number(Properties.Length);
    }

    internal static MessageContent Read(ref PayloadReader reader)
    {
        int length = (int)reader.Number(MaxBytes);
        MessageContent content = ReadUpTo(reader.Offset + length, ref reader);
        reader.Require(content.EncodedBytes == length);
        return content;
    }

    private static MessageContent ReadToEnd(ref PayloadReader reader) => ReadUpTo(reader.Length, ref reader);

    private static MessageContent ReadUpTo(int end, ref PayloadReader reader)
    {
        int start = reader.Offset;
        ReadOnlyMemory<byte> exchange = reader.ShortBytes();
        ReadOnlyMemory<byte> routingKey = reader.ShortBytes();
        ReadOnlyMemory<byte> properties = reader.Bytes((int)reader.Number(MaxPropertyBytes));
        ReadOnlyMemory<byte> body = reader.Bytes(end - reader.Offset);
        return new MessageContent(exchange, routingKey, body) { Properties = properties, Offset = start };
    }
}
