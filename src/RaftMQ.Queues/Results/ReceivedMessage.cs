namespace RaftMQ.Queues.Results;

/// <summary>A message that a receive request returned, with its content.</summary>
public readonly record struct ReceivedMessage(Delivery Delivery, MessageContent Content)
{
    public Receipt Receipt => ReceiptOf(Delivery);

    public static Receipt ReceiptOf(in Delivery delivery) => new(delivery.Position, delivery.Message.DeliveryCount);
}
