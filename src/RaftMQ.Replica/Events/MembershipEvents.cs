namespace RaftMQ.Replica.Events;

/// <summary>A change of the members is committed.</summary>
public sealed record MembersChanged(EventList<Member> Members) : ReplicaEvent;

public sealed record NodeRemoved : ReplicaEvent;

/// <summary>This node joined an existing cluster and is a voter now.</summary>
public sealed record NodePromoted : ReplicaEvent;

/// <summary>This leader proposed a change that an operator requested.</summary>
/// <param name="Position">The position of its log entry.</param>
public sealed record ChangeProposed(ClusterChange Change, LogPosition Position) : ReplicaEvent;

/// <summary>
/// This leader promotes servers to voters, because they have caught up. They are learners, or nodes with a new disk.
/// </summary>
/// <param name="Replaced">Other nodes that the new voters replace.</param>
public sealed record VotersPromoted(EventList<NodeId> Nodes, EventList<NodeId> Replaced) : ReplicaEvent;

/// <summary>So many voters lost their data that the others cannot elect a leader.</summary>
/// <param name="Nodes">The voters without data.</param>
public sealed record MajorityLost(EventList<NodeId> Nodes) : ReplicaEvent;

/// <summary>This leader raises the version of the cluster.</summary>
public sealed record VersionRaiseProposed(int From, int To) : ReplicaEvent;

/// <summary>The cluster is at a version that not every program supports.</summary>
public sealed record VersionChanged(int Version) : ReplicaEvent;

/// <summary>This node dropped an entry whose cluster version this program does not support.</summary>
/// <param name="Reason">A text that names both versions and says what to do.</param>
public sealed record VersionRefused(NodeId From, string Reason) : ReplicaEvent;

/// <summary>This node has learned that it is a standby.</summary>
public sealed record StandbyBegun : ReplicaEvent;

/// <summary>This standby has lost contact with the leader, or has contact again.</summary>
public sealed record StandbyContactChanged(bool HearsLeader) : ReplicaEvent;

/// <summary>The configuration file of this voter lists a standby.</summary>
public sealed record StandbyConfigured(NodeId Node) : ReplicaEvent;
