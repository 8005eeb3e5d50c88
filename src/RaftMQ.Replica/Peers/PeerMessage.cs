namespace RaftMQ.Replica.Peers;

/// <summary>
/// A message between two nodes. The ids of sender and receiver include their incarnations. The transport adds the sender's
/// cluster.
/// </summary>
public closed record PeerMessage(ServerId From, ServerId To);

/// <summary>A message between the Raft cores of two nodes.</summary>
public sealed record RaftPeerMessage(RaftMessage Message) : PeerMessage(Message.From, Message.To);

/// <summary>
/// Carries the first entry of a cluster from an initialised node to a member that may be uninitialised
/// (src/RaftMQ.Replica/README.md#formation).
/// </summary>
/// <param name="From">Any initialised member.</param>
/// <param name="Entry">Entry 1 of term 1.</param>
public sealed record BootstrapMessage(ServerId From, ServerId To, LogEntry Entry) : PeerMessage(From, To);

/// <summary>
/// Carries an entry for the log from a node to the leader: a batch of requests, or a request that opens the node's run. There is
/// no reply. The node retransmits the entry until the node has applied it.
/// </summary>
/// <param name="To">The leader, as far as the sender knows.</param>
/// <param name="Entry">The payload of the entry.</param>
public sealed record BatchMessage(ServerId From, ServerId To, ReadOnlyMemory<byte> Entry) : PeerMessage(From, To);

/// <summary>
/// Tells a node of messages that the sender has dropped without a log entry, so that all nodes count them. There is no reply, and
/// no second attempt.
/// </summary>
/// <param name="Count">The unroutable messages since the sender's last report.</param>
public sealed record UnroutableReport(ServerId From, ServerId To, uint VirtualHost, uint Count) : PeerMessage(From, To);

/// <summary>
/// The status that the leader sends to each follower, and each follower sends to the leader. It is sent about once a second, and
/// when anything other than the clock changes.
/// </summary>
/// <param name="WallMs">The wall clock of the sender, in Unix milliseconds.</param>
public sealed record StatusReport(ServerId From, ServerId To, long WallMs) : PeerMessage(From, To)
{
    /// <summary>The log time of the sender; null if the sender has not learned it since its start.</summary>
    public long? LogTimeMs { get; init; }

    /// <summary>
    /// From a leader: the outcome with which publishes are refused now. <see cref="RequestOutcome.Replied"/> if publishes are
    /// accepted.
    /// </summary>
    public RequestOutcome Refusal { get; init; }

    /// <summary>The sender's <see cref="ReplicaOptions.MemoryBudgetBytes"/>; not negative.</summary>
    public long MemoryBudgetBytes { get; init; } = long.MaxValue;

    /// <summary>
    /// From a leader: the limit that makes it refuse publishes. From a follower: <see cref="NodeLimit.Heap"/>,
    /// <see cref="NodeLimit.TrashRoom"/>, or none.
    /// </summary>
    public LimitReached Limit { get; init; }

    /// <summary>
    /// From a follower: whether its clients wait for messages. If true, the leader sends each new commit index to the follower at
    /// once.
    /// </summary>
    public bool AwaitsMessages { get; init; }

    /// <summary>
    /// From a leader: whether all nodes are idle, in which case the leader ticks slowly. From a follower: whether the follower is
    /// idle.
    /// </summary>
    public bool IsIdle { get; init; }

    /// <summary>
    /// From a follower: its monotonic clock in milliseconds, plus a random number that is fixed for its process. From a leader: a
    /// confirmed time on the follower's clock. The leader confirms that it heard the follower, and was still the leader, at this
    /// time or later. 0 if the leader cannot confirm any time (src/RaftMQ.Replica/README.md#serving-permit).
    /// </summary>
    public ulong Stamp { get; init; }

    /// <summary>From a leader: a node whose process seems to have ended; 0 for none.</summary>
    public uint EndedNode { get; init; }

    /// <summary>From a follower: the process of the leader's <see cref="EndedNode"/> that the follower has seen end.</summary>
    public ulong? EndedProcess { get; init; }

    /// <summary>From a follower: whether it has a <see cref="Stall"/>.</summary>
    public bool IsStalled { get; init; }
}
