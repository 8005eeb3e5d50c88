namespace RaftMQ.Queues.Consumers;

/// <summary>Identifies one delivery of one message of a queue.</summary>
/// <param name="DeliveryCount">The number of this delivery of the message; 1 for the first delivery.</param>
public readonly record struct Receipt(ulong Position, int DeliveryCount);
