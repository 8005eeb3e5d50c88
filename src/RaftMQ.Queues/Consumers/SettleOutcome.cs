namespace RaftMQ.Queues.Consumers;

/// <summary>What a <see cref="Settle"/> does with its messages. The numbers are part of the log format.</summary>
public enum SettleOutcome : byte
{
    /// <summary>The message was processed, and is removed.</summary>
    Accept = 1,

    /// <summary>
    /// The lease of the message gets a new deadline. If the message is held without a deadline, nothing changes.
    /// </summary>
    Extend = 2,

    /// <summary>The message returns to its position. No failure is counted, and there is no retry delay.</summary>
    Release = 3,

    /// <summary>
    /// The message returns to its position. The node never sent the message to the client, so the message does not count as
    /// redelivered.
    /// </summary>
    Unseen = 4,

    /// <summary>
    /// The message returns after a delay, and a failure is counted. After too many failures, the message is parked. This is also
    /// <c>basic.reject</c> with requeue.
    /// </summary>
    Fail = 5,

    /// <summary>The message is dead-lettered, or else parked.</summary>
    Reject = 6,

    /// <summary>AMQP's reject or nack without requeue. Like <see cref="Reject"/>, but may drop the message.</summary>
    Discard = 7,

    /// <summary><c>basic.nack</c> with requeue. Like <see cref="Fail"/>, unless the settings treat the two differently.</summary>
    Nack = 8,

    /// <summary>
    /// Ends the consumer that holds the message, like a <see cref="Cancel"/> that returns the messages. With this outcome, one
    /// settle request can end all consumers of a closed AMQP channel, so that their messages return in order. If no consumer
    /// holds the message, only this message returns.
    /// </summary>
    Close = 9,

    /// <summary>
    /// The node has not sent the message to its MQTT client, and never will. The message is dropped, and is not dead-lettered.
    /// Needs <see cref="ClusterFeatures.ChoosesRecipients"/>.
    /// </summary>
    Skip = 10,

    /// <summary>
    /// A member of a shared subscription may not read the message. The message moves into the session of a member who may;
    /// without one, it is skipped. The search takes long, so a request has only one such receipt. Needs
    /// <see cref="ClusterFeatures.ChoosesRecipients"/>.
    /// </summary>
    PassOn = 11,

    /// <summary>
    /// The consumer has settled the message in a transaction that is still open. It keeps the message, and also gets the next
    /// message of the group, if it has credit. Needs <see cref="ClusterFeatures.ContinuesGroups"/>.
    /// </summary>
    Continue = 12,

    /// <summary>
    /// The transaction is rolled back. The last message that the consumer has got by <see cref="Continue"/> returns, if it
    /// directly follows this one. Needs <see cref="ClusterFeatures.ContinuesGroups"/>.
    /// </summary>
    Recall = 13,
}
