namespace RaftMQ.Queues.Results;

/// <summary>A consumer that ended because its queue was deleted. The consumer's node notifies the client.</summary>
public readonly record struct ConsumerEnd(ulong Consumer, uint Queue);
