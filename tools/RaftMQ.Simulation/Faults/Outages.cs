using RaftMQ.Queues;
using RaftMQ.Queues.Messages;
using RaftMQ.Simulation.Cluster;
using RaftMQ.Simulation.Runs;

namespace RaftMQ.Simulation.Faults;

/// <summary>
/// Simulates that all machines are without power for 20 minutes. Nothing happens during such an outage, so the simulator only
/// advances the wall clocks.
/// </summary>
internal static class Outages
{
    private const long LengthMs = 20 * 60_000;
    private const long LookEveryUs = 200_000;

    public static void Plan(SimulatedCluster cluster, Plan plan, long events)
    {
        RandomSource random = plan.RandomFor(FaultKind.PowerLoss).Fork(2);
        if (plan.IsOn(FaultKind.PowerLoss) && plan.IsOn(FaultKind.WallClock))
        {
            cluster.Faults.When(random.Between(0, events), () => Begin(cluster));
        }
    }

    public static void Begin(SimulatedCluster cluster)
    {
        cluster.Faults.Record("power fails everywhere for a long time", LengthMs);
        foreach (SimulatedNode node in cluster.Nodes)
        {
            node.LosePower();
            node.Clock.WallOffsetMs += LengthMs;
        }

        if (cluster.Model.Cluster?.Reference.Machine is { } queues && Delayed(queues).Any())
        {
            CountWhenDue(cluster, queues, queues.LastTimeMs + (LengthMs / 2));
        }
    }

    private static void CountWhenDue(SimulatedCluster cluster, QueueEngine queues, long middleMs)
    {
        if (queues.LastTimeMs > middleMs && Delayed(queues).All(message => message.UntilMs > middleMs))
        {
            cluster.Situations.Count(Situation.DueDuringOutage);
        }
        else
        {
            cluster.At(cluster.Now + LookEveryUs, () => CountWhenDue(cluster, queues, middleMs));
        }
    }

    private static IEnumerable<StoredMessage> Delayed(QueueEngine queues) =>
        queues.QueueNames().SelectMany(queues.Messages).Where(message => message.Holder == Holder.Delayed);
}
