using RaftMQ.Simulation.Cluster;
using RaftMQ.Simulation.Runs;

namespace RaftMQ.Simulation.Faults;

/// <summary>
/// Links stall for a while and then deliver all queued messages. In some simulations the links of several nodes stall one node
/// after the other (FoundationDB calls this "swizzle-clogging").
/// </summary>
internal sealed class LinkStalls
{
    private const long StepUs = 100_000;

    private readonly SimulatedCluster _cluster;
    private readonly RandomSource _random;
    private readonly int _perStepPerMillion;
    private readonly long _meanUs;

    private LinkStalls(SimulatedCluster cluster, RandomSource random)
    {
        _cluster = cluster;
        _random = random;
        _perStepPerMillion = random.OneOf<int>([2_000, 10_000, 50_000, 200_000]);
        _meanUs = random.Between(1_000, 5_000_000);
    }

    public static void Plan(SimulatedCluster cluster, Plan plan, long events)
    {
        RandomSource random = plan.RandomFor(FaultKind.LinkStall);
        if (!plan.IsOn(FaultKind.LinkStall) || plan.Nodes < 2)
        {
            return;
        }

        var stalls = new LinkStalls(cluster, random);
        stalls.Step();
        for (long left = random.Percent(10) ? random.Between(1, 3) : 0; left > 0; left--)
        {
            cluster.Faults.When(random.Between(0, events), stalls.StallNodesInTurn);
        }
    }

    private void Step()
    {
        for (int from = 1; from <= _cluster.Nodes.Count; from++)
        {
            for (int to = 1; to <= _cluster.Nodes.Count; to++)
            {
                if (from != to && _random.PerMillion(_perStepPerMillion))
                {
                    Stall(from, to, _random.Exponential(_meanUs));
                }
            }
        }

        _cluster.Faults.At(_cluster.Now + StepUs, Step);
    }

    private void StallNodesInTurn()
    {
        _cluster.Faults.Record("links stalled in turn", 0);
        for (int node = 1; node <= _cluster.Nodes.Count; node++)
        {
            if (_random.Percent(50))
            {
                int stalled = node;
                long until = _random.Between(500_000, 5_000_000);
                _cluster.Faults.At(_cluster.Now + _random.Between(0, 500_000), () => StallAll(stalled, until));
            }
        }
    }

    private void StallAll(int node, long length)
    {
        for (int other = 1; other <= _cluster.Nodes.Count; other++)
        {
            if (other != node)
            {
                Stall(node, other, length);
                Stall(other, node, length);
            }
        }
    }

    private void Stall(int from, int to, long length) =>
        _cluster.Network[from, to].StalledUntil = Math.Max(_cluster.Network[from, to].StalledUntil, _cluster.Now + length);
}
