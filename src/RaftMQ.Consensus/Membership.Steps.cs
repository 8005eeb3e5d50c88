namespace RaftMQ.Consensus;

/// <summary>The allowed changes from one configuration to the next (thesis §4.1 to §4.3).</summary>
public sealed partial class Membership
{
    /// <summary>
    /// Returns this configuration with an additional learner. The incarnation of <paramref name="learner"/> is ignored.
    /// </summary>
    public Membership WithLearner(Member learner) =>
        new([.. _members, learner with { Suffrage = Suffrage.Learner, Incarnation = 0 }], Version);

    public Membership WithoutLearner(NodeId node) =>
        new([.. _members.Where(member => member.Node != node || member.Suffrage != Suffrage.Learner)], Version);

    /// <summary>Returns this configuration with a standby as an ordinary learner.</summary>
    /// <param name="replaces">The voter that the learner replaces, or 0.</param>
    public Membership WithPromoted(NodeId standby, NodeId replaces) =>
        new([.. _members.Select(member =>
            member.Node == standby ? member with { IsStandby = false, Replaces = replaces } : member)], Version);

    public Membership WithAddresses(NodeId node, string peer, string client) =>
        new([.. _members.Select(member =>
            member.Node == node ? member with { PeerAddress = peer, ClientAddress = client } : member)], Version);

    public Membership WithVersion(int version) => new(_members, version);

    /// <summary>Returns the joint configuration of the current voters and the new ones (thesis §4.3).</summary>
    /// <param name="incoming">
    /// The servers that become voters. Each of these servers is either a learner or a new incarnation of a voter's node.
    /// </param>
    /// <param name="outgoing">
    /// The voters that leave. A voter that is replaced by a new incarnation of its node need not be listed.
    /// </param>
    public Membership Joint(IReadOnlyCollection<ServerId> incoming, IReadOnlyCollection<NodeId> outgoing) =>
        new([.. JointMembers(incoming, outgoing)], Version);

    /// <summary>Returns the final configuration that follows this joint configuration. The outgoing voters are removed.</summary>
    public Membership AfterJoint()
    {
        Member[] stay = [.. _members.Where(member => member.Suffrage != Suffrage.Outgoing)];
        return new([.. stay.Select(member => member with
        {
            Suffrage = member.Suffrage == Suffrage.Incoming ? Suffrage.Voter : member.Suffrage,
            Replaces = Array.Exists(stay, other => other.Node == member.Replaces) ? member.Replaces : default,
        })], Version);
    }

    /// <summary>
    /// Whether <paramref name="next"/> may follow this configuration. Every majority of this configuration must overlap every
    /// majority of the next. Five steps are allowed:
    /// (1) A learner is added or removed.
    /// (2) The addresses of a member change.
    /// (3) A joint configuration begins or ends (thesis §4.3). It needs majorities of the old and of the new voters.
    /// (4) The cluster version rises, and nothing else changes.
    /// (5) A standby becomes an ordinary learner. Only then may a joint configuration make it a voter.
    /// After a joint configuration, only its final configuration is allowed.
    /// </summary>
    public bool MayBeFollowedBy(Membership next)
    {
        if (IsJoint)
        {
            return next.Version == Version && HasSameMembers(AfterJoint(), next);
        }

        return next.Version == Version
            ? ChangesOneLearner(next) || ChangesAddressesOfOne(next) || BeginsToBeJoint(next) || PromotesOneStandby(next)
            : next.Version > Version && HasSameMembers(this, next);
    }

    private IEnumerable<Member> JointMembers(IReadOnlyCollection<ServerId> incoming, IReadOnlyCollection<NodeId> outgoing)
    {
        foreach (Member member in _members)
        {
            ulong incarnation = incoming.FirstOrDefault(server => server.Node == member.Node).Incarnation;
            bool comes = incarnation != 0;
            if (comes)
            {
                yield return member with { Incarnation = incarnation, Suffrage = Suffrage.Incoming, Replaces = default };
            }

            if (member.Suffrage == Suffrage.Voter && (comes || outgoing.Contains(member.Node)))
            {
                yield return member with { Suffrage = Suffrage.Outgoing };
            }
            else if (!comes)
            {
                yield return member;
            }
        }
    }

    private static bool HasSameMembers(Membership one, Membership other) => one._members.SequenceEqual(other._members);

    private bool ChangesOneLearner(Membership next)
    {
        (Membership smaller, Membership larger) = next._members.Length < _members.Length ? (next, this) : (this, next);
        Member[] changed = [.. larger._members.Except(smaller._members)];
        return changed is [{ Suffrage: Suffrage.Learner } learner]
            && HasSameMembers(larger.WithoutLearner(learner.Node), smaller);
    }

    private bool ChangesAddressesOfOne(Membership next)
    {
        Member[] changed = [.. next._members.Except(_members)];
        return changed is [var moved] && HasSameMembers(WithAddresses(moved.Node, moved.PeerAddress, moved.ClientAddress), next);
    }

    private bool BeginsToBeJoint(Membership next)
    {
        ServerId[] incoming =
            [.. next._members.Where(member => member.Suffrage == Suffrage.Incoming).Select(member => member.Server)];
        NodeId[] outgoing =
            [.. next._members.Where(member => member.Suffrage == Suffrage.Outgoing).Select(member => member.Node)];
        return next.IsJoint && !Array.Exists(incoming, server => IsStandby(server.Node))
            && JointMembers(incoming, outgoing).SequenceEqual(next._members);
    }

    private bool PromotesOneStandby(Membership next)
    {
        Member[] changed = [.. next._members.Except(_members)];
        return changed is [var learner] && IsStandby(learner.Node)
            && HasSameMembers(WithPromoted(learner.Node, learner.Replaces), next);
    }
}
