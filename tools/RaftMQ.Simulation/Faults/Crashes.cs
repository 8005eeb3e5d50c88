using RaftMQ.Simulation.Cluster;
using RaftMQ.Simulation.Runs;

namespace RaftMQ.Simulation.Faults;

/// <summary>
/// Ends node processes. A process crashes at once, after some more steps, or after some more disk operations. One time in ten the
/// process stops gracefully instead, as in a restart by an operator.
/// </summary>
internal static class Crashes
{
    public static void Plan(SimulatedCluster cluster, Plan plan, long events)
    {
        RandomSource random = plan.RandomFor(FaultKind.Crash);
        if (!plan.IsOn(FaultKind.Crash))
        {
            return;
        }

        for (long left = random.Between(5, 50); left > 0; left--)
        {
            (int node, int way, int steps) = ((int)random.Between(1, plan.Nodes), random.Below(10), (int)random.Between(1, 30));
            cluster.Faults.When(random.Between(0, events), () => Crash(cluster, cluster.Nodes[node], way, steps));
        }
    }

    private static void Crash(SimulatedCluster cluster, SimulatedNode node, int way, int steps)
    {
        switch (way)
        {
            case < 3:
                node.Kill(powerIsLost: false);
                break;
            case < 6:
                cluster.Faults.Record("crash after steps", node.Id, steps);
                node.CrashAfterSteps(steps);
                break;
            case < 9:
                cluster.Faults.Record("crash after disk operations", node.Id, steps);
                node.Disk.CrashAfter(steps);
                break;
            default:
                node.Process?.Stop(handOver: steps % 4 > 0);
                break;
        }
    }
}
