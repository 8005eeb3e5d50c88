using RaftMQ.Simulation.Cluster;
using RaftMQ.Simulation.Disk;
using RaftMQ.Simulation.Runs;

namespace RaftMQ.Simulation.Faults;

/// <summary>Some disks or all disks are full for a while. A full disk may have a little space left.</summary>
internal static class FullDisks
{
    private const long TickUs = 10_000;

    public static void Plan(SimulatedCluster cluster, Plan plan, long events)
    {
        RandomSource random = plan.RandomFor(FaultKind.FullDisk);
        if (!plan.IsOn(FaultKind.FullDisk))
        {
            return;
        }

        for (long left = random.Between(1, 2); left > 0; left--)
        {
            (bool all, ulong which, long length, long room) =
                (random.Percent(50), random.Next(), random.Between(50, 500), random.Below(3) * plan.Wal.SegmentBytes);
            cluster.Faults.When(
                random.Between(0, events * 2 / 3), () => Fill(cluster, all ? ulong.MaxValue : which, length * TickUs, room));
        }
    }

    private static void Fill(SimulatedCluster cluster, ulong which, long length, long room)
    {
        foreach (SimulatedNode node in cluster.Nodes)
        {
            if ((which >> node.Id & 1) == 1)
            {
                SimulatedDisk disk = node.Disk;
                disk.CapacityBytes = disk.UsedBytes + room;
                cluster.Faults.Record("disk full", node.Id, room);
                cluster.Faults.At(cluster.Now + length, () => disk.CapacityBytes = long.MaxValue);
            }
        }
    }
}
