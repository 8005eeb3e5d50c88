using RaftMQ.Simulation.Cluster;
using RaftMQ.Simulation.Runs;

namespace RaftMQ.Simulation.Faults;

/// <summary>
/// A node loses its disk and starts with an empty disk. The node is then a new incarnation, and votes only after the leader has
/// added it again. In half of the simulations a second disk is lost, on the same node or on another node. A node that is added
/// during the simulation can lose its disk only after it has become a voter.
/// </summary>
internal static class LostDisks
{
    public static void Plan(SimulatedCluster cluster, Plan plan, long events)
    {
        RandomSource random = plan.RandomFor(FaultKind.LostDisk);
        if (!plan.IsOn(FaultKind.LostDisk) || plan.Vulnerable.Count == 0)
        {
            return;
        }

        for (int disks = random.Percent(50) ? 2 : 1; disks > 0; disks--)
        {
            SimulatedNode node = cluster.Nodes[plan.Vulnerable[random.Below(plan.Vulnerable.Count)]];
            cluster.Faults.When(random.Between(events / 20, events * 3 / 4), () => Lose(cluster, node, random));
        }
    }

    private static void Lose(SimulatedCluster cluster, SimulatedNode node, RandomSource random)
    {
        bool cameLater = node.Id > cluster.Plan.InitialNodes;
        bool isAwaited = cameLater
            && cluster.Model.Cluster?.Committed.Configuration.Membership?.Counts(node.Identity.Server) != true;
        if (!isAwaited && cluster.Faults.MayLoseVulnerableNodes())
        {
            cluster.Faults.Record("disk lost", node.Id);
            cluster.Situations.Count(Situation.LateMemberLostItsDisk, cameLater ? 1 : 0);
            node.LoseDisk();
        }
        else
        {
            cluster.Faults.At(cluster.Now + random.Between(100_000, 500_000), () => Lose(cluster, node, random));
        }
    }
}
