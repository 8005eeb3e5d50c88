namespace RaftMQ.Queues.Consumers;

/// <summary>A consumer that its client has not ended. The consumer's node notifies the client.</summary>
/// <param name="IsTakenOver">True if another connection has claimed the session; false if the queue was deleted.</param>
public readonly record struct ConsumerEnd(ulong Consumer, uint Queue, bool IsTakenOver = false);
