namespace RaftMQ.Client;

/// <summary>The optional properties of a message.</summary>
public sealed record PublishOptions
{
    /// <summary>How long the message waits before a consumer can receive it.</summary>
    public TimeSpan? Delay { get; init; }

    /// <summary>The message expires after this time.</summary>
    public TimeSpan? TimeToLive { get; init; }

    /// <summary>Higher priorities come first. A classic queue that was declared over AMQP needs a maximum priority.</summary>
    public byte? Priority { get; init; }

    /// <summary>The messages of one group are received in order; see <see cref="QueueOptions.MaxPerGroup"/>.</summary>
    public string? Group { get; init; }

    /// <summary>A queue stores only one message with this id within its <see cref="QueueOptions.DeduplicationWindow"/>.</summary>
    public string? DeduplicationId { get; init; }

    /// <summary>
    /// The message replaces your waiting messages with this key. <see cref="IRaftMQClient.CancelAsync"/> removes it by this key.
    /// </summary>
    public string? ReplaceKey { get; init; }

    /// <summary>The headers. Each value is a string, a bool, an int, a long, a double or a <see cref="JsonElement"/>.</summary>
    public IReadOnlyDictionary<string, object>? Headers { get; init; }

    /// <summary>The media type of the body.</summary>
    public string? ContentType { get; init; }

    /// <summary>How the body is encoded, for example gzip. The client does not encode it.</summary>
    public string? ContentEncoding { get; init; }

    /// <summary>Your own id of the message.</summary>
    public string? MessageId { get; init; }

    /// <summary>Correlates a reply with its request.</summary>
    public string? CorrelationId { get; init; }

    /// <summary>The queue for a reply.</summary>
    public string? ReplyTo { get; init; }

    /// <summary>The kind of message.</summary>
    public string? Type { get; init; }

    /// <summary>When you made the message. The message keeps whole seconds.</summary>
    public DateTimeOffset? Timestamp { get; init; }

    /// <summary>The name of your application.</summary>
    public string? AppId { get; init; }

    /// <summary>1 or 2, as in AMQP. For MQTT, 2 is QoS 1; without it an offline device does not get the message.</summary>
    public byte? DeliveryMode { get; init; }

    /// <summary>For an exchange: whether a message that no queue gets is refused with <c>no-route</c>. True by default.</summary>
    public bool MustRoute { get; init; } = true;

    /// <param name="routingKey">Null for a message to a queue.</param>
    internal JsonObject ToJson(string? routingKey) => WireValues.ObjectOf(
        ("delayMs", Delay?.WholeMs()), ("timeToLiveMs", TimeToLive?.WholeMs()), ("replaceKey", ReplaceKey),
        ("priority", Priority), ("group", Group), ("deduplicationId", DeduplicationId), ("contentType", ContentType),
        ("contentEncoding", ContentEncoding), ("messageId", MessageId), ("correlationId", CorrelationId),
        ("replyTo", ReplyTo), ("type", Type), ("timestamp", Timestamp?.ToUnixTimeSeconds()), ("appId", AppId),
        ("deliveryMode", DeliveryMode),
        ("headers", Headers is null ? null : WireValues.JsonOf(Headers)), ("routingKey", routingKey),
        ("mustRoute", routingKey is null || MustRoute ? null : false));
}
