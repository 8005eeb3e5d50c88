using RaftMQ.Replica;
using RaftMQ.Simulation.Cluster;
using RaftMQ.Simulation.Runs;

namespace RaftMQ.Simulation.Faults;

/// <summary>
/// An operator lets all nodes compact their disks, between crashes. No message that is still needed may be lost.
/// </summary>
internal static class Erasures
{
    public static void Plan(SimulatedCluster cluster, Plan plan, long events)
    {
        RandomSource random = plan.RandomFor(FaultKind.Crash).Fork(1_000);
        if (!plan.IsOn(FaultKind.Crash) || !random.Percent(30))
        {
            return;
        }

        for (long left = random.Between(1, 10); left > 0; left--)
        {
            cluster.Faults.When(random.Between(0, events), () => Ask(cluster));
        }
    }

    private static void Ask(SimulatedCluster cluster)
    {
        foreach (SimulatedNode node in cluster.Nodes)
        {
            if (node.Replica is { } replica)
            {
                cluster.Faults.Record("erasure", node.Id);
                node.Post(new ErasureInput(replica.Core.CommitIndex));
            }
        }
    }
}
