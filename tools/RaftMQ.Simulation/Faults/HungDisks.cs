using RaftMQ.Replica.Peers;
using RaftMQ.Simulation.Cluster;
using RaftMQ.Simulation.Runs;

namespace RaftMQ.Simulation.Faults;

/// <summary>Disks complete no writes, or no reads, for up to six seconds.</summary>
internal static class HungDisks
{
    public static void Plan(SimulatedCluster cluster, Plan plan, long events)
    {
        RandomSource random = plan.RandomFor(FaultKind.HungDisk);
        for (long left = plan.IsOn(FaultKind.HungDisk) ? random.Between(1, 4) : 0; left > 0; left--)
        {
            (SimulatedNode drawn, bool hitsLeader) = (cluster.Nodes[(int)random.Between(1, plan.Nodes)], random.Percent(40));
            Stall hang = DrawHang(random);
            long lengthUs = random.Between(1_000, 6_000_000);
            cluster.Faults.When(random.Between(0, events), () =>
            {
                SimulatedNode node = (hitsLeader ? SimulatedCluster.LeaderOf(cluster.Nodes) : null) ?? drawn;
                cluster.Faults.Record("disk hangs", node.Id, (long)hang);
                node.SetHang(hang);
                cluster.Faults.At(cluster.Now + lengthUs, () => node.SetHang(Stall.None));
            });
        }
    }

    public static Stall DrawHang(RandomSource random) => random.Percent(50) ? Stall.Writes : Stall.Reads;
}
