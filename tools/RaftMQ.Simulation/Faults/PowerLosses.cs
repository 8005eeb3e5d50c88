using RaftMQ.Simulation.Cluster;
using RaftMQ.Simulation.Runs;

namespace RaftMQ.Simulation.Faults;

/// <summary>The power of one machine or of all machines fails. Unsynced data is kept, lost or damaged.</summary>
internal static class PowerLosses
{
    public static void Plan(SimulatedCluster cluster, Plan plan, long events)
    {
        RandomSource random = plan.RandomFor(FaultKind.PowerLoss);
        if (!plan.IsOn(FaultKind.PowerLoss))
        {
            return;
        }

        for (long left = random.Between(3, 25); left > 0; left--)
        {
            (int node, int way, int operations, long stall) =
                ((int)random.Between(1, plan.Nodes), random.Below(10), (int)random.Between(0, 30),
                random.Between(5_000, 200_000));
            cluster.Faults.When(random.Between(0, events), () => Lose(cluster, cluster.Nodes[node], way, operations, stall));
        }

        for (long left = random.Between(0, 2); left > 0; left--)
        {
            cluster.Faults.When(random.Between(0, events), () => LoseAll(cluster));
        }
    }

    private static void Lose(SimulatedCluster cluster, SimulatedNode node, int way, int operations, long stall)
    {
        if (way < 3)
        {
            node.LosePower();
            return;
        }

        bool inALargeWrite = way < 6;
        if (inALargeWrite)
        {
            // Stall the disk before the power fails. The queued work then becomes one large write, which can be torn in many
            // places.
            node.StallDisk(stall);
            operations = 1 + (operations % 2);
        }

        cluster.Faults.Record("power fails after disk operations", node.Id, operations);
        node.Disk.CrashAfter(operations);
        cluster.Faults.PowerGoesWithTheDisk();
    }

    private static void LoseAll(SimulatedCluster cluster)
    {
        cluster.Faults.Record("power fails everywhere", cluster.Nodes.Count);
        foreach (SimulatedNode node in cluster.Nodes)
        {
            node.LosePower();
        }
    }
}
