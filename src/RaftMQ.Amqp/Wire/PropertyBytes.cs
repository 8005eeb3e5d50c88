namespace RaftMQ.Amqp.Wire;

/// <summary>Changes one property of a message. The other properties keep their bytes, even if they are not UTF-8.</summary>
internal static class PropertyBytes
{
    public const int Headers = 1 << 13;
    public const int Priority = 1 << 11;
    public const int ReplyTo = 1 << 9;
    public const int Expiration = 1 << 8;
    public const int UserId = 1 << 4;

    private const int First = 1 << 15;
    private const int DeliveryMode = 1 << 12;

    /// <summary>Removes the <c>BCC</c> header from the properties of a returned message or a direct reply.</summary>
    public static ReadOnlyMemory<byte> WithoutBcc(ReadOnlyMemory<byte> properties) =>
        properties.Span.IndexOf(RoutingHeaders.Bcc) >= 0 && MessageProperties.TryRead(properties, out MessageProperties read)
        && read.Headers is { } headers
            ? With(properties, Headers, RoutingHeaders.WithoutHidden(headers).Encoded.Span)
            : properties;

    /// <summary>The properties of a message as its consumer receives them. Invalid properties stay unchanged.</summary>
    public static ReadOnlyMemory<byte> Delivered(ReadOnlyMemory<byte> properties, in Delivery delivery)
    {
        if (!DeliveryHeaders.MayChange(delivery) || !MessageProperties.TryRead(properties, out MessageProperties read))
        {
            return properties;
        }

        properties = DeliveryHeaders.KeepsExpiration(delivery) ? properties : With(properties, Expiration, []);
        return With(properties, Headers, DeliveryHeaders.Of(read, delivery).Encoded.Span);
    }

    /// <param name="properties">Valid properties; empty for none.</param>
    /// <param name="flag"><see cref="Headers"/>, <see cref="ReplyTo"/> or <see cref="Expiration"/>.</param>
    /// <param name="value">The new value without its length prefix. An empty value removes a text property.</param>
    public static ReadOnlyMemory<byte> With(ReadOnlyMemory<byte> properties, int flag, ReadOnlySpan<byte> value)
    {
        var reader = new ArgumentReader(properties);
        int flags = properties.IsEmpty ? 0 : reader.Short();
        ReadOnlySpan<byte> values = reader.Rest.Span;
        for (int earlier = First; earlier > flag; earlier >>= 1)
        {
            Skip(ref reader, flags & earlier);
        }

        var writer = new FrameWriter();
        writer.Short((ushort)(value.IsEmpty && flag != Headers ? flags & ~flag : flags | flag));
        writer.Bytes(values[..^reader.Rest.Length]);
        if (flag == Headers)
        {
            writer.LongBytes(value);
        }
        else if (!value.IsEmpty)
        {
            writer.ShortBytes(value);
        }

        Skip(ref reader, flags & flag);
        writer.Bytes(reader.Rest.Span);
        return writer.Written;
    }

    private static void Skip(ref ArgumentReader reader, int flag)
    {
        if (flag is DeliveryMode or Priority)
        {
            reader.Octet();
        }
        else if (flag != 0)
        {
            _ = flag == Headers ? reader.LongBytes() : reader.ShortBytes();
        }
    }
}
