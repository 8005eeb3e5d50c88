namespace RaftMQ.Queues.Results;

/// <summary>A message that a receive request returned, with its content.</summary>
public readonly record struct ReceivedMessage(Delivery Delivery, MessageContent Content)
{
    /// <summary>The receipt, which settles the message.</summary>
    public Receipt Receipt => ReceiptOf(Delivery);

    /// <summary>The receipt that settles a delivery.</summary>
    public static Receipt ReceiptOf(in Delivery delivery) => new(delivery.Position, delivery.Message.DeliveryCount);
}
