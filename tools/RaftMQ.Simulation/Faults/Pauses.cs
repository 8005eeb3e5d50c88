using RaftMQ.Simulation.Cluster;
using RaftMQ.Simulation.Runs;

namespace RaftMQ.Simulation.Faults;

/// <summary>Processes pause for up to ten election timeouts. Their clocks continue, and their messages wait.</summary>
internal static class Pauses
{
    public static void Plan(SimulatedCluster cluster, Plan plan, long events)
    {
        RandomSource random = plan.RandomFor(FaultKind.Pause);
        if (!plan.IsOn(FaultKind.Pause))
        {
            return;
        }

        long longest = 10L * plan.Replica.Raft.ElectionTimeoutTicks * plan.Replica.Raft.TickMilliseconds * 1_000;
        for (long left = random.Between(5, 50); left > 0; left--)
        {
            (int number, bool isLeader, bool isShort) =
                ((int)random.Between(1, plan.Nodes), random.Percent(40), random.Percent(50));
            long length = random.Between(1_000, isShort ? longest / 5 : longest);
            cluster.Faults.When(random.Between(0, events), () => Pause(cluster, Pick(cluster, number, isLeader), length));
        }
    }

    private static SimulatedNode Pick(SimulatedCluster cluster, int number, bool isLeader) =>
        (isLeader ? cluster.Nodes.FirstOrDefault(node => node.Replica?.Core.Role == Consensus.Role.Leader) : null)
        ?? cluster.Nodes[number];

    private static void Pause(SimulatedCluster cluster, SimulatedNode node, long length)
    {
        if (node.Process is not { IsPaused: false } process)
        {
            return;
        }

        process.Pause();
        cluster.Faults.At(cluster.Now + length, () =>
        {
            if (node.Process == process)
            {
                process.Resume();
            }
        });
    }
}
