namespace RaftMQ.Client;

/// <summary>The optional properties of a message.</summary>
public sealed record PublishOptions
{
    /// <summary>How long the message waits before a consumer can receive it.</summary>
    public TimeSpan? Delay { get; init; }

    /// <summary>The message expires after this time.</summary>
    public TimeSpan? TimeToLive { get; init; }

    /// <summary>In a quorum queue, or with <c>maxPriority</c>, messages with a higher priority are received first.</summary>
    public byte? Priority { get; init; }

    /// <summary>The group of the message, for a queue with <c>maxPerGroup</c>.</summary>
    public string? Group { get; init; }

    /// <summary>A queue with <c>deduplicationWindowMs</c> stores only one message with this id within its window.</summary>
    public string? DeduplicationId { get; init; }

    /// <summary>The headers. Each value is a string, a bool, an int, a long or a double.</summary>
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

    internal JsonObject ToJson(string? routingKey)
    {
        (string Name, JsonNode? Value)[] fields =
        [
            ("delayMs", Delay?.WholeMs()), ("timeToLiveMs", TimeToLive?.WholeMs()),
            ("priority", Priority), ("group", Group), ("deduplicationId", DeduplicationId), ("contentType", ContentType),
            ("contentEncoding", ContentEncoding), ("messageId", MessageId), ("correlationId", CorrelationId),
            ("replyTo", ReplyTo), ("type", Type),
            ("headers", Headers is null ? null : new JsonObject(Headers.Select(ToJsonHeader))), ("routingKey", routingKey),
        ];
        return new(fields.Where(field => field.Value is not null).Select(field => KeyValuePair.Create(field.Name, field.Value)));
    }

    private static KeyValuePair<string, JsonNode?> ToJsonHeader(KeyValuePair<string, object> header) =>
        new(header.Key, header.Value switch
        {
            string text => JsonValue.Create(text),
            bool flag => JsonValue.Create(flag),
            int number => JsonValue.Create(number),
            long number => JsonValue.Create(number),
            double number when double.IsFinite(number) => JsonValue.Create(number),
            _ => throw new ArgumentException($"The header {header.Key} must be a string, bool, int, long or finite double."),
        });
}

internal static class Durations
{
    /// <summary>Rounds away from zero, so that a short duration does not become 0, which has a meaning of its own.</summary>
    public static long WholeMs(this TimeSpan duration) =>
        Math.Sign(duration.Ticks) * (long)Math.Ceiling(Math.Abs(duration.TotalMilliseconds));
}
