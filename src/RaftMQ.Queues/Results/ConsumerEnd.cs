namespace RaftMQ.Queues.Results;

/// <summary>A consumer that ended because its queue was deleted. The consumer's node notifies the client.</summary>
/// <param name="Consumer">The id of the consumer.</param>
/// <param name="Queue">The id of the queue.</param>
public readonly record struct ConsumerEnd(ulong Consumer, uint Queue);
