using RaftMQ.Simulation.Cluster;
using RaftMQ.Simulation.Runs;

namespace RaftMQ.Simulation.Faults;

/// <summary>
/// Partitions the network in one of five shapes: random sides, one node alone, the leader alone, two halves with one node that
/// reaches both, or a ring of overlapping majorities. Half of the partitions cut only one direction. Messages are dropped
/// silently.
/// </summary>
internal sealed class Partitions
{
    private const long StepUs = 10_000;

    private readonly SimulatedCluster _cluster;
    private readonly RandomSource _random;
    private readonly int _startsPerMillion;
    private readonly int _healsPerMillion;
    private readonly long _shortest;
    private readonly List<(int From, int To)> _cut = [];
    private long _mayHealAt;

    private Partitions(SimulatedCluster cluster, RandomSource random)
    {
        _cluster = cluster;
        _random = random;
        _startsPerMillion = random.OneOf<int>([500, 2_000, 8_000, 30_000]);
        _healsPerMillion = (int)random.Between(10_000, 100_000);
        _shortest = random.Between(100, 200) * StepUs;
    }

    public static void Plan(SimulatedCluster cluster, Plan plan)
    {
        if (plan.IsOn(FaultKind.Partition) && plan.Nodes > 1)
        {
            new Partitions(cluster, plan.RandomFor(FaultKind.Partition)).Step();
        }
    }

    private void Step()
    {
        if (_cut.Count == 0 && _random.PerMillion(_startsPerMillion))
        {
            Cut();
        }
        else if (_cut.Count > 0 && _cluster.Now >= _mayHealAt && _random.PerMillion(_healsPerMillion))
        {
            Heal();
        }

        _cluster.Faults.At(_cluster.Now + StepUs, Step);
    }

    private void Cut()
    {
        int nodes = _cluster.Nodes.Count;
        int shape = _random.Below(5);
        int center = shape == 2 ? Leader() : (int)_random.Between(1, nodes);
        ulong sides = _random.Next();
        bool oneWay = _random.Percent(50);
        for (int from = 1; from <= nodes; from++)
        {
            for (int to = 1; to <= nodes; to++)
            {
                bool isCut = from != to && shape switch
                {
                    0 => Side(sides, from) != Side(sides, to),
                    1 or 2 => from == center || to == center,
                    3 => from != center && to != center && Side(sides, from) != Side(sides, to),
                    _ => Distance(from, to, nodes) > ((nodes / 2) + 1) / 2,
                };
                bool isWanted = !oneWay
                    || (shape is 1 or 2 ? Side(sides, 0) == (from == center) : Side(sides, from) || !Side(sides, to));
                if (isCut && isWanted)
                {
                    _cluster.Network[from, to].Cuts++;
                    _cut.Add((from, to));
                }
            }
        }

        _mayHealAt = _cluster.Now + _shortest;
        _cluster.Faults.Record(oneWay ? "cut one way" : "cut", shape, center);
    }

    private void Heal()
    {
        foreach ((int from, int to) in _cut)
        {
            _cluster.Network[from, to].Cuts--;
        }

        _cluster.Faults.Record("healed", _cut.Count);
        _cut.Clear();
    }

    private int Leader() => _cluster.Nodes.FirstOrDefault(node => node.Replica?.Core.Role == Consensus.Role.Leader)?.Id ?? 1;

    private static bool Side(ulong sides, int node) => (sides >> node & 1) == 1;

    private static int Distance(int a, int b, int nodes)
    {
        int along = Math.Abs(a - b);
        return Math.Min(along, nodes - along);
    }
}
