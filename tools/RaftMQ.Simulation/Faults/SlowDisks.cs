using RaftMQ.Simulation.Cluster;
using RaftMQ.Simulation.Runs;

namespace RaftMQ.Simulation.Faults;

/// <summary>Syncs of some disks take up to a second, all the time or from time to time.</summary>
internal static class SlowDisks
{
    public static void Plan(SimulatedCluster cluster, Plan plan)
    {
        RandomSource random = plan.RandomFor(FaultKind.SlowDisk);
        if (!plan.IsOn(FaultKind.SlowDisk))
        {
            return;
        }

        long mean = random.OneOf<long>([2_000, 10_000, 50_000, 200_000, 1_000_000]);
        bool inSpells = random.Percent(50);
        foreach (SimulatedNode node in cluster.Nodes)
        {
            if (!random.Percent(60))
            {
                continue;
            }

            if (inSpells)
            {
                Turn(cluster, node, mean, isSlow: false, random.Fork((ulong)node.Id));
            }
            else
            {
                node.SyncUs = mean;
            }
        }
    }

    private static void Turn(SimulatedCluster cluster, SimulatedNode node, long mean, bool isSlow, RandomSource random)
    {
        node.SyncUs = isSlow ? mean : Runs.Plan.HealthySyncUs;
        cluster.Faults.At(cluster.Now + random.Exponential(3_000_000), () => Turn(cluster, node, mean, !isSlow, random));
    }
}
