using RaftMQ.Simulation.Cluster;
using RaftMQ.Simulation.Runs;

namespace RaftMQ.Simulation.Faults;

/// <summary>The wall clock of one node jumps by up to an hour, forward or back. Or all clocks jump forward by a minute.</summary>
internal static class ClockSteps
{
    private const long MinuteMs = 60_000;
    private const long HourMs = 3_600_000;

    public static void Plan(SimulatedCluster cluster, Plan plan, long events)
    {
        RandomSource random = plan.RandomFor(FaultKind.WallClock);
        if (!plan.IsOn(FaultKind.WallClock))
        {
            return;
        }

        for (long left = random.Between(0, 3); left > 0; left--)
        {
            (SimulatedNode node, long step) =
                (cluster.Nodes[(int)random.Between(1, plan.Nodes)], random.Between(-HourMs, HourMs));
            cluster.Faults.When(random.Between(0, events), () =>
            {
                node.Clock.WallOffsetMs += step;
                cluster.Faults.Record("wall clock jumps", node.Id, step);
                cluster.Situations.CountIf(plan.InitialNodes >= 3, Situation.OneClockJumped);
            });
        }

        for (long left = random.Between(0, 2); left > 0; left--)
        {
            cluster.Faults.When(random.Between(0, events), () => MoveAll(cluster));
        }
    }

    public static void MoveAll(SimulatedCluster cluster)
    {
        cluster.Faults.Record("all wall clocks jump", MinuteMs);
        foreach (SimulatedNode node in cluster.Nodes)
        {
            node.Clock.WallOffsetMs += MinuteMs;
        }
    }
}
