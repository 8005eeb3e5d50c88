using RaftMQ.Consensus;
using RaftMQ.Simulation.Cluster;
using RaftMQ.Simulation.Runs;

namespace RaftMQ.Simulation.Invariants;

/// <summary>
/// Checks configurations (I10, thesis chapter 4). A configuration is in force while it is in the log. At most one configuration
/// is uncommitted, and each configuration is one step from its predecessor.
/// </summary>
internal sealed class ConfigurationRules(SimulatedCluster cluster, Observations observations)
{
    /// <summary>Whether the log of any node may have an uncommitted configuration.</summary>
    public bool AnyIsUncommitted()
    {
        ulong committed = observations.Cluster?.Committed.Configuration.Index ?? 0;
        return cluster.Nodes.Any(
            node => observations.StateOf(node.Identity.Server).Given.Configurations is [.., var last] && last.Index > committed);
    }

    /// <summary>
    /// Returns the last committed configuration, and all later configurations that may be in the log of a node. The result is
    /// empty before the first commit.
    /// </summary>
    public Membership[] MayBeInForce()
    {
        if (observations.Cluster?.Committed.Configuration is not { Membership: { } committed, Index: var index })
        {
            return [];
        }

        return [committed, .. cluster.Nodes.SelectMany(node => observations.StateOf(node.Identity.Server).Given.Configurations)
            .Where(later => later.Index > index).Select(later => later.Membership)];
    }

    /// <summary>Checks a configuration that a server appends to its log.</summary>
    public void OnAppended(SimulatedNode node, ObservedLog given, in LogEntry entry)
    {
        cluster.Findings.Checks++;
        (ulong index, Membership before) = given.Configurations[^1];
        Membership next = Membership.Decode(entry.Payload.Span, out _);
        StandbyRules.OnChange(cluster, before, next);
        if (!before.MayBeFollowedBy(next) || !Majorities.AlwaysMeet(before, next))
        {
            cluster.Findings.Report(
                "I10", $"the configuration {entry.Position} on node {node.Id} is not one step from that at index {index}: "
                + "their majorities can be disjoint");
        }

        RaftCore core = node.Replica!.Core;
        bool isItsAuthor = core.Role == Role.Leader && core.CurrentTerm == entry.Term;
        if (isItsAuthor && index > core.CommitIndex.Value)
        {
            cluster.Findings.Report(
                "I10", $"leader {node.Id} of term {core.CurrentTerm} proposes the configuration {entry.Position} while that at "
                + $"index {index} is uncommitted");
        }

        if (isItsAuthor && core.Log.TermAt(core.CommitIndex) != core.CurrentTerm)
        {
            cluster.Findings.Report(
                "I10", $"leader {node.Id} of term {core.CurrentTerm} proposes the configuration {entry.Position} before it has "
                + "committed an entry of its term (thesis §4.1)");
        }

        if (isItsAuthor)
        {
            RequireLog(node.Replica.Core, observations.StateOf(node), before, next);
            VersionRules.OnChange(cluster, node, before, next, cluster.Findings);
            CountSituations(core, node.Replica.Identity.Server, index, before, next);
        }
    }

    /// <summary>Checks that a Raft core uses the last configuration in its log.</summary>
    public void RequireInForce(RaftCore core, ObservedServer observed)
    {
        IReadOnlyList<(ulong Index, Membership Membership)> configurations = observed.Given.Configurations;
        Membership inLog = configurations[^1].Membership;
        StandbyRules.RequireFollower(cluster, core, observed.Server, inLog);
        if (ReferenceEquals(inLog, observed.MembershipSeen) && ReferenceEquals(core.Membership, observed.MembershipInForce))
        {
            return;
        }

        cluster.Findings.Checks++;
        (observed.MembershipSeen, observed.MembershipInForce) = (inLog, core.Membership);
        if (inLog.Version != core.Membership!.Version || !inLog.Members.SequenceEqual(core.Membership.Members))
        {
            cluster.Findings.Report(
                "I10", $"server {observed.Server} does not use the last configuration in its log, at index "
                + $"{configurations[^1].Index}");
        }
    }

    private void CountSituations(RaftCore leader, ServerId self, ulong beforeIndex, Membership before, Membership next)
    {
        cluster.Situations.Count(
            Situation.DisjointMajorities, next.IsJoint && !before.IsJoint && !Majorities.OldAndNewAlwaysMeet(next) ? 1 : 0);
        if (before.IsJoint && !next.IsJoint)
        {
            cluster.Situations.Count(Situation.LeaderRemoved, next.Counts(self) ? 0 : 1);
            cluster.Situations.Count(
                Situation.ChangeFinishedByAnother, leader.Log.TermAt(new LogIndex(beforeIndex)) == leader.CurrentTerm ? 0 : 1);
            int promoted = before.Members.Count(
                member => member.Suffrage == Suffrage.Incoming && !HasPreviousIncarnation(member, before));
            cluster.Situations.Count(Situation.LearnerPromoted, promoted > 0 ? 1 : 0);
            cluster.Situations.Count(Situation.LearnersPromotedTogether, promoted > 1 ? 1 : 0);
        }
    }

    private static bool HasPreviousIncarnation(Member incoming, Membership joint) =>
        joint.OldVoters.Any(voter => voter.Node == incoming.Node);

    /// <summary>
    /// Checks that each new voter has the entries that were committed two catch-up rounds ago (thesis §4.2.1). Otherwise a
    /// majority that includes the new voter could not commit for a long time.
    /// </summary>
    private void RequireLog(RaftCore core, ObservedServer leader, Membership before, Membership next)
    {
        foreach (ServerId server in next.Voters)
        {
            int round = core.Peers.Where(peer => peer.Server == server).Select(core.LongestRoundOf)
                .FirstOrDefault(core.ElectionTimeoutTicks);
            int twoRounds = 2 * Math.Min(round, 2 * core.ElectionTimeoutTicks);
            ulong committed = leader.Leader?.CommittedBefore(twoRounds).Value ?? 0;
            bool isNew = !before.Counts(server);
            ulong has = observations.StateOf(server).Durable.Last;
            if (isNew && (has == 0 || has < committed))
            {
                cluster.Findings.Report(
                    "I10", $"{server} becomes a voter with a log up to {has}; {committed} was committed two rounds of "
                    + $"{twoRounds / 2} ticks ago");
            }
        }
    }
}
