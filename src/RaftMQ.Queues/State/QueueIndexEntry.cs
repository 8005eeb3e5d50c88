namespace RaftMQ.Queues.State;

/// <summary>
/// The values that the indexes of <see cref="QueueTable"/> store for a queue. The values say when the engine must next process
/// the queue.
/// </summary>
/// <param name="DueMs">The log time of the queue's earliest deadline, in milliseconds.</param>
/// <param name="OldIdsMs">The log time at which deduplication ids can be evicted, in milliseconds.</param>
/// <param name="HasWork">Whether serving the queue would change something.</param>
/// <param name="NeedsHeaders">Whether dead letters wait for their headers.</param>
/// <param name="SessionEndsMs">The log time at which an offline MQTT session expires, in milliseconds.</param>
internal readonly record struct QueueIndexEntry(long DueMs, long OldIdsMs, bool HasWork, bool NeedsHeaders, long SessionEndsMs)
{
    public static readonly QueueIndexEntry Nothing = new(long.MaxValue, long.MaxValue, false, false, long.MaxValue);

    /// <inheritdoc cref="Queue.AwaitsFirstMessage"/>
    public bool AwaitsFirstMessage { get; init; }

    /// <inheritdoc cref="QueueMessages.NeedsPacking"/>
    public bool NeedsPacking { get; init; }
}
