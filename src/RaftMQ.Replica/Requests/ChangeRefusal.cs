namespace RaftMQ.Replica.Requests;

/// <summary>Why a change of the cluster is not possible. The broker turns the refusal into a message for the user.</summary>
public abstract record ChangeRefusal
{
    private protected ChangeRefusal()
    {
    }
}

/// <summary>Another member has one of the requested addresses.</summary>
/// <param name="Node">The member that has the address.</param>
/// <param name="PeerAddress">Its address for the other nodes.</param>
/// <param name="ClientAddress">Its address for clients.</param>
public sealed record AddressInUse(NodeId Node, string PeerAddress, string ClientAddress) : ChangeRefusal;

/// <summary>The node is a member already, with other addresses.</summary>
/// <param name="Current">The member in the configuration.</param>
/// <param name="Requested">The member in the request.</param>
public sealed record MemberHasOtherAddresses(Member Current, Member Requested) : ChangeRefusal;

/// <summary>The cluster has the maximum number of members.</summary>
/// <param name="Others">How many members would stay.</param>
public sealed record TooManyMembers(int Others) : ChangeRefusal;

/// <summary>The node to add is already replacing another node.</summary>
/// <param name="Node">The node to add.</param>
/// <param name="Leaves">The node that it replaces.</param>
public sealed record AlreadyReplacing(NodeId Node, NodeId Leaves) : ChangeRefusal;

/// <summary>Another node is already replacing the node that leaves.</summary>
/// <param name="Leaves">The node that leaves.</param>
/// <param name="Newcomer">The node that replaces it.</param>
public sealed record AlreadyBeingReplaced(NodeId Leaves, NodeId Newcomer) : ChangeRefusal;

/// <summary>The new node is a member already, and does not replace the old one.</summary>
/// <param name="Node">The new node.</param>
/// <param name="Leaves">The old node.</param>
/// <param name="IsLearner">Whether the new node is a learner.</param>
public sealed record MemberDoesNotReplace(NodeId Node, NodeId Leaves, bool IsLearner) : ChangeRefusal;

/// <summary>A node cannot replace itself.</summary>
public sealed record SelfReplacement(NodeId Node) : ChangeRefusal;

/// <summary>The last voter cannot be removed.</summary>
/// <param name="Node">The voter.</param>
public sealed record LastVoter(NodeId Node) : ChangeRefusal;

/// <summary>The change needs a voter, and the node is not a voter.</summary>
public sealed record NotAVoter(NodeId Node) : ChangeRefusal;

/// <summary>The change needs a member, and the node is not a member.</summary>
public sealed record NotAMember(NodeId Node) : ChangeRefusal;

/// <summary>The program of the new node does not support the cluster's version.</summary>
/// <param name="Node">The new node.</param>
/// <param name="Understands">The versions that its program supports.</param>
/// <param name="Version">The version of the cluster.</param>
public sealed record VersionNotSupported(NodeId Node, ClusterVersions Understands, int Version) : ChangeRefusal;

/// <summary>Fewer than a majority of the voters in the new configuration are reachable.</summary>
/// <param name="Voters">The number of voters in the new configuration.</param>
public sealed record MajorityUnreachable(int Voters) : ChangeRefusal;

/// <summary>The leader is the only voter, so it cannot transfer leadership.</summary>
public sealed record NoOtherVoter : ChangeRefusal;

/// <summary>The transfer target does not reply, or its log is far behind.</summary>
/// <param name="Node">The target; null if any other voter was allowed.</param>
public sealed record TransferTargetNotReady(NodeId? Node) : ChangeRefusal;

/// <summary>No node took over leadership within an election timeout.</summary>
public sealed record TransferTimedOut : ChangeRefusal;
