using RaftMQ.Queues.Operations;

namespace RaftMQ.Queues;

/// <summary>
/// What a <see cref="Settle"/> does with its messages. The numbers are part of the log format.
/// </summary>
public enum SettleOutcome : byte
{
    /// <summary>The message is done, and removed.</summary>
    Accept = 1,

    /// <summary>The hold gets a new deadline. A hold without a deadline keeps none.</summary>
    Extend = 2,

    /// <summary>The message returns to its place. It has not failed, unless its queue counts all returns.</summary>
    Release = 3,

    /// <summary>
    /// The message returns to its place. It never left the node, so it does not count as
    /// redelivered.
    /// </summary>
    Unseen = 4,

    /// <summary>
    /// The message returns after a delay, and a failure is counted. If there are too many, it is
    /// parked.
    /// </summary>
    Fail = 5,

    /// <summary>The message is parked.</summary>
    Reject = 6,

    /// <summary>
    /// The message is removed, although nobody has accepted it: an AMQP reject without requeue.
    /// </summary>
    Discard = 7,

    /// <summary>
    /// An AMQP reject with requeue. It is a <see cref="Fail"/>, but without a delay if the queue counts only
    /// <see cref="FailureCounting.Failures"/>.
    /// </summary>
    Requeue = 8,

    /// <summary>
    /// The consumer that holds the message ends, as by a <see cref="Cancel"/> that returns its messages. So one request ends
    /// all consumers of a closed AMQP channel, and their messages return in order. Without a consumer it is a
    /// <see cref="Release"/>.
    /// </summary>
    Close = 9,
}
