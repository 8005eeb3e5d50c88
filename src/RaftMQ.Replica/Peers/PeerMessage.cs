using RaftMQ.Consensus;
using RaftMQ.Consensus.Messages;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Replica.Peers;

/// <summary>
/// A message between two nodes. Sender and receiver name incarnations. The transport adds the sender's cluster.
/// </summary>
public abstract record PeerMessage(ServerId From, ServerId To);

/// <summary>A message between the cores.</summary>
public sealed record RaftPeerMessage(Message Message) : PeerMessage(Message.From, Message.To);

/// <summary>
/// An initialised node sends its cluster's first entry to a member that may be uninitialised (docs/decisions/0016).
/// </summary>
/// <param name="From">Any initialised member.</param>
/// <param name="Entry">Entry 1 of term 1.</param>
public sealed record BootstrapMessage(ServerId From, ServerId To, LogEntry Entry) : PeerMessage(From, To);

/// <summary>
/// A node sends an entry for the log to the leader: a batch of requests, or one that opens its run. There is no reply. The node
/// sends it again until it has applied it.
/// </summary>
/// <param name="To">The leader that it knows.</param>
/// <param name="Entry">The payload of the entry.</param>
public sealed record BatchMessage(ServerId From, ServerId To, ReadOnlyMemory<byte> Entry) : PeerMessage(From, To);

/// <summary>
/// The status that the leader and each other server send each other. It is sent about once a second, and after any change other
/// than of the clock.
/// </summary>
/// <param name="WallMs">The wall clock of the sender, in Unix milliseconds.</param>
public sealed record StatusReport(ServerId From, ServerId To, long WallMs) : PeerMessage(From, To)
{
    /// <summary>
    /// Of a leader: how publishes are refused at the moment. <see cref="RequestOutcome.Replied"/> if they are not.
    /// </summary>
    public RequestOutcome Refusal { get; init; }

    /// <summary>The sender's <see cref="ReplicaOptions.MemoryBudgetBytes"/>; not negative.</summary>
    public long MemoryBudgetBytes { get; init; } = long.MaxValue;

    /// <summary>The limit that makes the leader refuse publishes.</summary>
    public LimitReached Limit { get; init; }

    /// <summary>
    /// Of another server: whether its clients wait for messages. Then the leader tells it at once what is committed.
    /// </summary>
    public bool AwaitsMessages { get; init; }

    /// <summary>
    /// Of a leader: whether all nodes are idle, and it ticks slowly. Of another server: whether it is idle itself.
    /// </summary>
    public bool IsIdle { get; init; }

    /// <summary>
    /// Of another server: its monotonic clock in milliseconds, plus a random number of its process. Of a leader: a time on that
    /// clock after which it has both heard the receiver and led the cluster; 0 if it knows none (docs/decisions/0031).
    /// </summary>
    public ulong Stamp { get; init; }

    /// <summary>
    /// Of a leader: a node whose process seems to have ended. Of another server: the same node, if it seems so there, too.
    /// Otherwise 0.
    /// </summary>
    public uint EndedNode { get; init; }
}
