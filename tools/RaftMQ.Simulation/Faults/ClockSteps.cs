using RaftMQ.Simulation.Cluster;
using RaftMQ.Simulation.Runs;

namespace RaftMQ.Simulation.Faults;

/// <summary>
/// The wall clock of one node jumps by up to an hour, forward or back. Or all clocks jump, and most of these jumps are corrected
/// a few seconds later.
/// </summary>
internal static class ClockSteps
{
    private const long HourMs = 3_600_000;
    private const long LongestErrorUs = 5_000_000;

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
            (long step, long errorUs, bool isCorrected) =
                (random.Between(-HourMs, HourMs), random.Between(0, LongestErrorUs), random.Percent(70));
            cluster.Faults.When(random.Between(0, events), () =>
            {
                MoveAll(cluster, step);
                cluster.Faults.At(cluster.Now + errorUs, () => MoveAll(cluster, isCorrected ? -step : 0));
            });
        }
    }

    private static void MoveAll(SimulatedCluster cluster, long stepMs)
    {
        cluster.Faults.Record("all wall clocks jump", stepMs);
        foreach (SimulatedNode node in cluster.Nodes)
        {
            node.Clock.WallOffsetMs += stepMs;
        }
    }
}
