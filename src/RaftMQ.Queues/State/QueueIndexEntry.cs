namespace RaftMQ.Queues.State;

/// <summary>
/// When a queue needs attention, as <see cref="QueueTable"/> has it in its indexes.
/// </summary>
/// <param name="DueMs">The log time at which something is due, in milliseconds.</param>
/// <param name="OldIdsMs">The log time at which ids can be forgotten, in milliseconds.</param>
/// <param name="HasWork">Whether serving it would change something.</param>
/// <param name="NeedsHeaders">Whether its dead letters wait for their headers.</param>
internal readonly record struct QueueIndexEntry(long DueMs, long OldIdsMs, bool HasWork, bool NeedsHeaders)
{
    public static readonly QueueIndexEntry Nothing = new(long.MaxValue, long.MaxValue, false, false);
}
