namespace RaftMQ.Queues.Results;

/// <summary>A message that a receive request returned, with its content.</summary>
public readonly record struct ReceivedMessage(Delivery Delivery, MessageContent Content)
{
    public Receipt Receipt => ReceiptOf(Delivery);

    /// <summary>The route that a consumer sees. For a dead letter, it differs from the route of the publish.</summary>
    public (Utf8Text Exchange, Utf8Text RoutingKey) Route =>
        Delivery.Origin is { } origin ? (origin.Exchange, origin.RoutingKey) : (new(Content.Exchange), new(Content.RoutingKey));

    public static Receipt ReceiptOf(in Delivery delivery) => new(delivery.Position, delivery.Message.DeliveryCount);
}
