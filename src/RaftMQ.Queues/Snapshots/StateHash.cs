using RaftMQ.Queues.Entries;
using RaftMQ.Queues.State;

namespace RaftMQ.Queues.Snapshots;

/// <summary>
/// The hash of the state: the sum of the hashes of its parts. A record is hashed in its snapshot encoding, so the hash and the
/// snapshot always cover the same fields.
/// </summary>
internal sealed class StateHash(EngineState state)
{
    private readonly PayloadWriter _writer = new();

    /// <summary>Returns the hash. Only queues that changed since the last call are hashed.</summary>
    public ulong Update() => OfAllButQueues() + state.Topology.Hash + state.Queues.UpdateHash(Of);

    /// <summary>Like <see cref="Update"/>, but hashes all queues again.</summary>
    public ulong Compute()
    {
        ulong hash = OfAllButQueues() + state.Topology.ComputeHash();
        foreach (Queue queue in state.Queues.InOrder.Concat(state.Queues.Remains))
        {
            hash += Of(queue);
        }

        return hash;
    }

    private ulong OfAllButQueues()
    {
        EngineRecord.Of(state).Write(_writer);
        ulong hash = TakeHash(Identity.Engine) + state.Consumers.Hash + state.RequestKeys.Hash + state.Accounts.Hash;
        foreach (RunInfo run in state.Runs.InOrder)
        {
            RunFormat.Write(_writer, run);
            hash += TakeHash(Identity.Run);
        }

        foreach (VirtualHostState host in state.VirtualHosts.States)
        {
            TopologyRecord.Write(_writer, host.Info, host.ServedLast);
            hash += TakeHash(Identity.VirtualHost);
        }

        foreach (Policy policy in state.Policies.InOrder)
        {
            policy.Write(_writer);
            hash += TakeHash(Identity.Policy);
        }

        return hash;
    }

    private ulong Of(Queue queue)
    {
        QueueRecord.Of(queue).Write(_writer);
        return TakeHash(Identity.Queue) + queue.Messages.Hash + queue.Ids.Hash;
    }

    private ulong TakeHash(int kind)
    {
        ulong hash = RecordHash.OfBytes(Identity.Of(kind, 0), _writer.Written.Span);
        _writer.Clear();
        return hash;
    }
}
