using RaftMQ.Consensus;
using RaftMQ.Queues.Entries;
using RaftMQ.Replica.Peers;
using RaftMQ.Simulation.Cluster;
using RaftMQ.Simulation.Runs;

namespace RaftMQ.Simulation.Faults;

/// <summary>
/// Delays a copy of the OpenRun request of a process. The copy reaches the leader after the next process of the node has opened a
/// run.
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
