namespace RaftMQ.Replica.Requests;

/// <summary>A change of the members that an operator requests.</summary>
public closed record MembershipChange : ClusterChange
{
    /// <summary>Returns the first configuration to propose for this change.</summary>
    /// <param name="now">The current configuration, committed and not joint.</param>
    /// <returns>
    /// The configuration to propose, or the reason why the change is refused. Both are null if nothing has to change.
    /// </returns>
    internal abstract (Membership? Target, ChangeRefusal? Reason) FirstStep(Membership now);

    private protected static (Membership?, ChangeRefusal?) Refuse(ChangeRefusal reason) => (null, reason);

    /// <summary>Returns a refusal if another member has one of the addresses; otherwise null.</summary>
    private protected static ChangeRefusal? ValidateUniqueAddresses(
        Membership now, NodeId node, string peerAddress, string clientAddress)
    {
        string[] own = [peerAddress, clientAddress];
        Member? other = now.Members.FirstOrDefault(member => member.Node != node
            && (own.Contains(member.PeerAddress, StringComparer.OrdinalIgnoreCase)
                || own.Contains(member.ClientAddress, StringComparer.OrdinalIgnoreCase)));
        return other is null ? null : new AddressInUse(other.Node, other.PeerAddress, other.ClientAddress);
    }

    /// <summary>Returns a refusal if an existing member is added again with other addresses; otherwise null.</summary>
    private protected static ChangeRefusal? ValidateSameAddresses(Member member, Member newcomer)
    {
        bool isSame = (member.PeerAddress, member.ClientAddress) == (newcomer.PeerAddress, newcomer.ClientAddress);
        return isSame ? null : new MemberHasOtherAddresses(member, newcomer);
    }

    private protected static ChangeRefusal? ValidateSize(Membership now, NodeId leaves)
    {
        int others = now.Members.Count(member => member.Node != leaves);
        return others < Membership.MaxVoters ? null : new TooManyMembers(others);
    }

    /// <summary>Returns a refusal unless a node is a voter that no other node is replacing; otherwise null.</summary>
    private protected static ChangeRefusal? ValidateReplaceable(Membership now, NodeId leaves)
    {
        if (now.Find(leaves) is not { Suffrage: Suffrage.Voter })
        {
            return new NotAVoter(leaves);
        }

        Member? rival = now.Members.FirstOrDefault(other => other.Replaces == leaves);
        return rival is null ? null : new AlreadyBeingReplaced(leaves, rival.Node);
    }

    /// <summary>Returns a refusal unless a member replaces a node, or that node has left already; otherwise null.</summary>
    private protected static ChangeRefusal? ValidateRepeated(Membership now, Member member, NodeId leaves) =>
        now.Find(leaves) is null || member.Replaces == leaves ? null
            : new MemberDoesNotReplace(member.Node, leaves, IsLearner: member.Suffrage == Suffrage.Learner);
}

/// <summary>Adds a node. It becomes a voter when it has received the log, unless it is a standby.</summary>
/// <param name="Newcomer">The node and its addresses, with any incarnation.</param>
public sealed record MemberAddition(Member Newcomer) : MembershipChange
{
    public override string ToString() => $"add {(Newcomer.IsStandby ? "standby" : "node")} {Newcomer.Node}";

    internal override (Membership? Target, ChangeRefusal? Reason) FirstStep(Membership now)
    {
        if (now.Find(Newcomer.Node) is { } member)
        {
            if (member.IsStandby != Newcomer.IsStandby)
            {
                return Refuse(member.IsStandby ? new MemberIsStandby(member.Node) : new MemberIsNoStandby(member.Node));
            }

            if (member.Replaces != default)
            {
                return Refuse(new AlreadyReplacing(member.Node, member.Replaces));
            }

            return ValidateSameAddresses(member, Newcomer) is { } elsewhere ? Refuse(elsewhere) : default;
        }

        ChangeRefusal? problem = ValidateSize(now, default)
            ?? ValidateUniqueAddresses(now, Newcomer.Node, Newcomer.PeerAddress, Newcomer.ClientAddress);
        return problem is null ? (now.WithLearner(Newcomer), null) : Refuse(problem);
    }
}

