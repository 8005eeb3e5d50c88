using RaftMQ.Simulation.Cluster;
using RaftMQ.Simulation.Disk;
using RaftMQ.Simulation.Runs;

namespace RaftMQ.Simulation.Faults;

/// <summary>
/// Damages durable data: flipped bits, unreadable pages, misdirected writes and reads, and stale reads. Damage and lost disks
/// together affect only a minority of the nodes. In one simulation in ten they may affect more nodes, and then only safety is
/// checked.
/// </summary>
internal static class DiskDamage
{
    private const int LongestWaits = 200;
    private const long WaitUs = 50_000;

    public static void Plan(SimulatedCluster cluster, Plan plan, long events)
    {
        RandomSource random = plan.RandomFor(FaultKind.Corruption);
        if (!plan.IsOn(FaultKind.Corruption))
        {
            return;
        }

        foreach (int node in plan.Vulnerable)
        {
            for (long left = random.Between(0, 3); left > 0; left--)
            {
                (int way, long pages) = (random.Below(11), random.Percent(70) ? 1 : random.Between(2, 20));
                (bool thenRestarts, int waits) = (random.Percent(50), random.Percent(50) ? LongestWaits : 0);
                cluster.Faults.When(
                    random.Between(events / 10, events),
                    () => DamageWhenIdle(
                        cluster, cluster.Nodes[node], waits,
                        () => Damage(cluster, plan, cluster.Nodes[node], way, pages, thenRestarts)));
            }
        }
    }

    /// <summary>
    /// Calls <paramref name="damage"/> when the log is idle, or when <paramref name="waits"/> retries are used up (at most ten
    /// seconds). An idle log has marked its last write as synced. Only then may the last write be damaged: without the mark,
    /// recovery cannot distinguish damage from a torn write.
    /// </summary>
    private static void DamageWhenIdle(SimulatedCluster cluster, SimulatedNode node, int waits, Action damage)
    {
        if (waits == 0 || LogIsIdle(node))
        {
            damage();
            return;
        }

        cluster.Faults.At(cluster.Now + WaitUs, () => DamageWhenIdle(cluster, node, waits - 1, damage));
    }

    private static void Damage(SimulatedCluster cluster, Plan plan, SimulatedNode node, int way, long pages, bool thenRestarts)
    {
        if (node.IsBroken || !(plan.ChecksSafetyOnly || cluster.Faults.MayLoseVulnerableNodes()))
        {
            return;
        }

        SimulatedDisk disk = node.Disk;
        disk.SparesLastWrite = !LogIsIdle(node);
        for (long i = 0; i < pages; i++)
        {
            string? where = way switch
            {
                < 5 => disk.FlipRandomBit(),
                < 7 => disk.LosePage(),
                < 9 => disk.MisdirectWrite(),
                _ => null,
            };
            if (where is not null)
            {
                cluster.Faults.Record("damaged " + where, node.Id, way);
            }
        }

        disk.SparesLastWrite = true;
        if (way == 9)
        {
            cluster.Faults.Record("misdirected read", node.Id);
            disk.MisdirectNextRead();
        }
        else if (way == 10)
        {
            cluster.Faults.Record("old data read", node.Id);
            disk.MakeNextReadStale();
        }

        if (thenRestarts)
        {
            node.Kill(powerIsLost: false);
        }
    }

    private static bool LogIsIdle(SimulatedNode node) => node.Process is { DiskThreads.LogIsIdle: true };
}
