namespace RaftMQ.Queues.Consumers;

/// <summary>
/// A delivery of a message. Every node computes the delivery; only the holder's node sends the message to the client.
/// </summary>
/// <param name="Holder">The consumer or receive request that has the message; see <see cref="Messages.Holder"/>.</param>
/// <param name="Message">The message after the delivery. <see cref="Message.DeliveryCount"/> is part of the receipt.</param>
public readonly record struct Delivery(ulong Holder, uint Queue, ulong Position, Message Message)
{
    /// <summary>
    /// The exchange, routing key and dead-letter history of the message; null if the message was published directly to the queue
    /// by name, and has no notes.
    /// </summary>
    public Origin? Origin { get; init; }

    public QueueType QueueType { get; init; }

    /// <summary>The flag that clients see: whether a consumer may have seen the message before.</summary>
    public bool IsRedelivered { get; init; }

    /// <inheritdoc cref="QueueSettings.HidesFailures"/>
    public bool HidesFailures { get; init; }

    /// <summary>A hash of the message's group in its queue; 0 for none.</summary>
    public uint Group { get; init; }

    /// <summary>Whether the message was read from a stream. Such a delivery has no holder, and is not replicated.</summary>
    public bool IsOfStream => QueueType == QueueType.Stream;

    /// <summary>The offset of the message in its stream; null for other queues.</summary>
    public long? StreamOffset => IsOfStream ? StreamView.OffsetOf(Position) : null;

    /// <summary>A delivery that loads only the exchange, the routing key and the properties.</summary>
    public Delivery WithoutBody() => this with { Message = Message.WithoutBody() };
}

/// <summary>
/// Which messages a single node may deliver to a consumer before their sync (src/RaftMQ.Replica/README.md#early-delivery).
/// </summary>
public enum EarlyDeliveries
{
    None,

    /// <summary>
    /// Only transient messages without a key. For MQTT: a message with QoS 0 has no packet id, which a crash could give to
    /// another message.
    /// </summary>
    Transient,

    All,
}
