using System.ComponentModel;

namespace RaftMQ.Contracts;

/// <summary>A message to publish. Set either body or bodyBase64.</summary>
public record MessageRequest
{
    /// <summary>
    /// The payload. A string is stored as its text. An object, a list, a number, true or false is stored as JSON text, by default
    /// with the content type application/json.
    /// </summary>
    public MessageBody? Body { get; init; }

    /// <summary>The payload in Base64, if it is not text.</summary>
    public Utf8String? BodyBase64 { get; init; }

    /// <summary>The media type of the payload.</summary>
    [MaxBytes(FieldBounds.MaxTextBytes)]
    public string? ContentType { get; init; }

    /// <summary>How the payload is encoded, for example gzip. The broker does not decode it.</summary>
    [MaxBytes(FieldBounds.MaxTextBytes)]
    public string? ContentEncoding { get; init; }

    /// <summary>The headers of the message, as an object. CC and BCC are lists of further routing keys.</summary>
    public JsonElement? Headers { get; init; }

    /// <summary>Your own id of the message.</summary>
    [MaxBytes(FieldBounds.MaxTextBytes)]
    public string? MessageId { get; init; }

    /// <summary>Correlates a reply with its request.</summary>
    [MaxBytes(FieldBounds.MaxTextBytes)]
    public string? CorrelationId { get; init; }

    /// <summary>The queue for a reply.</summary>
    [MaxBytes(FieldBounds.MaxTextBytes)]
    public string? ReplyTo { get; init; }

    /// <summary>The kind of message.</summary>
    [MaxBytes(FieldBounds.MaxTextBytes)]
    public string? Type { get; init; }

    /// <summary>When you made the message, in seconds since 1970.</summary>
    [Range(0d, StreamPosition.MaxOffset)]
    public long? Timestamp { get; init; }

    /// <summary>AMQP's delivery mode, for the consumer: 1 for transient, 2 for persistent. Every message is durable.</summary>
    [Range(0, byte.MaxValue)]
    public int? DeliveryMode { get; init; }

    /// <summary>The name of your user. The broker checks it, so a consumer can trust it.</summary>
    [MaxBytes(FieldBounds.MaxTextBytes)]
    public string? UserId { get; init; }

    /// <summary>The name of your application.</summary>
    [MaxBytes(FieldBounds.MaxTextBytes)]
    public string? AppId { get; init; }

    /// <summary>AMQP's cluster id, for the consumer.</summary>
    [MaxBytes(FieldBounds.MaxTextBytes)]
    public string? ClusterId { get; init; }

    /// <summary>The messages of one group are received in order. The group becomes the header x-group-id.</summary>
    [MaxBytes(FieldBounds.MaxTextBytes)]
    public string? Group { get; init; }

    /// <summary>Messages with a higher priority are received first.</summary>
    [Range(0, byte.MaxValue), DefaultValue(0)]
    public int? Priority { get; init; }

    /// <summary>The delay before the message can be received.</summary>
    [Range(0d, FieldBounds.MaxDelayMs), DefaultValue(0L)]
    public long? DelayMs { get; init; }

    /// <summary>The message expires after this time.</summary>
    [Range(0d, FieldBounds.MaxDelayMs)]
    public long? TimeToLiveMs { get; init; }

    /// <summary>
    /// An id for deduplication. While the queue remembers the id, it stores no other message with the same id. It becomes the
    /// header x-deduplication-header.
    /// </summary>
    [MaxBytes(FieldBounds.MaxTextBytes)]
    public string? DeduplicationId { get; init; }

    /// <summary>
    /// The key of the message. The message replaces your waiting messages with the same key. It becomes the header x-replace-key.
    /// </summary>
    [MaxBytes(FieldBounds.MaxTextBytes)]
    public string? ReplaceKey { get; init; }

    /// <summary>
    /// Removes your waiting messages with this key, and stores nothing. Omit the body, and all fields that do not affect routing.
    /// </summary>
    [MaxBytes(FieldBounds.MaxTextBytes)]
    public string? CancelKey { get; init; }
}

/// <summary>A message to publish to an exchange. Set either body or bodyBase64.</summary>
public record ExchangeMessageRequest : MessageRequest
{
    /// <summary>The routing key, which decides which queues get the message.</summary>
    [MaxBytes(FieldBounds.MaxTextBytes), DefaultValue(""), JsonPropertyOrder(1)]
    public string? RoutingKey { get; init; }

    /// <summary>Whether the message is refused if no queue gets it.</summary>
    [DefaultValue(true), JsonPropertyOrder(1)]
    public bool? MustRoute { get; init; }
}

/// <summary>One message for a queue, with body or bodyBase64. To publish several, set only the field messages.</summary>
[Example("""{"body": "…"}""")]
public sealed record QueuePublishRequest : MessageRequest
{
    /// <summary>Several messages, instead of all other fields.</summary>
    [ListLength(1, FieldBounds.MaxListLength), JsonPropertyOrder(2)]
    public IReadOnlyList<MessageRequest>? Messages { get; init; }
}

/// <summary>One message for an exchange, with body or bodyBase64. To publish several, set only the field messages.</summary>
[Example("""{"body": "…"}""")]
public sealed record ExchangePublishRequest : ExchangeMessageRequest
{
    /// <summary>Several messages, instead of all other fields.</summary>
    [ListLength(1, FieldBounds.MaxListLength), JsonPropertyOrder(2)]
    public IReadOnlyList<ExchangeMessageRequest>? Messages { get; init; }
}

/// <summary>The result of each published message, in the order of the request.</summary>
public sealed record PublishResponse(IReadOnlyList<PublishedMessageResponse> Messages);

/// <summary>The id of a published message, the result of a cancellation, or the reason for a refusal.</summary>
/// <param name="Id">The id of the message.</param>
/// <param name="Duplicate">Whether the message was published before.</param>
/// <param name="Queues">How many queues and delayed exchanges got the message, if it went to an exchange.</param>
/// <param name="Cancelled">How many messages a cancelKey has removed. A repeated transaction does not have this field.</param>
public sealed record PublishedMessageResponse(
    string? Id = null, bool? Duplicate = null, long? Queues = null, ProblemResponse? Error = null, long? Cancelled = null);
