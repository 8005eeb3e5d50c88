namespace RaftMQ.Replica.Events;

/// <summary>A follower does not reply to this leader, although there is a connection.</summary>
/// <param name="SilentMs">How long the follower has not replied.</param>
/// <param name="HasOlderCopy">Whether the reason is that its data folder is an older copy.</param>
/// <param name="HasOtherHistory">Whether the reason is that it has committed entries which this leader lacks.</param>
public sealed record PeerUnreachable(NodeId Node, long SilentMs, bool HasOlderCopy, bool HasOtherHistory = false) : ReplicaEvent;

/// <summary>A follower that was reported as unreachable replies again.</summary>
/// <param name="SilentMs">How long the follower did not reply.</param>
public sealed record PeerReachable(NodeId Node, long SilentMs) : ReplicaEvent;

/// <summary>No leader confirms that it hears this node, so the node disconnects its clients.</summary>
public sealed record NodeCutOff : ReplicaEvent;

/// <summary>This node disconnects its clients, because it is far behind its leader and still receives the missing data.</summary>
public sealed record NodeCatchesUp : ReplicaEvent;

/// <summary>This node disconnects its clients, because it stalls and a majority of the voters does not.</summary>
public sealed record NodeCutOffByStall(Stall Stall) : ReplicaEvent;

/// <summary>A leader confirms again that it hears this node.</summary>
public sealed record NodeHeardAgain : ReplicaEvent;

/// <summary>This node dropped a message that breaks the protocol.</summary>
/// <param name="Dropped">The number of invalid messages that were dropped since the start.</param>
public sealed record InvalidMessageDropped(NodeId From, string Reason, long Dropped) : ReplicaEvent;

/// <summary>This node applied a committed entry that is invalid: a correct leader would never have appended it.</summary>
public sealed record InvalidEntryApplied(LogIndex Entry, string Reason) : ReplicaEvent;

/// <summary>The configuration file and the cluster have different addresses of a node.</summary>
/// <param name="Configured">The member in the configuration file.</param>
/// <param name="Known">The member in the log; null if the node is not a member.</param>
public sealed record ConfiguredAddressDiffers(Member Configured, Member? Known) : ReplicaEvent;

/// <summary>This node has a new address and has found no leader, because the other nodes still use its old address.</summary>
/// <param name="Configured">This node's address in the configuration file.</param>
/// <param name="Known">This node's address in the log.</param>
public sealed record OwnAddressUnknown(string Configured, string Known) : ReplicaEvent;

/// <summary>A member connects to this leader, but this leader cannot connect to the member.</summary>
/// <param name="Configured">The address that the member announces.</param>
/// <param name="Known">The member's address in the log.</param>
public sealed record MemberAddressWrong(NodeId Node, string Configured, string Known) : ReplicaEvent;
