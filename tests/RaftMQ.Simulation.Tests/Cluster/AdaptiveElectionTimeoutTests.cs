using RaftMQ.Consensus;
using RaftMQ.Simulation.Cluster;

namespace RaftMQ.Simulation.Tests.Cluster;

/// <summary>
/// With default settings, the election timeout adapts to the network. A cluster starts on any network, and later there are no
/// unnecessary elections.
/// </summary>
public sealed class AdaptiveElectionTimeoutTests
{
    private const long Second = 1_000_000;

    /// <summary>A round trip of 200 ms.</summary>
    private static readonly NetworkConditions Wan = new() { MinDelayUs = 100_000, MeanDelayUs = 5_000 };

    /// <summary>One message in ten is lost. The others take 1 ms plus 5 ms on average, and overtake each other.</summary>
    private static readonly NetworkConditions Lossy = new()
    {
        MinDelayUs = 1_000,
        MeanDelayUs = 5_000,
        Reorders = true,
        LossPerMillion = 100_000,
    };

    /// <summary>A distant network whose delays vary as much as they are long.</summary>
    private static readonly NetworkConditions FarAndLossy = new()
    {
        MinDelayUs = 20_000,
        MeanDelayUs = 80_000,
        LossPerMillion = 100_000,
    };

    [Fact, Slow]
    public void A_cluster_on_a_slow_network_starts_and_keeps_its_leader()
    {
        foreach (SimulatedCluster cluster in LedClustersOn(Wan, comesUpWithin: 15 * Second))
        {
            cluster.Run(() => false, 30 * Second);
            RequirePeace(cluster, Effort.Of(gate: 60, full: 600) * Second);
            RaftCore leader = SimulatedCluster.LeaderOf(cluster.Nodes)!.Replica!.Core;
            leader.ElectionTimeoutTicks.ShouldBeInRange(40, 80, "twice the round trip of 20 ticks, or a little more");
        }
    }

    [Fact, Slow]
    public void A_cluster_on_a_lossy_network_has_no_unnecessary_elections()
    {
        foreach (SimulatedCluster cluster
            in LedClustersOn(Lossy, comesUpWithin: 15 * Second)
            .Concat(LedClustersOn(FarAndLossy, comesUpWithin: 60 * Second)))
        {
            cluster.Run(() => false, 30 * Second);
            RequirePeace(cluster, Effort.Of(gate: 60, full: 600) * Second);
        }
    }

    [Fact, Slow]
    public void The_election_timeout_falls_again_when_the_network_is_fast()
    {
        foreach (SimulatedCluster cluster in LedClustersOn(Wan, comesUpWithin: 15 * Second))
        {
            cluster.Run(() => false, 30 * Second);
            cluster.Network.Conditions = NetworkConditions.Healthy;
            int changes = cluster.LeaderChanges;
            cluster.Run(() => false, 70 * Second);

            cluster.LeaderChanges.ShouldBe(changes);
            foreach (SimulatedNode node in cluster.Nodes)
            {
                node.Replica!.Core.ElectionTimeoutTicks.ShouldBe(
                    cluster.Plan.Replica.Raft.ElectionTimeoutTicks, "all go by what the leader announces");
            }
        }
    }

    private static IEnumerable<SimulatedCluster> LedClustersOn(NetworkConditions conditions, long comesUpWithin) =>
        ClustersWithLeader.Of(seeds: 5, plan => plan.InitialNodes >= 2, conditions, comesUpWithin).Select(led => led.Cluster);

    private static void RequirePeace(SimulatedCluster cluster, long time)
    {
        (int changes, Term term) = (cluster.LeaderChanges, TermOf(cluster));
        cluster.Run(() => false, time);
        cluster.Findings.First.ShouldBeNull();
        (cluster.LeaderChanges, TermOf(cluster)).ShouldBe((changes, term), $"{cluster.Plan.InitialNodes} nodes");
    }

    private static Term TermOf(SimulatedCluster cluster) => cluster.Nodes.Max(node => node.Replica!.Core.CurrentTerm);
}
