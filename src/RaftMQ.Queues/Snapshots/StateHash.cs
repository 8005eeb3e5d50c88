namespace RaftMQ.Queues.Snapshots;

/// <summary>
/// The hash of the state: the sum of the hashes of its parts. A record is hashed in its snapshot encoding, so the hash and the
/// snapshot always cover the same fields.
/// </summary>
internal sealed class StateHash(EngineState state)
{
    private readonly PayloadWriter _writer = new();

    /// <summary>
    /// Returns the hash. A node reads it after each turn, so the time must not grow with the state: the tables keep their sums,
    /// and only queues that changed since the last call are hashed.
    /// </summary>
    public ulong Update() => OfSmallParts() + state.Topology.Hash + state.VirtualHosts.Hash + state.Policies.Hash
        + state.RequestKeys.Hash + state.Queues.UpdateHash(Of) + state.Trash.UpdateHash(Of);

    /// <summary>Like <see cref="Update"/>, but does not trust the sums that the tables keep.</summary>
    public ulong Compute()
    {
        ulong hash = OfSmallParts() + state.Topology.ComputeHash() + state.VirtualHosts.ComputeHash()
            + state.Policies.ComputeHash() + state.RequestKeys.ComputeHash();
        foreach (Queue queue in state.Queues.InOrder.Concat(state.Queues.PendingCleanup))
        {
            hash += Of(queue);
        }

        return state.Trash.InOrder.Aggregate(hash, (sum, entry) => sum + Of(entry));
    }

    /// <summary>A message has the same hash in the trash as in its queue. So the parts are hashed once more.</summary>
    public ulong Of(TrashEntry entry)
    {
        ulong ofQueue = entry.Queue is null ? 0 : Of(entry.Queue);
        ulong ofDefinitions = entry.Bindings.Hash + entry.Definitions.Hash;
        entry.Record.Write(_writer);
        return RecordHash.Of(HashSeeds.Trash, RecordHash.Take(HashSeeds.Trash, _writer), ofQueue, ofDefinitions);
    }

    public ulong Of(Queue queue)
    {
        QueueRecord.Of(queue).Write(_writer);
        return RecordHash.Take(HashSeeds.Queue, _writer) + queue.Messages.Hash + queue.Ids.Hash + queue.Offsets.Hash
            + queue.PacketIds.Hash + queue.Scans.Hash;
    }

    private ulong OfSmallParts()
    {
        SnapshotScalars.Of(state).Write(_writer);
        ulong hash = RecordHash.Take(HashSeeds.Engine, _writer) + state.Consumers.Hash + state.Pools.Hash + state.Accounts.Hash;
        hash += state.ImportHistory.Hash;
        hash += state.Memory.WaitingLists.Hash + (state.Trash.IsUsed ? RecordHash.Of(HashSeeds.Trash, state.Trash.NextId) : 0);
        hash += state.Features.HashesVersion ? RecordHash.Of(HashSeeds.Version, (ulong)state.Features.Version) : 0;
        foreach (NodeRunInfo run in state.Runs.InOrder)
        {
            RunFormat.Write(_writer, run);
            hash += RecordHash.Take(HashSeeds.Run, _writer);
        }

        return hash;
    }
}
