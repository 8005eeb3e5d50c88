namespace RaftMQ.Queues.Consumers;

/// <summary>The sets of <see cref="QueueConsumers"/> that a consumer is in.</summary>
[Flags]
internal enum ConsumerStates : byte
{
    None = 0,
    Subscribed = 1,
    Free = 2,
    Idle = 4,
    Ended = 8,

    /// <summary>The consumer is subscribed and holds messages.</summary>
    Busy = 16,

    /// <summary>See <see cref="PrefetchPool.Called"/>.</summary>
    Called = 32,
}
