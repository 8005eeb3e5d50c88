using RaftMQ.Consensus;
using RaftMQ.Simulation.Cluster;
using RaftMQ.Simulation.Runs;
using RaftMQ.Simulation.Traces;

namespace RaftMQ.Simulation.Invariants;

/// <summary>
/// Checks that a committed entry is durable on a majority, and that the commit index never decreases (I6, I7, I9).
/// </summary>
internal sealed class CommitRules(SimulatedCluster cluster, Observations observations)
{
    public void Observe(SimulatedNode node, RaftCore core, ObservedServer observed, ClusterHistory history, ulong ledIn)
    {
        ulong commit = core.CommitIndex.Value;
        if (commit == observed.CommitSeen)
        {
            return;
        }

        if (commit < observed.CommitSeen)
        {
            cluster.Findings.Report(
                "I7", $"the commit index of server {observed.Server} falls from {observed.CommitSeen} to {commit}");
            return;
        }

        ulong lastBefore = history.Committed.Last;
        ulong from = observed.CommitSeen;
        observed.CommitSeen = commit;
        history.Committed.Observe(core, observed.Server, from, ledIn);
        cluster.Trace.Record(
            cluster.Now, node.Id, TraceKind.Commit, (long)commit, (long)core.CurrentTerm.Value,
            (long)node.Replica!.AppliedIndex.Value);
        if (ledIn == 0 || history.Committed.Last == lastBefore || cluster.Findings.First is not null)
        {
            return;
        }

        observations.RequireOneCluster(history);
        RequireDurableOnMajority(core, observed, commit, ledIn);
        bool byNoOp = history.Committed.TermAt(lastBefore + 1) < ledIn;
        if (byNoOp)
        {
            cluster.Situations.Count(Situation.CommitByNoOpOverOlder);
        }
    }

    /// <summary>
    /// Checks that an entry is durable on a majority at the moment of its commit. Only incarnations in the current configuration
    /// count.
    /// </summary>
    private void RequireDurableOnMajority(RaftCore core, ObservedServer observed, ulong commit, ulong ledIn)
    {
        cluster.Findings.Checks++;
        ulong term = core.Log.TermAt(new LogIndex(commit))!.Value.Value;
        IReadOnlyList<(ulong Index, Membership Membership)> configurations = observed.Given.Configurations;
        (ulong index, Membership inForce) = configurations[^1];

        // Also accept a majority of the configuration from before this turn. Within one turn, a leader may have committed the
        // entry and then followed another leader, which reverted that configuration.
        Membership? takenBack = core.Role == Role.Leader ? null : observed.MembershipInForce;
        bool cameInThisTurn = index > observed.LastBefore && configurations.Count > 1;
        bool holds = IsDurableOnMajority(commit, term, inForce)
            || (cameInThisTurn && IsDurableOnMajority(commit, term, configurations[^2].Membership))
            || (takenBack is not null && IsDurableOnMajority(commit, term, takenBack));
        if (!holds)
        {
            cluster.Findings.Report(
                "I9", $"leader {observed.Server} of term {ledIn} commits {commit}@{term}, which is not durable on a majority "
                + "of its configuration");
        }

        if (term != ledIn && core.Role == Role.Leader)
        {
            cluster.Findings.Report(
                "I9", $"leader {observed.Server} of term {ledIn} commits with an entry of term {term} (§5.4.2)");
        }
    }

    private bool IsDurableOnMajority(ulong index, ulong term, Membership membership) =>
        Majorities.IsMajority(membership, voter => observations.StateOf(voter).Durable.TermAt(index) == term);
}
