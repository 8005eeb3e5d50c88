using RaftMQ.Consensus;

namespace RaftMQ.Replica.Requests;

/// <summary>A change of the members that an operator requests.</summary>
public abstract record MembershipChange : ClusterChange
{
    private protected MembershipChange()
    {
    }

    /// <summary>Returns the first configuration on the way to the requested one.</summary>
    /// <param name="now">The current configuration, committed and not joint.</param>
    /// <returns>The configuration to propose. Null without a reason if nothing has to change; null
    /// with a reason if the change is refused.</returns>
    internal abstract (Membership? Target, string? Reason) FirstStep(Membership now);

    private protected static (Membership?, string?) Refuse(string reason) => (null, reason);

    /// <summary>Two nodes must not have the same address.</summary>
    private protected static string? ValidateUniqueAddresses(
        Membership now, NodeId node, string peerAddress, string clientAddress)
    {
        string[] own = [peerAddress, clientAddress];
        Member? other = now.Members.FirstOrDefault(member => member.Node != node
            && (own.Contains(member.PeerAddress, StringComparer.OrdinalIgnoreCase)
                || own.Contains(member.ClientAddress, StringComparer.OrdinalIgnoreCase)));
        return other is null
            ? null
            : $"node {other.Node} is a member at {other.PeerAddress} for peers and {other.ClientAddress} for clients; "
                + "choose other addresses";
    }

    /// <summary>A node that is a member already must not be added with other addresses.</summary>
    private protected static string? ValidateSameAddresses(Member member, Member newcomer)
    {
        bool isSame = (member.PeerAddress, member.ClientAddress) == (newcomer.PeerAddress, newcomer.ClientAddress);
        return isSame
            ? null
            : $"node {member.Node} is a member already, at {member.PeerAddress} for peers "
                + $"and {member.ClientAddress} for clients; to reach it elsewhere: "
                + $"raftmq cluster move {member.Node} --client {newcomer.ClientAddress} --peer {newcomer.PeerAddress}";
    }

    private protected static string? ValidateSize(Membership now, NodeId leaves)
    {
        int others = now.Members.Count(member => member.Node != leaves);
        return others < Membership.MaxVoters
            ? null
            : $"there are {others} other members already, and a cluster has at most {Membership.MaxVoters}; "
                + "remove one first: raftmq cluster remove";
    }
}

/// <summary>Adds a node. It becomes a voter when it has received the log.</summary>
/// <param name="Newcomer">The node and its addresses, with any incarnation.</param>
public sealed record MemberAddition(Member Newcomer) : MembershipChange
{
    /// <inheritdoc/>
    public override string ToString() => $"add node {Newcomer.Node}";

    internal override (Membership? Target, string? Reason) FirstStep(Membership now)
    {
        if (now.Find(Newcomer.Node) is { } member)
        {
            if (member.Replaces != default)
            {
                return Refuse(
                    $"node {member.Node} is already replacing node {member.Replaces}; "
                    + $"remove node {member.Node} first, or wait");
            }

            return ValidateSameAddresses(member, Newcomer) is { } elsewhere ? Refuse(elsewhere) : default;
        }

        string? problem = ValidateSize(now, default)
            ?? ValidateUniqueAddresses(now, Newcomer.Node, Newcomer.PeerAddress, Newcomer.ClientAddress);
        return problem is null ? (now.WithLearner(Newcomer), null) : Refuse(problem);
    }
}

/// <summary>Removes a node.</summary>
/// <param name="Node">The node.</param>
public sealed record MemberRemoval(NodeId Node) : MembershipChange
{
    /// <inheritdoc/>
    public override string ToString() => $"remove node {Node}";

    internal override (Membership? Target, string? Reason) FirstStep(Membership now) => now.Find(Node) switch
    {
        null => default,
        { Suffrage: Suffrage.Learner } => (now.WithoutLearner(Node), null),
        _ when now.Voters.Count == 1 => Refuse(
            $"node {Node} is the last voter: without it nobody could decide anything; add another node first"),
        _ => (now.Joint([], [Node]), null),
    };
}

/// <summary>
/// Replaces a voter by a new node, in one step when the new node has received the log. So there are
/// never fewer voters.
/// </summary>
/// <param name="Leaves">The voter that is removed.</param>
/// <param name="Newcomer">The new node and its addresses.</param>
public sealed record MemberReplacement(NodeId Leaves, Member Newcomer) : MembershipChange
{
    /// <inheritdoc/>
    public override string ToString() => $"replace node {Leaves} by node {Newcomer.Node}";

    internal override (Membership? Target, string? Reason) FirstStep(Membership now)
    {
        if (Leaves == Newcomer.Node)
        {
            return Refuse(
                $"node {Leaves} cannot replace itself; a node whose disk was lost joins again when it starts "
                + "with an empty folder");
        }

        Member? leaving = now.Find(Leaves);
        if (now.Find(Newcomer.Node) is { } member)
        {
            // If the old node is no longer a member, the replacement is complete.
            bool isRepeated = leaving is null || member.Replaces == Leaves;
            return (isRepeated ? ValidateSameAddresses(member, Newcomer) : AlreadyMemberText(member)) is { } wrong
                ? Refuse(wrong)
                : default;
        }

        Member? rival = now.Members.FirstOrDefault(other => other.Replaces == Leaves);
        string? problem = leaving is not { Suffrage: Suffrage.Voter }
            ? $"node {Leaves} is not a voter of this cluster; see raftmq cluster status"
            : rival is not null ? $"node {rival.Node} is already replacing node {Leaves}; remove that one first"
            : ValidateSize(now, Leaves)
                ?? ValidateUniqueAddresses(now, Newcomer.Node, Newcomer.PeerAddress, Newcomer.ClientAddress);
        return problem is null ? (now.WithLearner(Newcomer with { Replaces = Leaves }), null) : Refuse(problem);
    }

    /// <summary>The new node is a member already, and does not replace the old one.</summary>
    private string AlreadyMemberText(Member member) =>
        $"node {member.Node} is a member already and does not replace node {Leaves}; "
        + (member.Suffrage == Suffrage.Learner
            ? $"remove node {member.Node} first, and ask again"
            : $"to only remove node {Leaves}: raftmq cluster remove {Leaves}");
}

/// <summary>Changes the addresses of a node.</summary>
/// <param name="Node">The node.</param>
/// <param name="PeerAddress">The new address for the other nodes.</param>
/// <param name="ClientAddress">The new address for clients.</param>
public sealed record MemberMove(NodeId Node, string PeerAddress, string ClientAddress) : MembershipChange
{
    /// <inheritdoc/>
    public override string ToString() => $"move node {Node} to {PeerAddress} for peers and {ClientAddress} for clients";

    internal override (Membership? Target, string? Reason) FirstStep(Membership now) => now.Find(Node) switch
    {
        null => Refuse($"node {Node} is not a member of this cluster; see raftmq cluster status"),
        var member when (member.PeerAddress, member.ClientAddress) == (PeerAddress, ClientAddress) => default,
        _ when ValidateUniqueAddresses(now, Node, PeerAddress, ClientAddress) is { } problem => Refuse(problem),
        _ => (now.WithAddresses(Node, PeerAddress, ClientAddress), null),
    };
}
