namespace RaftMQ.Queues.Consumers;

/// <summary>A message that a receive request returned, with its content.</summary>
public readonly record struct ReceivedMessage(Delivery Delivery, MessageContent Content)
{
    /// <summary>
    /// Only if the request has skipped <see cref="Content"/>: the encoded payload, or empty if it must be read from disk. A
    /// reference to it keeps the whole log entry in memory.
    /// </summary>
    public ReadOnlyMemory<byte> Payload { get; init; }

    public Receipt Receipt => ReceiptOf(Delivery);

    /// <summary>What consumers have noted when they returned or rejected the message, the oldest note first.</summary>
    public FieldTable Notes => MessageNotes.Visible(Delivery.Origin?.Notes ?? default);

    /// <summary>The route that a consumer sees. For a dead letter, it differs from the route of the publish.</summary>
    public (Utf8Text Exchange, Utf8Text RoutingKey) Route => Delivery.Origin is { HasRoute: true } origin
        ? (origin.Exchange, origin.RoutingKey)
        : (new(Content.Exchange), new(Content.RoutingKey));

    public static Receipt ReceiptOf(in Delivery delivery) => new(delivery.Position, delivery.Message.DeliveryCount);
}