public sealed record MemberRemoval(NodeId Node) : MembershipChange
{
    public override string ToString() => $"remove node {Node}";

    internal override (Membership? Target, ChangeRefusal? Reason) FirstStep(Membership now) => now.Find(Node) switch
    {
        null => default,
        { Suffrage: Suffrage.Learner } => (now.WithoutLearner(Node), null),
        _ when now.Voters.Count == 1 => Refuse(new LastVoter(Node)),
        _ => (now.Joint([], [Node]), null),
    };
}

/// <summary>
/// Replaces a voter by a new node. Both change in one step, after the new node has received the log. So the number of voters
/// never decreases.
/// </summary>
/// <param name="Newcomer">The new node and its addresses.</param>
public sealed record MemberReplacement(NodeId Leaves, Member Newcomer) : MembershipChange
{
    public override string ToString() => $"replace node {Leaves} by node {Newcomer.Node}";

    internal override (Membership? Target, ChangeRefusal? Reason) FirstStep(Membership now)
    {
        if (Leaves == Newcomer.Node)
        {
            return Refuse(new SelfReplacement(Leaves));
        }

        if (now.Find(Newcomer.Node) is { } member)
        {
            ChangeRefusal? wrong = member.IsStandby ? new MemberIsStandby(member.Node)
                : ValidateRepeated(now, member, Leaves) ?? ValidateSameAddresses(member, Newcomer);
            return wrong is null ? default : Refuse(wrong);
        }

        ChangeRefusal? problem = ValidateReplaceable(now, Leaves) ?? ValidateSize(now, Leaves)
            ?? ValidateUniqueAddresses(now, Newcomer.Node, Newcomer.PeerAddress, Newcomer.ClientAddress);
        return problem is null ? (now.WithLearner(Newcomer with { Replaces = Leaves }), null) : Refuse(problem);
    }
}

/// <summary>Makes a standby an ordinary learner, which becomes a voter when it has caught up.</summary>
/// <param name="Leaves">The voter that leaves at that moment; null for none.</param>
public sealed record StandbyPromotion(NodeId Node, NodeId? Leaves) : MembershipChange
{
    public override string ToString() => $"promote standby {Node}" + (Leaves is { } old ? $" to replace node {old}" : "");

    internal override (Membership? Target, ChangeRefusal? Reason) FirstStep(Membership now)
    {
        Member? member = now.Find(Node);
        ChangeRefusal? problem = (member, Leaves) switch
        {
            (null, _) => new NotAMember(Node),
            _ when Leaves == Node => new SelfReplacement(Node),
            ({ IsStandby: true }, { } leaves) => ValidateReplaceable(now, leaves),
            (_, { } leaves) => ValidateRepeated(now, member, leaves),
            _ => member.Replaces == default ? null : new AlreadyReplacing(Node, member.Replaces),
        };
        if (problem is not null)
        {
            return Refuse(problem);
        }

        return member!.IsStandby ? (now.WithPromoted(Node, Leaves ?? default), null) : default;
    }
}

/// <summary>Changes the addresses of a node.</summary>
public sealed record MemberMove(NodeId Node, string PeerAddress, string ClientAddress) : MembershipChange
{
    public override string ToString() => $"move node {Node} to {PeerAddress} for peers and {ClientAddress} for clients";

    internal override (Membership? Target, ChangeRefusal? Reason) FirstStep(Membership now) => now.Find(Node) switch
    {
        null => Refuse(new NotAMember(Node)),
        var member when (member.PeerAddress, member.ClientAddress) == (PeerAddress, ClientAddress) => default,
        _ when ValidateUniqueAddresses(now, Node, PeerAddress, ClientAddress) is { } problem => Refuse(problem),
        _ => (now.WithAddresses(Node, PeerAddress, ClientAddress), null),
    };
}
