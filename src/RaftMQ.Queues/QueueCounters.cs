namespace RaftMQ.Queues;

/// <summary>
/// Counts the messages that have entered a queue, and those that have left it for each reason. At any time, Published = Accepted
/// + Removed + Expired + Purged + Dropped + Moved + the messages that are still in the queue.
/// </summary>
/// <param name="Removed">Messages that were discarded, or removed at their deadline.</param>
/// <param name="Expired">Messages whose time to live ended.</param>
/// <param name="Dropped">Messages that were removed because the queue was full.</param>
/// <param name="Moved">Messages that moved to other queues, as dead letters or by a redrive to their source.</param>
public readonly record struct QueueCounters(
    long Published,
    long Accepted,
    long Removed,
    long Expired,
    long Purged,
    long Dropped,
    long Moved)
{
    internal QueueCounters Plus(in QueueCounters other) =>
        new(
            Published + other.Published,
            Accepted + other.Accepted,
            Removed + other.Removed,
            Expired + other.Expired,
            Purged + other.Purged,
            Dropped + other.Dropped,
            Moved + other.Moved);
}
