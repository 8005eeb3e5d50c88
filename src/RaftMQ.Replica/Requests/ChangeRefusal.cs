namespace RaftMQ.Replica.Requests;

/// <summary>Why a change of the cluster is not possible. The broker turns the refusal into a message for the user.</summary>
public closed record ChangeRefusal;

/// <summary>Another member has one of the requested addresses.</summary>
public sealed record AddressInUse(NodeId Node, string PeerAddress, string ClientAddress) : ChangeRefusal;

/// <summary>The node is a member already, with other addresses.</summary>
public sealed record MemberHasOtherAddresses(Member Current, Member Requested) : ChangeRefusal;

/// <summary>The cluster has the maximum number of members.</summary>
/// <param name="Others">How many members would stay.</param>
public sealed record TooManyMembers(int Others) : ChangeRefusal;

/// <summary>The node to add is already replacing another node.</summary>
public sealed record AlreadyReplacing(NodeId Node, NodeId Leaves) : ChangeRefusal;

/// <summary>Another node is already replacing the node that leaves.</summary>
public sealed record AlreadyBeingReplaced(NodeId Leaves, NodeId Newcomer) : ChangeRefusal;

/// <summary>The new node is a member already, and does not replace the old one.</summary>
public sealed record MemberDoesNotReplace(NodeId Node, NodeId Leaves, bool IsLearner) : ChangeRefusal;

/// <summary>The node to add as a voter is a standby.</summary>
public sealed record MemberIsStandby(NodeId Node) : ChangeRefusal;

/// <summary>The node to add as a standby is a voter, or is becoming one.</summary>
public sealed record MemberIsNoStandby(NodeId Node) : ChangeRefusal;

public sealed record SelfReplacement(NodeId Node) : ChangeRefusal;

public sealed record LastVoter(NodeId Node) : ChangeRefusal;

/// <summary>The change needs a voter, and the node is not a voter.</summary>
public sealed record NotAVoter(NodeId Node) : ChangeRefusal;

public sealed record NotAMember(NodeId Node) : ChangeRefusal;

/// <summary>The program of the new node does not support the cluster's version.</summary>
public sealed record VersionNotSupported(NodeId Node, ClusterVersions Understands, int Version) : ChangeRefusal;

/// <summary>Fewer than a majority of the voters in the new configuration are reachable.</summary>
public sealed record MajorityUnreachable(int Voters) : ChangeRefusal;

/// <summary>The leader is the only voter, so it cannot transfer leadership.</summary>
public sealed record NoOtherVoter : ChangeRefusal;

/// <summary>The transfer target does not reply, or its log is far behind.</summary>
/// <param name="Node">The target; null if any other voter was allowed.</param>
public sealed record TransferTargetNotReady(NodeId? Node) : ChangeRefusal;

/// <summary>No node took over leadership within an election timeout.</summary>
public sealed record TransferTimedOut : ChangeRefusal;
