namespace RaftMQ.Queues.State;

/// <summary>What the indexes of <see cref="QueueTable"/> store for a queue: when the queue needs attention.</summary>
/// <param name="DueMs">The log time at which something is due, in milliseconds.</param>
/// <param name="OldIdsMs">The log time at which deduplication ids can be evicted, in milliseconds.</param>
/// <param name="HasWork">Whether serving the queue would change something.</param>
/// <param name="NeedsHeaders">Whether dead letters wait for their headers.</param>
internal readonly record struct QueueIndexEntry(long DueMs, long OldIdsMs, bool HasWork, bool NeedsHeaders)
{
    public static readonly QueueIndexEntry Nothing = new(long.MaxValue, long.MaxValue, false, false);
}
