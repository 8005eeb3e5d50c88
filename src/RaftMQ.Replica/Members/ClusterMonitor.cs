namespace RaftMQ.Replica.Members;

/// <summary>Reports after each turn whether the leader or the members have changed, and whether this node was removed.</summary>
internal sealed class ClusterMonitor(ReplicaContext context, Bootstrap bootstrap, AddressCheck addresses, PeerDirectory peers)
{
    private ServerId? _leader;
    private Role _role;
    private bool _wasVoter;
    private bool _wasStandby;
    private Membership? _members;

    private NodeId Self => context.Identity.Server.Node;

    /// <summary>Reports what has changed since the last turn.</summary>
    /// <returns>Whether the leader has changed.</returns>
    public bool Update()
    {
        bool leaderHasChanged = context.Core.Leader != _leader;
        if (leaderHasChanged)
        {
            OnLeaderChanged();
        }

        UpdateRole();
        UpdateMembers();
        return leaderHasChanged;
    }

    private void OnLeaderChanged()
    {
        _leader = context.Core.Leader;
        if (_leader is { } leader && leader != context.Identity.Server)
        {
            context.Ports.Report(new LeaderChanged(leader.Node, context.Core.CurrentTerm));
        }
    }

    private void UpdateRole()
    {
        if (context.Core.Role != _role)
        {
            bool hasLed = _role == Role.Leader;
            _role = context.Core.Role;
            if (_role == Role.Leader)
            {
                context.Ports.Report(new LeadershipGained(context.Core.CurrentTerm));
            }
            else if (hasLed)
            {
                context.Ports.Report(new LeadershipLost(context.Core.CurrentTerm));
            }
        }

        if (context.IsStandby && !_wasStandby)
        {
            context.Ports.Report(new StandbyBegun());
        }

        _wasStandby = context.IsStandby;
        if (context.IsMember && !_wasVoter)
        {
            _wasVoter = true;
            if (bootstrap.JoinedLater)
            {
                context.Ports.Report(new NodePromoted());
            }
        }
    }

    /// <summary>Reports each committed change of the members once.</summary>
    private void UpdateMembers()
    {
        if (context.Core.KnowsItWasRemoved)
        {
            OnRemoved();
        }

        if (addresses.MustCheckFile && context.IsCaughtUp && context.Core.IsMembershipCommitted)
        {
            addresses.CheckFile();
        }

        if (context.Core.IsMembershipCommitted && !ReferenceEquals(context.Core.Membership, _members))
        {
            Membership? before = _members;
            _members = context.Core.Membership!;
            OnMembersChanged(before, _members);

            // Notify connected servers that an earlier change removed. A server that the current change removes sees its removal
            // in the log.
            foreach (ServerId server in peers.Linked.Where(server => before?.Find(server.Node) is null))
            {
                context.Core.SendRemovalNotice(server);
            }
        }
    }

    /// <param name="before">The members that were reported last; null after a start.</param>
    private void OnMembersChanged(Membership? before, Membership now)
    {
        bool isListed = now.Find(Self) is not null;
        addresses.MustCheckFile |= before is null && isListed;
        context.IsRemoved &= context.Core.KnowsItWasRemoved || !isListed;

        // After a start there is no earlier member list, so ask the log whether this node was ever a voter.
        bool wasListed = before is null ? context.Core.WasEverVoter : before.Find(Self) is not null;
        if (wasListed && !isListed)
        {
            OnRemoved();
        }
        else if (before is not null && !HaveSameMembers(before, now))
        {
            context.Ports.Report(new MembersChanged(new(now.Members)));
        }
    }

    private void OnRemoved()
    {
        if (!context.IsRemoved)
        {
            context.IsRemoved = true;
            context.Ports.Report(new NodeRemoved());
        }
    }

    private static bool HaveSameMembers(Membership before, Membership now) =>
        before.Members.Select(Vote).SequenceEqual(now.Members.Select(Vote));

    private static (NodeId, Suffrage, bool) Vote(Member member) => (member.Node, member.Suffrage, member.IsStandby);
}
