namespace RaftMQ.Replica.Events;

public sealed record LeaderChanged(NodeId Leader, Term Term) : ReplicaEvent;

public sealed record LeadershipGained(Term Term) : ReplicaEvent;

public sealed record LeadershipLost(Term Term) : ReplicaEvent;

/// <summary>This leader is stopping, and transfers leadership first.</summary>
public sealed record LeaderStopping : ReplicaEvent;

/// <summary>This leader transfers leadership, because it stalls while another node does not.</summary>
public sealed record LeaderStalled(Stall Stall) : ReplicaEvent;

/// <summary>This leader transfers leadership, because its disk is full.</summary>
public sealed record LeaderFull(NodeId Target) : ReplicaEvent;

/// <summary>The wall clocks of a majority have changed, and dates follow them now.</summary>
/// <param name="ByMs">Negative if the clocks were set back.</param>
public sealed record ClocksChanged(long ByMs) : ReplicaEvent;
