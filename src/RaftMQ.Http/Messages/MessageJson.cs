namespace RaftMQ.Http.Messages;

/// <summary>
/// A <see cref="Contracts.MessageResponse"/> in two parts: the head with all other fields, and the payload, which may be large
/// and is never copied.
/// </summary>
internal sealed class MessageJson
{
    /// <summary>
    /// The maximum size of an encoded head that is cached. A larger head is encoded again when it is sent, so that only one large
    /// head is in memory at a time.
    /// </summary>
    private const int MaxKeptHeadBytes = 512;

    private static readonly JsonWriterOptions Readable = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    private readonly ReceivedMessage _message;
    private readonly Func<MessageProperties>? _readProperties;
    private readonly long _publishedMs;
    private readonly Action<Utf8JsonWriter>? _writeFirst;
    private readonly byte[]? _head;
    private readonly ReadOnlyMemory<byte> _body;
    private readonly bool _isText;

    /// <param name="body">The payload, or the part of the payload that is sent.</param>
    /// <param name="writeFirst">Writes the fields that come first in the JSON object, such as the receipt.</param>
    /// <param name="readProperties">By default the properties are those of a delivery.</param>
    public MessageJson(
        in ReceivedMessage message, ReadOnlyMemory<byte> body, LogCalendar calendar, Action<Utf8JsonWriter>? writeFirst = null,
        Func<MessageProperties>? readProperties = null)
    {
        _message = message;
        _readProperties = readProperties;
        _publishedMs = calendar.DateOf(message.Delivery.Message.PublishedMs);
        _writeFirst = writeFirst;
        _body = body;
        _isText = Utf8.IsValid(body.Span);
        ReadOnlySpan<byte> head = EncodeHead();
        HeadBytes = head.Length;
        _head = head.Length <= MaxKeptHeadBytes ? head.ToArray() : null;
    }

    private static ReadOnlySpan<byte> End => "\"}"u8;

    /// <summary>The number of bytes before the payload.</summary>
    public int HeadBytes { get; }

    /// <summary>The number of bytes of the whole JSON object.</summary>
    public int Length => HeadBytes + End.Length
        + (_isText ? JsonText.EscapedLength(_body.Span) : Base64.GetMaxEncodedToUtf8Length(_body.Length));

    /// <summary>Writes the message, as fast as the client reads it.</summary>
    public async ValueTask WriteAsync(HttpContext context)
    {
        context.Response.BodyWriter.Write(_head ?? EncodeHead());
        await (_isText ? JsonResponse.WriteTextAsync(context, _body) : JsonResponse.WriteBase64Async(context, _body));
        context.Response.BodyWriter.Write(End);
    }

    private ReadOnlySpan<byte> EncodeHead()
    {
        var head = new ArrayBufferWriter<byte>(256);
        using (var writer = new Utf8JsonWriter(head, Readable))
        {
            writer.WriteStartObject();
            _writeFirst?.Invoke(writer);
            WriteFields(writer, _message);
        }

        head.Write(_isText ? ",\"body\":\""u8 : ",\"bodyBase64\":\""u8);
        return head.WrittenSpan;
    }

    private void WriteFields(Utf8JsonWriter writer, in ReceivedMessage message)
    {
        Message stored = message.Delivery.Message;
        if (message.Delivery.StreamOffset is { } offset)
        {
            writer.WriteNumber("offset", offset);
        }

        writer.WriteString("id", $"{stored.Entry}-{stored.Offset}");
        writer.WriteNumber("publishedMs", _publishedMs);
        writer.WriteNumber("failures", stored.Failures);
        writer.WriteBoolean("redelivered", message.Delivery.IsRedelivered);
        (Utf8Text exchange, Utf8Text routingKey) = message.Route;
        if (!exchange.IsEmpty)
        {
            writer.WriteString("exchange", exchange.ToString());
            writer.WriteString("routingKey", routingKey.ToString());
        }

        WriteProperties(writer, _readProperties?.Invoke() ?? message.Unwrapped.Properties);
        if (message.Delivery.Origin is { Deaths: { Count: > 0 } deaths })
        {
            WriteDeaths(writer, deaths);
        }

        if (!message.Notes.IsEmpty)
        {
            writer.WritePropertyName("notes");
            FieldJson.Write(writer, message.Notes);
        }
    }

    private static void WriteProperties(Utf8JsonWriter writer, MessageProperties properties)
    {
        if (properties.ContentType is { } contentType)
        {
            writer.WriteString("contentType", contentType);
        }

        if (properties.Headers is { } headers)
        {
            writer.WritePropertyName("headers");
            FieldJson.Write(writer, headers);
        }

        foreach (PropertyField field in PropertyField.All)
        {
            if (field.ValueIn(properties) is { } value)
            {
                writer.WritePropertyName(field.Name);
                FieldJson.Write(writer, value);
            }
        }
    }

    private static void WriteDeaths(Utf8JsonWriter writer, IReadOnlyList<Death> deaths)
    {
        writer.WriteStartArray("deaths");
        foreach (Death death in deaths)
        {
            writer.WriteStartObject();
            writer.WriteString("queue", death.Queue.ToString());
            writer.WriteString("reason", JsonNamingPolicy.KebabCaseLower.ConvertName(death.Reason.ToString()));
            writer.WriteNumber("count", death.Count);
            writer.WriteNumber("firstMs", death.FirstSeconds * 1_000);
            writer.WriteString("exchange", death.Exchange.IsEmpty ? ExchangeResponse.DefaultName : $"{death.Exchange}");
            writer.WriteString("routingKey", $"{death.RoutingKey}");
            writer.WriteEndObject();
        }

        writer.WriteEndArray();
    }
}
