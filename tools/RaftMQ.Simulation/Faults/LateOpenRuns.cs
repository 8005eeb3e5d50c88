using RaftMQ.Consensus;
using RaftMQ.Queues.Entries;
using RaftMQ.Replica.Peers;
using RaftMQ.Simulation.Cluster;
using RaftMQ.Simulation.Runs;

namespace RaftMQ.Simulation.Faults;

/// <summary>
/// A copy of the request by which a process opened its run is delayed. It reaches the leader when
/// the next process of the node has a run.
/// </summary>
internal sealed class LateOpenRuns(SimulatedCluster cluster, Plan plan)
{
    private readonly Dictionary<ServerId, (ulong Process, BatchMessage Message)> _delayed = [];

    public void OnSent(SimulatedNode node, BatchMessage message)
    {
        if (!plan.IsOn(FaultKind.Duplication) || cluster.Network.IsHealthy(node.Id))
        {
            return;
        }

        if (Batch.ReadHeader(message.Entry.Span).Run == 0)
        {
            _delayed.TryAdd(message.From, (node.ProcessNumber, message));
        }
        else if (_delayed.TryGetValue(message.From, out (ulong Process, BatchMessage Message) late)
            && late.Process < node.ProcessNumber)
        {
            _delayed.Remove(message.From);
            cluster.Faults.Record("late OpenRun", node.Id);
            cluster.Network.Send(node, late.Message);
        }
    }
}
