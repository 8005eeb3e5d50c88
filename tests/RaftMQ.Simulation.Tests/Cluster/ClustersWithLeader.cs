using RaftMQ.Simulation.Cluster;
using RaftMQ.Simulation.Runs;

namespace RaftMQ.Simulation.Tests.Cluster;

/// <summary>Simulated clusters in which every initial node is a member and knows the leader. No client sends requests.</summary>
internal static class ClustersWithLeader
{
    /// <summary>Returns the clusters of the first seeds.</summary>
    /// <param name="seeds">The number of seeds.</param>
    /// <param name="isWanted">Selects the clusters.</param>
    /// <param name="conditions">The network; null for a healthy network.</param>
    /// <param name="comesUpWithin">The maximum time for the start, in microseconds.</param>
    /// <param name="kinds">
    /// The kinds of faults in the plan. None of them starts by itself. With <see cref="FaultKind.Membership"/> some clusters have
    /// additional nodes.
    /// </param>
    public static IEnumerable<(ulong Seed, SimulatedCluster Cluster)> Of(
        ulong seeds, Predicate<Plan> isWanted, NetworkConditions? conditions, long comesUpWithin, params FaultKind[] kinds)
    {
        HashSet<FaultKind> without = [.. Enum.GetValues<FaultKind>().Except(kinds)];
        for (ulong seed = 1; seed <= seeds; seed++)
        {
            var plan = new Plan(new SimulationOptions { Seed = seed, Events = 1, Without = without });
            if (!isWanted(plan))
            {
                continue;
            }

            var cluster = new SimulatedCluster(plan, null);
            if (conditions is not null)
            {
                cluster.Network.Conditions = conditions;
                cluster.Network.HasFaults = true;
            }

            foreach (SimulatedNode node in cluster.Nodes)
            {
                cluster.Schedule.Add(node.Id * 10_000, EventKind.Start, node.Id);
            }

            cluster.Run(
                () => cluster.Nodes.Take(plan.InitialNodes)
                .All(node => node.Replica is { IsMember: true, Core.Leader: not null }), comesUpWithin)
                    .ShouldBeTrue($"seed {seed}: {cluster.Findings.First}");
            yield return (seed, cluster);
        }
    }
}
