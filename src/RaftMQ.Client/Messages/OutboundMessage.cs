namespace RaftMQ.Client;

/// <summary>A message to publish, with its queue or its exchange.</summary>
public sealed class OutboundMessage
{
    private OutboundMessage(ReadOnlyMemory<byte> body, PublishOptions? options)
    {
        Body = body;
        Options = options ?? new();
    }

    /// <summary>The queue or the stream that gets the message; null for a message to an exchange.</summary>
    public string? Queue { get; private init; }

    /// <summary>The exchange that gets the message; null for a message to a queue.</summary>
    public string? Exchange { get; private init; }

    /// <summary>The routing key; null for a message to a queue.</summary>
    public string? RoutingKey { get; private init; }

    /// <summary>The body. The bytes are not copied, so do not change them until the message is published.</summary>
    public ReadOnlyMemory<byte> Body { get; }

    /// <summary>The body as UTF-8 text.</summary>
    public string Text => Encoding.UTF8.GetString(Body.Span);

    /// <summary>The other properties.</summary>
    public PublishOptions Options { get; }

    internal Destination Destination => Exchange is null ? Destination.Queue(Queue!) : Destination.Exchange(Exchange);

    /// <summary>Creates a message for a queue or a stream.</summary>
    public static OutboundMessage ToQueue(string queue, ReadOnlyMemory<byte> body, PublishOptions? options = null) =>
        new(body, options) { Queue = RaftMQClient.Name(queue) };

    /// <summary>Creates a message with a text in UTF-8 for a queue or a stream.</summary>
    public static OutboundMessage ToQueue(string queue, string body, PublishOptions? options = null) =>
        ToQueue(queue, Utf8(body), options);

    /// <summary>Creates a message for an exchange.</summary>
    public static OutboundMessage ToExchange(
        string exchange, string routingKey, ReadOnlyMemory<byte> body, PublishOptions? options = null) => new(body, options)
        {
            Exchange = RaftMQClient.Name(exchange),
            RoutingKey = routingKey ?? throw new ArgumentNullException(nameof(routingKey)),
        };

    /// <summary>Creates a message with a text in UTF-8 for an exchange.</summary>
    public static OutboundMessage ToExchange(string exchange, string routingKey, string body, PublishOptions? options = null) =>
        ToExchange(exchange, routingKey, Utf8(body), options);

    internal JsonObject ToTransactionJson()
    {
        JsonObject properties = Options.ToJson(RoutingKey);
        properties[Exchange is null ? "queue" : "exchange"] = Exchange ?? Queue;
        MessageTracing.AddCurrentTrace(properties);
        return properties;
    }

    private static byte[] Utf8(string body) => Encoding.UTF8.GetBytes(body ?? throw new ArgumentNullException(nameof(body)));
}

/// <summary>The result of a publish.</summary>
/// <param name="Id">The id of the message.</param>
/// <param name="IsDuplicate">Whether an earlier attempt, or a publish with the same deduplication id, has stored it.</param>
/// <param name="Queues">For a single message to an exchange: how many queues and delayed exchanges got the message.</param>
public sealed record PublishedMessage(string Id, bool IsDuplicate = false, long? Queues = null)
{
    internal static PublishedMessage Of(PublishedMessageResponse message) =>
        new(message.Id ?? "", message.Duplicate == true, message.Queues);
}
