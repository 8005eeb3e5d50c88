using System.Buffers.Text;
using System.Text;
using RaftMQ.Broker;
using RaftMQ.Contracts;
using RaftMQ.Queues;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Operations;
using RaftMQ.Queues.Properties;

namespace RaftMQ.Http.Fields;

/// <summary>
/// Reads a message to publish: a JSON object, or a body of any type with parameters and headers.
/// </summary>
internal static class MessageFields
{
    /// <summary>A correct body.</summary>
    public const string Example = """{"body": "…"}""";

    private const string Body = "body";
    private const string BodyBase64 = "bodyBase64";
    private const string ContentType = "contentType";
    private const string MessageId = "messageId";
    private const string CorrelationId = "correlationId";
    private const string ReplyTo = "replyTo";
    private const string Type = "type";
    private const string DeduplicationId = "deduplicationId";

    /// <summary>AMQP's limit for short texts.</summary>
    private const int MaxTextBytes = 255;

    /// <summary>The fields that a body of any type has as parameters.</summary>
    public static IReadOnlyList<string> Parameters { get; } =
        [MessageId, CorrelationId, ReplyTo, Type, "priority", "delayMs", "timeToLiveMs", DeduplicationId];

    /// <summary>The fields of a JSON object.</summary>
    public static IReadOnlyList<string> Names { get; } = [Body, BodyBase64, ContentType, "headers", .. Parameters];

    /// <summary>Reads a JSON object.</summary>
    /// <param name="fields">The object.</param>
    /// <param name="queue">The queue that gets the message.</param>
    /// <param name="maxBytes">The largest message.</param>
    /// <exception cref="ProblemException">A field is wrong, or the message is too
    /// large.</exception>
    public static Publish Read(JsonFields fields, QueueName queue, int maxBytes)
    {
        byte[]? text = fields.Text(Body);
        byte[]? base64 = fields.Text(BodyBase64);
        if (text is not null && base64 is not null)
        {
            throw Refused(BodyBase64, "there are both body and bodyBase64", "send one of them");
        }

        byte[] body = text ?? (base64 is null ? throw fields.Missing(Body) : Decode(base64));
        return Read(fields, queue, body, ShortText(fields, ContentType), fields.Table("headers"), maxBytes);
    }

    /// <summary>Reads a body of any type.</summary>
    /// <param name="query">The other fields.</param>
    /// <param name="request">The request, with the type and the headers of the message.</param>
    /// <param name="queue">The queue that gets the message.</param>
    /// <param name="body">The body.</param>
    /// <param name="maxBytes">The largest message.</param>
    /// <exception cref="ProblemException">A field is wrong, or the message is too
    /// large.</exception>
    public static Publish Read(QueryFields query, HttpRequest request, QueueName queue, byte[] body, int maxBytes)
    {
        KeyValuePair<string, object?>[] headers =
        [
            .. request.Headers
                .Where(header => header.Key.StartsWith(HeaderNames.MessageHeader, StringComparison.OrdinalIgnoreCase))
                .Select(header => KeyValuePair.Create(
                    header.Key[HeaderNames.MessageHeader.Length..], (object?)header.Value.ToString())),
        ];
        foreach (KeyValuePair<string, object?> header in headers)
        {
            int bytes = Encoding.UTF8.GetByteCount(header.Key);
            if (bytes > MaxTextBytes)
            {
                throw Refused("headers", $"the name of a header has {bytes} bytes", $"{MaxTextBytes} are allowed");
            }
        }

        string? type = request.ContentType;
        RequireShort(ContentType, Encoding.UTF8.GetByteCount(type ?? ""));
        return Read(query, queue, body, type, headers.Length == 0 ? null : FieldTable.Of(headers), maxBytes);
    }

    private static Publish Read(
        IFields fields, QueueName queue, byte[] body, string? contentType, FieldTable? headers, int maxBytes)
    {
        var properties = new MessageProperties
        {
            ContentType = contentType,
            Headers = headers,
            MessageId = ShortText(fields, MessageId),
            CorrelationId = ShortText(fields, CorrelationId),
            ReplyTo = ShortText(fields, ReplyTo),
            Type = ShortText(fields, Type),
        };
        MessageContent content = MessageContent.For(queue, body) with { Properties = properties.Encode() };
        if (content.Properties.Length > MessageContent.MaxPropertyBytes)
        {
            throw Refused(
                "headers", $"the headers have {content.Properties.Length} bytes",
                $"{MessageContent.MaxPropertyBytes} are allowed");
        }

        if (body.Length > maxBytes)
        {
            throw new ProblemException(Outcomes.MessageTooLarge(maxBytes, queue));
        }

        byte[] id = fields.Text(DeduplicationId) ?? [];
        RequireShort(DeduplicationId, id.Length);
        return new Publish(content)
        {
            Priority = (byte)(fields.Number("priority", 0, Position.MaxPriority) ?? 0),
            DelayMs = fields.Number("delayMs", 0, EngineLimits.MaxDelayMs) ?? 0,
            TimeToLiveMs = fields.Number("timeToLiveMs", 0, EngineLimits.MaxDelayMs),
            Id = id,
            MustRoute = true,
        };
    }

    private static string? ShortText(IFields fields, string name)
    {
        byte[]? text = fields.Text(name);
        RequireShort(name, text?.Length ?? 0);
        return text is null ? null : Encoding.UTF8.GetString(text);
    }

    private static void RequireShort(string name, int bytes)
    {
        if (bytes > MaxTextBytes)
        {
            throw Refused(name, $"the {name} has {bytes} bytes", $"{MaxTextBytes} are allowed");
        }
    }

    private static byte[] Decode(byte[] base64)
    {
        if (!Base64.IsValid(base64, out int length))
        {
            throw Refused(BodyBase64, "the field \"bodyBase64\" is not Base64", "send the body as RFC 4648, section 4, says");
        }

        byte[] bytes = new byte[length];
        Base64.DecodeFromUtf8(base64, bytes, out _, out _);
        return bytes;
    }

    private static ProblemException Refused(string field, string what, string advice) =>
        new(Problem.Of(Reason.BadValue, what, advice) with { Field = field });
}
