namespace RaftMQ.Replica.Requests;

/// <summary>How a request ended, and whether it may be retried. The numeric values are part of the peer protocol.</summary>
public enum RequestOutcome : byte
{
    /// <summary>The request was applied, or the read was served.</summary>
    Replied = 0,

    /// <summary>Not executed: there was no leader in time. The client may repeat it.</summary>
    NoLeader = 1,

    /// <summary>Not executed: this node does not lead, and is configured not to forward.</summary>
    NotLeader = 2,

    /// <summary>
    /// Not executed: this node lacks entries, because it receives a snapshot or its disk has stalled. The client may ask another
    /// node.
    /// </summary>
    NotReady = 3,

    /// <summary>Not executed: a limit was reached. The client may repeat it later.</summary>
    Overloaded = 4,

    /// <summary>Not executed: too many nodes have only the reserve of their disk left.</summary>
    DiskFull = 5,

    /// <summary>Not executed: the node is stopping. The client may ask another node.</summary>
    Stopping = 6,

    /// <summary>
    /// The request was sent to the leader, but this node did not apply it before the deadline. It may still be executed.
    /// </summary>
    OutcomeUnknown = 7,

    /// <summary>Not executed: the client has disconnected.</summary>
    Cancelled = 8,

    /// <summary>Not executed: reading the state threw an exception, which is an internal error. A retry does not help.</summary>
    ReadFailed = 9,

    /// <summary>
    /// Not executed: wills have used up their headroom above a limit, which <see cref="OperationResult.Reply"/> names. This node
    /// has judged that by its own state, which may be behind the leader's. The client may repeat the request later.
    /// </summary>
    NoHeadroom = 10,
}
