using RaftMQ.Consensus;
using RaftMQ.Replica.Requests;
using RaftMQ.Simulation.Cluster;

namespace RaftMQ.Simulation.Faults;

/// <summary>
/// Delays the start of some new nodes until more nodes are added. The new nodes then catch up at the same time, and become voters
/// in one joint configuration. The old and the new voters of this configuration have few nodes in common.
/// </summary>
internal sealed class ConcurrentAdditions(SimulatedCluster cluster, RandomSource random)
{
    private const int MaxCount = 3;

    private readonly HashSet<int> _held = [];

    /// <summary>
    /// Sometimes stops the node that a change adds. The node stays down until <see cref="StartWhenAdded"/> starts it.
    /// </summary>
    public void DelaySome(ClusterChange change)
    {
        if (change.AddedNode is { } comes && random.Percent(60))
        {
            SimulatedNode node = cluster.Nodes[(int)comes.Value];
            node.StaysDown = true;
            node.Kill(powerIsLost: false);
            _held.Add(node.Id);
        }
    }

    public void StartWhenAdded(Membership membership)
    {
        int named = _held.Count(node => membership.Find(new NodeId((uint)node)) is not null);
        if (_held.Count > 0 && (named >= MaxCount || random.Percent(named > 1 ? 70 : 10)))
        {
            cluster.Faults.Record("new nodes started together", named);
            foreach (int node in _held.Order())
            {
                cluster.Nodes[node].StaysDown = false;
                cluster.Nodes[node].Start();
            }

            _held.Clear();
        }
    }
}
