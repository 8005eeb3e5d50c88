using RaftMQ.Node.Telemetry;

namespace RaftMQ.Http.Messages;

/// <summary>Builds the messages to publish to one queue or one exchange from an HTTP request.</summary>
internal readonly struct NewMessages(HttpRequest http, BrokerSession session, Utf8Text name, bool isExchange, string example)
{
    private static readonly string[] NotInQuery = ["body", "bodyBase64", "contentType", "headers"];
    private static readonly string[] HeadersOfCancellation =
        [MessageKey.CancelHeader, "CC", "BCC", TraceHeaders.Parent, TraceHeaders.State];

    private static readonly string DeduplicationHeaderName = Encoding.UTF8.GetString(DeduplicationHeader.Name);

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

    /// <summary>
    /// Refuses a message with CC or BCC for a queue that does not exist. The other keys could route it, and its publisher would
    /// then believe that the named queue has it. A retry of stored messages passes, because the engine responds to it from the
    /// idempotency key.
    /// </summary>
    /// <param name="isTransaction">A transaction has one key. In a list, each message has its own key.</param>
    public static async ValueTask RequireNamedQueuesAsync(
        BrokerSession session, NewMessage[] messages, string? key, bool isTransaction)
    {
        HashSet<QueueName>? found = null;
        foreach (NewMessage message in messages)
        {
            if (NamedQueueOf(message) is { } queue && (found ??= []).Add(queue) && await session.Queues.FindAsync(queue) is null
                && !await session.Messages.AreRepeatedAsync(key, isTransaction ? [0] : PlacesOf(messages, queue)))
            {
                throw new ProblemException(Outcomes.NoSuchQueue($"{queue}"));
            }
        }

        static QueueName? NamedQueueOf(NewMessage message) => message is { HasMoreKeys: true, Content.Exchange.IsEmpty: true }
            ? new QueueName(message.Content.RoutingKey, message.VirtualHost)
            : null;

        static int[] PlacesOf(NewMessage[] all, QueueName queue) =>
            [.. Enumerable.Range(0, all.Length).Where(place => NamedQueueOf(all[place]) == queue)];
    }

    /// <exception cref="ProblemException">A field is wrong.</exception>
    public NewMessage FromJson(MessageRequest message)
    {
        if (message is { Body: not null, BodyBase64: not null })
        {
            throw Refused("bodyBase64", "there are both body and bodyBase64", "send one of them");
        }

        byte[] payload = message switch
        {
            { Body: { } body } => body.Bytes,
            { BodyBase64: { } base64 } => Decode(base64),
            { CancelKey: not null } => [],
            _ => throw RecordBinder.Missing("body", example),
        };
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
        foreach (PropertyField field in PropertyField.All)
        {
            if (http.Headers.ContainsKey(field.Header))
            {
                throw Refused(field.Name, $"the header {field.Header} is for responses only", $"use the parameter {field.Name}");
            }
        }

        FieldTable? headers = HeaderTable.Read(http.Headers);
        if (Encoding.UTF8.GetByteCount(http.ContentType ?? "") is > FieldBounds.MaxTextBytes and var bytes)
        {
            throw Refused("contentType", $"the contentType has {bytes} bytes", $"{FieldBounds.MaxTextBytes} are allowed");
        }

        IQueryCollection query = http.Query;
        var message = new ExchangeMessageRequest
        {
            // Many HTTP clients send a content type even without a body. A cancellation must not be refused for that.
            ContentType = query.ContainsKey("cancelKey") ? null : http.ContentType,
            MessageId = query["messageId"],
            CorrelationId = query["correlationId"],
            ReplyTo = query["replyTo"],
            Type = query["type"],
            ContentEncoding = query["contentEncoding"],
            Timestamp = Number(query["timestamp"]),
            DeliveryMode = (int?)Number(query["deliveryMode"]),
            UserId = query["userId"],
            AppId = query["appId"],
            ClusterId = query["clusterId"],
            Group = query["group"],
            Priority = (int?)Number(query["priority"]),
            DelayMs = Number(query["delayMs"]),
            TimeToLiveMs = Number(query["timeToLiveMs"]),
            DeduplicationId = query["deduplicationId"],
            ReplaceKey = query["replaceKey"],
            CancelKey = query["cancelKey"],
            RoutingKey = query["routingKey"],
            MustRoute = query["mustRoute"] != "false",
        };
        return Of(message, payload, headers);

        static long? Number(string? text) => text is null ? null : long.Parse(text, CultureInfo.InvariantCulture);
    }

    private NewMessage Of(MessageRequest request, byte[] payload, FieldTable? headers)
    {
        ExchangeMessageRequest? routed = isExchange ? (ExchangeMessageRequest)request : null;
        MessageContent content = routed is null
            ? MessageContent.For(new QueueName(name.Bytes, session.VirtualHost.Id), payload)
            : new MessageContent(name.Bytes, Utf8Text.Of(routed.RoutingKey ?? "").Bytes, payload);
        NewMessage message = NewMessage.From(
            session.VirtualHost.Id, content with { Properties = EncodeProperties(request, headers) }, session.Caller);
        if (message.Cancels && IdleFieldOfCancellation(request, payload, headers) is { } idle)
        {
            throw Refused(idle, $"a cancellation stores no message, so \"{idle}\" would have no effect", "leave it out");
        }

        return message with { IsStrict = true, DelayMs = request.DelayMs ?? 0, MustRoute = routed?.MustRoute ?? true };
    }

    /// <summary>
    /// Returns a field that a cancellation cannot use; null if there is none. A cancellation is routed like a message, and an
    /// exchange may route by the headers, the message id, the correlation id or the timestamp.
    /// </summary>
    private string? IdleFieldOfCancellation(MessageRequest request, byte[] payload, FieldTable? headers)
    {
        if (payload.Length > 0)
        {
            return request.BodyBase64 is null ? "body" : "bodyBase64";
        }

        List<Field> own = [.. headers ?? default];
        if (!isExchange && own.Exists(header => !HeadersOfCancellation.Contains($"{new Utf8Text(header.Name)}")))
        {
            return "headers";
        }

        foreach (JsonPropertyInfo field in RecordJson.TypeOf<MessageRequest>().Properties)
        {
            bool isAllowed = field.Name is "cancelKey" or "body" or "bodyBase64" or "headers"
                || (isExchange && field.Name is "messageId" or "correlationId" or "timestamp");
            if (!isAllowed && field.Get!(request) is not null)
            {
                return field.Name;
            }
        }

        return null;
    }

    private byte[] EncodeProperties(MessageRequest request, FieldTable? headers)
    {
        if (request.Group == "")
        {
            throw Refused("group", "the group is empty", "name a group, or leave the field out");
        }

        if (request.DeduplicationId == "")
        {
            throw Refused("deduplicationId", "the deduplicationId is empty", "use 1 to 255 bytes, or leave the field out");
        }

        headers = WithKey(headers, request);
        headers = WithHeader(headers, MessageGroup.Header, "group", request.Group);
        headers = WithHeader(headers, DeduplicationHeaderName, "deduplicationId", request.DeduplicationId);
        var properties = new MessageProperties
        {
            ContentType = request.ContentType,
            ContentEncoding = request.ContentEncoding,
            Headers = headers,
            DeliveryMode = (byte?)request.DeliveryMode,
            Priority = (byte?)request.Priority,
            CorrelationId = request.CorrelationId,
            ReplyTo = request.ReplyTo,
            Expiration = request.TimeToLiveMs?.ToString(CultureInfo.InvariantCulture),
            MessageId = request.MessageId,
            TimestampSeconds = request.Timestamp,
            Type = request.Type,
            UserId = request.UserId,
            AppId = request.AppId,
            ClusterId = request.ClusterId,
        };
        byte[] encoded = Encode(properties);
        return WithTrace(properties) ?? encoded;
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

    private static FieldTable? WithKey(FieldTable? headers, MessageRequest request) => request switch
    {
        { ReplaceKey: not null, CancelKey: not null } =>
            throw Refused("cancelKey", "there are both replaceKey and cancelKey", "send one of them"),
        { ReplaceKey: "" } => throw Refused("replaceKey", "the replaceKey is empty", "use a text of 1 to 255 bytes"),
        { CancelKey: "" } => throw Refused("cancelKey", "the cancelKey is empty", "use a text of 1 to 255 bytes"),
        { CancelKey: { } key } => WithHeader(headers, MessageKey.CancelHeader, "cancelKey", key),
        _ => WithHeader(headers, MessageKey.ReplaceHeader, "replaceKey", request.ReplaceKey),
    };

    /// <summary>Adds the header for which a field of the request stands.</summary>
    private static FieldTable? WithHeader(FieldTable? headers, string header, string field, string? value)
    {
        if (value is null)
        {
            return headers;
        }

        List<Field> own = [.. headers ?? default];
        return own.Exists(each => new Utf8Text(each.Name) == Utf8Text.Of(header))
            ? throw Refused(field, $"there are both {field} and the header {header}", "send one of them")
            : FieldTable.Join([.. own, .. FieldTable.Of([new(header, value)])]);
    }

    private static byte[] Decode(Utf8String base64) => JsonText.FromBase64(base64.Bytes)
        ?? throw Refused("bodyBase64", "the field \"bodyBase64\" is not Base64",
            "encode the body as standard Base64 (RFC 4648, section 4)");

    private static ProblemException Refused(string field, string what, string advice) =>
        FieldRule.Refused(field, Reason.BadValue, what, advice);
}
