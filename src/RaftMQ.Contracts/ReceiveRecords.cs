namespace RaftMQ.Contracts;

/// <summary>How many messages to receive, and for how long.</summary>
/// <param name="MaxMessages">The maximum number of messages to receive.</param>
/// <param name="VisibilityTimeoutMs">How long the messages are hidden from other clients.</param>
/// <param name="WaitMs">How long to wait if there is no message.</param>
/// <param name="AutoAccept">Whether the messages are removed at once.</param>
[Example("""{"maxMessages": 10, "visibilityTimeoutMs": 30000, "waitMs": 20000}""")]
public sealed record ReceiveMessagesRequest(
    [property: Range(1, 100)] int MaxMessages = 1,
    [property: Range(1d, FieldBounds.MaxDelayMs)] long VisibilityTimeoutMs = ReceiveMessagesRequest.DefaultVisibilityTimeoutMs,
    [property: Range(0, 60_000)] int WaitMs = 0,
    bool AutoAccept = false)
{
    /// <summary>The default visibility timeout, both for a receive request and for the outcome "extend".</summary>
    public const long DefaultVisibilityTimeoutMs = 30_000;
}

/// <summary>The received messages; none if the queue is empty.</summary>
public sealed record ReceiveResponse(IReadOnlyList<ReceivedMessageResponse> Messages);

/// <summary>
/// The peeked messages, which stay in their queue. Together they have at most 1 MiB, unless a single message is larger.
/// </summary>
public sealed record PeekResponse(IReadOnlyList<PeekedMessageResponse> Messages)
{
    /// <summary>With the parameter "search": how many messages were examined.</summary>
    public int? Searched { get; init; }

    /// <summary>How many messages this page skips because of the user's topic permission. Missing if none.</summary>
    public int? Hidden { get; init; }

    /// <summary>The value of the parameter "after" for the next page. Missing on the last page, and for "blocking".</summary>
    public string? Next { get; init; }
}

/// <summary>The fields that received and peeked messages have in common.</summary>
public abstract record MessageResponse
{
    /// <summary>The id that the cluster returned to the publisher.</summary>
    public required string Id { get; init; }

    /// <summary>When the message was published or its delay ended, in milliseconds since 1970.</summary>
    public required long PublishedMs { get; init; }

    /// <summary>How often the message has failed.</summary>
    public required int Failures { get; init; }

    /// <summary>Whether the message may have been delivered before.</summary>
    public required bool Redelivered { get; init; }

    /// <summary>The exchange that the message came through.</summary>
    public string? Exchange { get; init; }

    /// <summary>The routing key at that exchange.</summary>
    public string? RoutingKey { get; init; }

    /// <summary>The media type of the payload.</summary>
    public string? ContentType { get; init; }

    /// <summary>The headers of the message, as an object.</summary>
    public JsonElement? Headers { get; init; }

    /// <summary>The publisher's own id of the message.</summary>
    public string? MessageId { get; init; }

    /// <summary>Correlates a reply with its request.</summary>
    public string? CorrelationId { get; init; }

    /// <summary>The queue for a reply.</summary>
    public string? ReplyTo { get; init; }

    /// <summary>The kind of message.</summary>
    public string? Type { get; init; }

    /// <summary>How the payload is encoded, for example gzip.</summary>
    public string? ContentEncoding { get; init; }

    /// <summary>The priority that the publisher has set.</summary>
    public int? Priority { get; init; }

    /// <summary>The time to live that the publisher has set. A dead letter has none.</summary>
    public long? TimeToLiveMs { get; init; }

    /// <summary>When the publisher made the message, in seconds since 1970.</summary>
    public long? Timestamp { get; init; }

    /// <summary>AMQP's delivery mode: 1 for transient, 2 for persistent.</summary>
    public int? DeliveryMode { get; init; }

    /// <summary>The user that has published the message, if the publisher has named it. The broker has checked it.</summary>
    public string? UserId { get; init; }

    /// <summary>The name of the publishing application.</summary>
    public string? AppId { get; init; }

    /// <summary>AMQP's cluster id.</summary>
    public string? ClusterId { get; init; }

    /// <summary>The queues that dead-lettered the message, the latest first.</summary>
    public IReadOnlyList<DeathResponse>? Deaths { get; init; }

    /// <summary>What consumers have noted when they returned or rejected the message. The headers repeat the notes.</summary>
    public JsonElement? Notes { get; init; }

    /// <summary>The payload, if it is text. A payload in JSON is a string, too.</summary>
    public string? Body { get; init; }

    /// <summary>The payload in Base64, if it is not text.</summary>
    public string? BodyBase64 { get; init; }
}

/// <summary>A message that the client holds until it settles the message or the visibility timeout ends.</summary>
public sealed record ReceivedMessageResponse : MessageResponse
{
    /// <summary>Identifies this delivery for settling. Valid on any node.</summary>
    public required string Receipt { get; init; }
}

/// <summary>A message that stays in its queue.</summary>
public sealed record PeekedMessageResponse : MessageResponse
{
    /// <summary>The state of the message in its queue.</summary>
    [AllowedValues("ready", "unacked", "delayed", "blocked", "parked")]
    public required string State { get; init; }

    /// <summary>Names the message in this queue, for a request that deletes, moves or redrives it.</summary>
    public string? Handle { get; init; }

    /// <summary>How often this queue has delivered the message. Always 0 in a stream.</summary>
    public int Deliveries { get; init; }

    /// <summary>The group of the message, in a queue with groups.</summary>
    public string? Group { get; init; }

    /// <summary>
    /// A sentence for people: why the message is parked, why it is overdue in an exchange, or, with state=blocking, why it blocks
    /// its group.
    /// </summary>
    public string? Why { get; init; }

    /// <summary>The offset of the message, in a stream.</summary>
    public long? Offset { get; init; }

    /// <summary>When the delay or the visibility timeout ends, in milliseconds since 1970.</summary>
    public long? UntilMs { get; init; }

    /// <summary>When the time to live ends, in milliseconds since 1970. Missing without one, and for a parked message.</summary>
    public long? ExpiresMs { get; init; }

    /// <summary>The length of the whole payload, if the payload in the response is truncated.</summary>
    public int? BodyBytes { get; init; }
}

/// <summary>How often a queue has dead-lettered a message for one reason.</summary>
/// <param name="FirstMs">When the queue first dead-lettered the message for this reason, in milliseconds since 1970.</param>
public sealed record DeathResponse(
    string Queue, [property: AllowedValues("expired", "rejected", "failures", "queue-full")] string Reason, long Count,
    long FirstMs)
{
    /// <summary>The exchange that the message had come through at that time. The default exchange is named amq.default.</summary>
    public string? Exchange { get; init; }

    /// <summary>The routing key that the message had at that time.</summary>
    public string? RoutingKey { get; init; }
}

/// <summary>Where a message goes.</summary>
[Example("""{"queue": "later"}""")]
public sealed record MoveMessageRequest
{
    /// <summary>The name of a queue in the same virtual host.</summary>
    [MaxBytes(FieldBounds.MaxTextBytes)]
    public required string Queue { get; init; }
}
