namespace RaftMQ.Queues.Properties;

/// <summary>
/// Changes one of the encoded <see cref="MessageProperties"/>. The other properties keep their bytes, even if they are not UTF-8.
/// The encoded properties must be valid or empty.
/// </summary>
public static class PropertyBytes
{
    // The presence flags of AMQP 0-9-1, section 4.2.6.1.
    public const int ContentType = 1 << MessageProperties.ContentTypeBit;
    public const int CorrelationId = 1 << MessageProperties.CorrelationIdBit;
    public const int Priority = 1 << MessageProperties.PriorityBit;
    public const int ReplyTo = 1 << MessageProperties.ReplyToBit;
    public const int Expiration = 1 << MessageProperties.ExpirationBit;
    public const int UserId = 1 << MessageProperties.UserIdBit;

    private const int Headers = 1 << MessageProperties.HeadersBit;
    private const int DeliveryMode = 1 << MessageProperties.DeliveryModeBit;

    /// <summary>Whether any of the properties in <paramref name="flags"/> is set. Decodes nothing.</summary>
    public static bool HasAny(ReadOnlyMemory<byte> encoded, int flags) => (FlagsOf(encoded) & flags) != 0;

    public static ReadOnlyMemory<byte> WithHeaders(ReadOnlyMemory<byte> encoded, FieldTable headers)
    {
        var value = new FieldWriter();
        value.LongText(headers.Encoded.Span);
        return With(encoded, Headers, value.Written);
    }

    /// <param name="flag"><see cref="ReplyTo"/> or <see cref="Expiration"/>.</param>
    /// <param name="text">At most 255 bytes. Null removes the property.</param>
    public static ReadOnlyMemory<byte> WithText(ReadOnlyMemory<byte> encoded, int flag, string? text)
    {
        var value = new FieldWriter();
        if (text is not null)
        {
            value.ShortText(text);
        }

        return With(encoded, flag, value.Written);
    }

    /// <summary>
    /// Removes the priority, the expiration and the deduplication id, which a publish also has as fields. Returns other and
    /// damaged properties as they are.
    /// </summary>
    internal static ReadOnlyMemory<byte> WithoutOptions(ReadOnlyMemory<byte> encoded)
    {
        bool hasId = MessageProperties.FindHeader(encoded, DeduplicationHeader.Name) is not null;
        if (!(hasId || HasAny(encoded, Priority | Expiration)) || !MessageProperties.TryRead(encoded, out MessageProperties read))
        {
            return encoded;
        }

        ReadOnlyMemory<byte> rest = With(With(encoded, Priority, []), Expiration, []);
        if (hasId && read.Headers is { InvalidTail.IsEmpty: true } headers)
        {
            List<Field> kept = [.. headers];
            kept.RemoveAll(header => header.Name.Span.SequenceEqual(DeduplicationHeader.Name));
            rest = kept.Count == 0 ? With(rest, Headers, []) : WithHeaders(rest, FieldTable.Join(kept));
        }

        return FlagsOf(rest) == 0 ? default : rest;
    }

    /// <param name="value">The encoded value with its length prefix; empty to remove the property.</param>
    private static byte[] With(ReadOnlyMemory<byte> encoded, int flag, ReadOnlySpan<byte> value)
    {
        int flags = FlagsOf(encoded);
        ReadOnlyMemory<byte> values = encoded.IsEmpty ? encoded : encoded[sizeof(ushort)..];
        var reader = new FieldReader(values);
        for (int earlier = ContentType; earlier > flag; earlier >>= 1)
        {
            Skip(ref reader, flags & earlier);
        }

        ReadOnlySpan<byte> before = values.Span[..^reader.Rest.Length];
        Skip(ref reader, flags & flag);
        flags = value.IsEmpty ? flags & ~flag : flags | flag;
        return [(byte)(flags >> 8), (byte)flags, .. before, .. value, .. reader.Rest.Span];
    }

    private static int FlagsOf(ReadOnlyMemory<byte> encoded) =>
        encoded.Length < sizeof(ushort) ? 0 : BinaryPrimitives.ReadUInt16BigEndian(encoded.Span);

    /// <param name="flag">A property before the timestamp; 0 if that property is not set.</param>
    private static void Skip(ref FieldReader reader, int flag)
    {
        bool isValid = flag switch
        {
            0 => true,
            DeliveryMode or Priority => reader.TryTake(1, out _),
            Headers => reader.TryReadLongText(out _),
            _ => reader.TryReadShortText(out _),
        };
        if (!isValid)
        {
            throw new InvalidOperationException("only valid properties can be changed");
        }
    }
}
