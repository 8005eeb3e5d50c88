namespace RaftMQ.Queues;

/// <summary>Identifies one delivery of one message of a queue.</summary>
/// <param name="Position">The position of the message.</param>
/// <param name="DeliveryCount">Which delivery of the message, from 1.</param>
public readonly record struct Receipt(ulong Position, int DeliveryCount);
