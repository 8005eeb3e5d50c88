using RaftMQ.Node.Telemetry;

namespace RaftMQ.Http.Messages;

/// <summary>Builds the messages to publish to one queue or one exchange from an HTTP request.</summary>
internal readonly struct NewMessages(HttpRequest http, BrokerSession session, Utf8Text name, bool isExchange, string example)
{
    private static readonly string[] NotInQuery = ["body", "bodyBase64", "contentType", "headers"];

    /// <summary>Whether the messages do not get the trace context of the request.</summary>
    public bool OmitsTrace { get; init; }

    /// <summary>Whether the body of a request is the payload itself, and the query has the other fields.</summary>
    public static bool IsRaw(HttpRequest request) =>
        (request.QueryString.HasValue && request.Query["raw"] == "true") || !MediaType.MayBeJson(request);

    /// <summary>Returns the query parameters of a raw publish request. Each parameter sets a field of the message.</summary>
    public static ExtraParameters RawParameters<T>()
        where T : MessageRequest => new(
        new(() =>
        [
            .. FieldRule.FieldsOf(typeof(T)).Where(rule => !NotInQuery.Contains(rule.Name))
                .Select(rule => rule with { Description = "Of a raw body." }),
        ]),
        IsRaw);

    /// <exception cref="ProblemException">The headers are too large for a message.</exception>
    public static byte[] Encode(MessageProperties properties)
    {
        byte[] encoded = properties.Encode();
        return encoded.Length <= MessageContent.MaxPropertyBytes ? encoded : throw Refused(
            "headers", $"the headers have {encoded.Length} bytes", $"{MessageContent.MaxPropertyBytes} are allowed");
    }

    /// <exception cref="ProblemException">A field is wrong.</exception>
    public NewMessage FromJson(MessageRequest message)
    {
        if (message is { Body: not null, BodyBase64: not null })
        {
            throw Refused("bodyBase64", "there are both body and bodyBase64", "send one of them");
        }

        byte[] payload = message.Body?.Bytes ?? Decode(message.BodyBase64 ?? throw JsonBody.Missing("body", example));
        if (message is { Body.IsJson: true, ContentType: null })
        {
            message = message with { ContentType = MediaType.Json };
        }

        return Of(message, payload, message.Headers is { } headers ? HeaderTable.Read(headers, example) : null);
    }

    /// <summary>
    /// Builds a message from a raw payload. The other fields come from the request's headers and query, which
    /// <see cref="QueryCheck"/> has checked.
    /// </summary>
    /// <exception cref="ProblemException">A header is wrong.</exception>
    public NewMessage FromRaw(byte[] payload)
    {
        FieldTable? headers = HeaderTable.Read(http.Headers);
        if (Encoding.UTF8.GetByteCount(http.ContentType ?? "") is > FieldBounds.MaxTextBytes and var bytes)
        {
            throw Refused("contentType", $"the contentType has {bytes} bytes", $"{FieldBounds.MaxTextBytes} are allowed");
        }

        IQueryCollection query = http.Query;
        var message = new ExchangeMessageRequest
        {
            ContentType = http.ContentType,
            MessageId = query["messageId"],
            CorrelationId = query["correlationId"],
            ReplyTo = query["replyTo"],
            Type = query["type"],
            Group = query["group"],
            Priority = (int?)Number(query["priority"]),
            DelayMs = Number(query["delayMs"]),
            TimeToLiveMs = Number(query["timeToLiveMs"]),
            DeduplicationId = query["deduplicationId"],
            RoutingKey = query["routingKey"],
            MustRoute = query["mustRoute"] != "false",
        };
        return Of(message, payload, headers);

        static long? Number(string? text) => text is null ? null : long.Parse(text, CultureInfo.InvariantCulture);
    }

    private NewMessage Of(MessageRequest message, byte[] payload, FieldTable? headers)
    {
        var properties = new MessageProperties
        {
            ContentType = message.ContentType,
            Headers = message.Group is { } group ? WithGroup(headers, group) : headers,
            MessageId = message.MessageId,
            CorrelationId = message.CorrelationId,
            ReplyTo = message.ReplyTo,
            Type = message.Type,
        };
        byte[] encoded = Encode(properties);
        QueueName queue = isExchange ? default : new QueueName(name.Bytes, session.VirtualHost.Id);
        MessageContent content = MessageContent.For(queue, payload) with { Properties = WithTrace(properties) ?? encoded };
        ExchangeMessageRequest? routed = isExchange ? (ExchangeMessageRequest)message : null;
        return new NewMessage(
            routed is null ? content
                : content with { Exchange = name.Bytes, RoutingKey = Utf8Text.Of(routed.RoutingKey ?? "").Bytes })
        {
            VirtualHost = session.VirtualHost.Id,
            Priority = (byte?)message.Priority,
            IsStrict = true,
            DelayMs = message.DelayMs ?? 0,
            TimeToLiveMs = message.TimeToLiveMs,
            Id = Encoding.UTF8.GetBytes(message.DeduplicationId ?? ""),
            MustRoute = routed?.MustRoute ?? true,
        };
    }

    /// <summary>
    /// Returns the encoded properties with the W3C trace context of the request added; null if no context is added.
    /// </summary>
    private byte[]? WithTrace(MessageProperties properties)
    {
        string? parent = http.Headers.TraceParent;
        if (OmitsTrace || !TraceHeaders.IsParent(parent))
        {
            return null;
        }

        List<Field> own = [.. properties.Headers ?? default];
        if (own.Exists(header => header.Name.Span.SequenceEqual("traceparent"u8)
            || header.Name.Span.SequenceEqual("tracestate"u8)))
        {
            return null;
        }

        List<KeyValuePair<string, object?>> added = [new(TraceHeaders.Parent, parent)];
        string? state = http.Headers.TraceState;
        if (TraceHeaders.IsState(state))
        {
            added.Add(new(TraceHeaders.State, state));
        }

        byte[] encoded = (properties with { Headers = FieldTable.Join([.. own, .. FieldTable.Of(added)]) }).Encode();
        return encoded.Length <= MessageContent.MaxPropertyBytes ? encoded : null;
    }

    private static FieldTable WithGroup(FieldTable? headers, string group)
    {
        List<Field> own = [.. headers ?? default];
        if (own.Exists(header => new Utf8Text(header.Name) == Utf8Text.Of(MessageGroup.Header)))
        {
            throw Refused("group", $"there are both group and the header {MessageGroup.Header}", "send one of them");
        }

        return group.Length > 0 ? FieldTable.Join([.. own, .. FieldTable.Of([new(MessageGroup.Header, group)])])
            : throw Refused("group", "the group is empty", "name a group, or leave the field out");
    }

    private static byte[] Decode(Utf8String base64) => JsonText.FromBase64(base64.Bytes)
        ?? throw Refused("bodyBase64", "the field \"bodyBase64\" is not Base64",
            "encode the body as standard Base64 (RFC 4648, section 4)");

    private static ProblemException Refused(string field, string what, string advice) =>
        FieldRule.Refused(field, Reason.BadValue, what, advice);
}
