namespace RaftMQ.Queues.Properties;

/// <summary>The ids that a publisher has given to a message. An id is empty if the message does not have it.</summary>
/// <param name="Group">The header <see cref="MessageGroup.Header"/>.</param>
/// <param name="TraceId">The 32 hexadecimal digits in the header <c>traceparent</c> (W3C Trace Context, section 3.2).</param>
public readonly record struct MessageNames(Utf8Text MessageId, Utf8Text CorrelationId, Utf8Text Group, Utf8Text TraceId)
{
    private const int TraceParentBytes = 55;
    private static readonly Range TraceIdInParent = 3..35;

    /// <summary>Finds the ids in encoded properties, without allocating. Damaged properties cause no exception.</summary>
    /// <param name="maxHeaderBytes">The headers are not searched if they are larger.</param>
    /// <param name="headers">All headers of the message.</param>
    public static MessageNames Of(ReadOnlyMemory<byte> properties, int maxHeaderBytes, out FieldTable headers)
    {
        var reader = new FieldReader(properties);
        headers = new FieldTable(MessageProperties.ReadUpToHeaders(ref reader, out int flags));
        (Utf8Text group, Utf8Text traceId) = headers.Encoded.Length <= maxHeaderBytes ? FindIn(headers) : default;
        reader.TryTake(Has(MessageProperties.DeliveryModeBit) ? 1u : 0, out _);
        reader.TryTake(Has(MessageProperties.PriorityBit) ? 1u : 0, out _);
        Utf8Text correlationId = ReadText(ref reader, Has(MessageProperties.CorrelationIdBit));
        ReadText(ref reader, Has(MessageProperties.ReplyToBit));
        ReadText(ref reader, Has(MessageProperties.ExpirationBit));
        return new MessageNames(ReadText(ref reader, Has(MessageProperties.MessageIdBit)), correlationId, group, traceId);

        bool Has(int bit) => (flags & (1 << bit)) != 0;
    }

    public bool Contains(Utf8Text id) => MessageId == id || CorrelationId == id || Group == id || TraceId == id;

    private static Utf8Text ReadText(ref FieldReader reader, bool isPresent) =>
        isPresent && reader.TryReadShortText(out ReadOnlyMemory<byte> text) ? new Utf8Text(text) : default;

    private static (Utf8Text Group, Utf8Text TraceId) FindIn(FieldTable headers)
    {
        (Utf8Text group, Utf8Text traceId) = (default, default);
        foreach (Field header in headers)
        {
            if (group.IsEmpty && Ascii.Equals(header.Name.Span, MessageGroup.Header) && MessageGroup.IsValid(header))
            {
                group = new Utf8Text(header.Value);
            }
            else if (header is { Type: 'S' or 'x', Value.Length: TraceParentBytes }
                && header.Name.Span.SequenceEqual("traceparent"u8))
            {
                traceId = new Utf8Text(header.Value[TraceIdInParent]);
            }
        }

        return (group, traceId);
    }
}
