using RaftMQ.Consensus;
using RaftMQ.Queues;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Messages;
using RaftMQ.Simulation.Cluster;
using RaftMQ.Simulation.Invariants;
using RaftMQ.Simulation.Runs;

namespace RaftMQ.Simulation.Faults;

/// <summary>
/// Faults that matter only while consumers are in a certain state. Each fault waits for its state, because a random moment would
/// seldom hit the state.
/// </summary>
internal static class ConsumerFaults
{
    private const int LookEveryEvents = 50;
    private const int Times = 3;
    private const int ShortCutMs = 2_000;

    public static void Plan(SimulatedCluster cluster, Plan plan, long events)
    {
        RandomSource random = plan.RandomFor(FaultKind.Partition).Fork(7);
        for (int i = 0; i < Times; i++)
        {
            (long cutFrom, long jumpFrom, long killFrom) =
                (random.Between(0, events / 2), random.Between(0, events), random.Between(0, events));

            // If the lost-node timeout is long, cut off a node only rarely. The partition would use up much of the simulation.
            bool cuts = random.Percent(10) || plan.Replica.LostNodeMilliseconds <= ShortCutMs;
            if (plan.IsOn(FaultKind.Partition) && plan.InitialNodes >= 3 && cuts)
            {
                Repeat(cluster, cutFrom, queues => TryCutOffConsumer(cluster, queues));
            }

            if (plan.IsOn(FaultKind.PowerLoss) && plan.IsOn(FaultKind.WallClock))
            {
                Repeat(cluster, jumpFrom, queues => TryEndIsolation(cluster, queues));
            }

            if (plan.IsOn(FaultKind.Crash))
            {
                Repeat(cluster, killFrom, queues => TryKillLeaderWithWork(cluster, queues));
            }
        }
    }

    /// <summary>
    /// Called when a node has saved a snapshot in which a queue has pending work. May kill the node, so that the node restarts
    /// from this snapshot.
    /// </summary>
    public static void OnWorkSaved(SimulatedCluster cluster, SimulatedNode node)
    {
        if (cluster.Plan.IsOn(FaultKind.Crash) && cluster.Situations.Counts[(int)Situation.WorkLeftInSnapshot] < Times)
        {
            cluster.Faults.At(cluster.Now, () => node.Kill(powerIsLost: false));
        }
    }

    private static void Repeat(SimulatedCluster cluster, long events, Func<QueueEngine, bool> tryFault) =>
        cluster.Faults.When(events, () =>
        {
            if (cluster.Model.Cluster?.Reference.Machine is not { } queues || !tryFault(queues))
            {
                Repeat(cluster, cluster.Events + LookEveryEvents, tryFault);
            }
        });

    /// <summary>Cuts off a follower whose consumer holds messages, until the follower's run has ended.</summary>
    private static bool TryCutOffConsumer(SimulatedCluster cluster, QueueEngine queues)
    {
        foreach (Consumer consumer in queues.State.Consumers.InOrder())
        {
            if (consumer is { IsSubscribed: true, Held: > 0 } && queues.FindRun(Holder.RunOf(consumer.Id)) is { } run
                && cluster.Nodes[(int)run.Node] is { Replica.Core.Role: Role.Follower } node)
            {
                cluster.Faults.Record("node cut off with its consumers", node.Id);
                cluster.Faults.CutOff(node, (cluster.Plan.Replica.LostNodeMilliseconds + 1_000) * 1_000L);
                return true;
            }
        }

        return false;
    }

    /// <summary>Begins an outage while a message is isolated, that is, may be delivered only to an idle consumer.</summary>
    private static bool TryEndIsolation(SimulatedCluster cluster, QueueEngine queues)
    {
        bool waits = queues.State.Queues.InOrder.Any(queue => queue is { Messages.Isolated: > 0, Consumers.Subscribed: > 0 });
        if (waits)
        {
            Outages.Begin(cluster);
        }

        return waits;
    }

    private static bool TryKillLeaderWithWork(SimulatedCluster cluster, QueueEngine queues)
    {
        SimulatedNode? leader = QueueSituations.HasWorkLeft(queues) ? SimulatedCluster.LeaderOf(cluster.Nodes) : null;
        leader?.Kill(powerIsLost: false);
        return leader is not null;
    }
}
