using RaftMQ.Consensus;
using RaftMQ.Simulation.Cluster;
using RaftMQ.Simulation.Runs;
using RaftMQ.Simulation.Tests.Cluster;

namespace RaftMQ.Simulation.Tests.Invariants;

/// <summary>I19 requires that the leader of a healthy majority stays. These are the elections that count against it.</summary>
public sealed class LeaderChangesTests
{
    private const long Second = 1_000_000;

    [Fact]
    public void A_node_that_wins_an_old_term_with_a_late_vote_does_not_change_the_leader()
    {
        SimulatedCluster cluster = ClustersWithLeader
            .Of(seeds: 20, plan => plan is { InitialNodes: 3, Nodes: 3 }, conditions: null, comesUpWithin: 15 * Second)
            .First().Cluster;
        cluster.Run(() => false, Second);
        SimulatedNode first = SimulatedCluster.LeaderOf(cluster.Nodes)!;
        Term firstTerm = first.Replica!.Core.CurrentTerm;
        int changesAtFirst = cluster.LeaderChanges;

        // A candidate is paused after it has asked for votes. The vote waits in its inbox, and nothing newer reaches it.
        first.Process!.Pause();
        Until(cluster, () => cluster.Nodes.Any(node => node.Replica!.Core.CurrentTerm > firstTerm));
        SimulatedNode late = cluster.Nodes.Single(node => node.Replica!.Core.CurrentTerm > firstTerm);
        SimulatedNode voter = cluster.Nodes.Single(node => node != first && node != late);
        Term oldTerm = late.Replica!.Core.CurrentTerm;
        Until(cluster, () => voter.Replica!.Core.CurrentTerm == oldTerm);
        late.Process!.Pause();
        cluster.Run(() => false, Second / 20);
        cluster.Network[voter.Id, late.Id].Cuts++;
        cluster.Network[first.Id, late.Id].Cuts++;
        first.Process.Resume();
        Until(cluster, () => SimulatedCluster.LeaderOf(cluster.Nodes)?.Replica!.Core.CurrentTerm > oldTerm);
        cluster.LeaderChanges.ShouldBe(changesAtFirst + 1, "the leader of a newer term counts");

        late.Process.Resume();
        Until(cluster, () => late.Replica!.Core.Role == Role.Leader);

        late.Replica.Core.CurrentTerm.ShouldBe(oldTerm);
        cluster.LeaderChanges.ShouldBe(changesAtFirst + 1);
    }

    [Theory]
    [InlineData(false, null)]
    [InlineData(true, "I19")]
    public void A_node_that_returns_with_a_higher_term_excuses_one_change_of_the_leader(bool changesAgain, string? finding)
    {
        SimulatedCluster cluster = ClustersWithLeader
            .Of(seeds: 20, plan => plan is { InitialNodes: 3, Nodes: 3 }, conditions: null, comesUpWithin: 15 * Second)
            .First().Cluster;
        cluster.Run(() => false, Second);
        SimulatedNode first = Leader()!;
        Term firstTerm = first.Replica!.Core.CurrentTerm;

        // A node wins a pre-vote, and is cut off before it can ask for votes.
        SetCuts(cluster, first, 1);
        first.Process!.Pause();
        Until(cluster, () => cluster.HighestTerm > firstTerm);
        SimulatedNode away = cluster.Nodes.Single(node => node.Replica!.Core.CurrentTerm > firstTerm);
        SetCuts(cluster, away, 1);
        SetCuts(cluster, first, -1);
        first.Process.Resume();
        cluster.Run(() => false, 5 * Second);
        Leader()!.Replica!.Core.CurrentTerm.ShouldBe(firstTerm);
        int changes = cluster.LeaderChanges;

        SetCuts(cluster, away, -1);
        foreach (Wait wait in StableLeader.Expect(cluster, Leader, 20 * Second, AfterChange))
        {
            cluster.Run(wait.IsOver, 60 * Second);
        }

        cluster.LeaderChanges.ShouldBe(changes + (changesAgain ? 2 : 1));
        (cluster.Findings.First?.Invariant).ShouldBe(finding);

        SimulatedNode? Leader() => SimulatedCluster.LeaderOf(cluster.Nodes);

        IEnumerable<Wait> AfterChange()
        {
            yield return new Wait(cluster, () => false, Second);
            if (changesAgain)
            {
                Leader()!.Process!.Pause();
            }
        }
    }

    private static void SetCuts(SimulatedCluster cluster, SimulatedNode node, int change)
    {
        foreach (SimulatedNode other in cluster.Nodes.Where(other => other != node))
        {
            cluster.Network[node.Id, other.Id].Cuts += change;
            cluster.Network[other.Id, node.Id].Cuts += change;
        }
    }

    private static void Until(SimulatedCluster cluster, Func<bool> condition) =>
        cluster.Run(condition, 30 * Second).ShouldBeTrue(cluster.Findings.First?.ToString());
}
