namespace RaftMQ.Queues;

/// <summary>What happens when a queue is full. The numbers are part of the log format.</summary>
public enum QueueOverflow : byte
{
    /// <summary>A publish that would exceed a limit is refused.</summary>
    Reject = 0,

    /// <summary>
    /// Publishes are accepted. Then the oldest ready messages of the lowest priority are removed until the queue is within its
    /// limits.
    /// </summary>
    DropOldest = 1,

    /// <summary>
    /// Like <see cref="DropOldest"/>, but the removed messages go to the dead-letter target. If that is not possible, they are
    /// parked.
    /// </summary>
    DeadLetterOldest = 2,

    /// <summary>Like <see cref="Reject"/>, but the refused message goes to the dead-letter target.</summary>
    RejectAndDeadLetter = 3,
}
