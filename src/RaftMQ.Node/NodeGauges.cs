namespace RaftMQ.Node;

/// <summary>The current use of the resources that have a limit, in the queues and in the node.</summary>
/// <param name="UncommittedEntries">On a leader: the number of uncommitted entries.</param>
/// <param name="MemoryBytes">The size of the state (<see cref="RaftMQ.Queues.QueueEngine.MemoryBytes"/>).</param>
/// <param name="FreeBytes">The remaining space for log entries.</param>
public readonly record struct NodeGauges(
    int Queues, long Bytes, int RequestKeys, int UncommittedEntries, long UncommittedBytes,
    long MemoryBytes, long FolderBytes, long FreeBytes)
{
    public long Exchanges { get; init; }

    public long Bindings { get; init; }

    public long Consumers { get; init; }

    public long Policies { get; init; }

    public long Offsets { get; init; }

    public long DeduplicationIds { get; init; }

    /// <inheritdoc cref="QueueReplica.ErasedUpTo"/>
    public ulong ErasedUpTo { get; init; }

    internal static NodeGauges Of(QueueReplica replica, long folderBytes)
    {
        (int entries, long bytes) = replica.Core.Role == Role.Leader ? replica.Core.Uncommitted : default;
        return new NodeGauges(
            replica.Machine.QueueCount, replica.Machine.MessageBytes, replica.Machine.RequestKeyCount, entries, bytes,
            replica.Machine.MemoryBytes, folderBytes, replica.Space.FreeBytes)
        {
            Exchanges = replica.Machine.Used(Resource.Exchanges),
            Bindings = replica.Machine.Used(Resource.Bindings),
            Consumers = replica.Machine.Used(Resource.Consumers),
            Policies = replica.Machine.Used(Resource.Policies),
            Offsets = replica.Machine.Used(Resource.Offsets),
            DeduplicationIds = replica.Machine.Used(Resource.DeduplicationIds),
            ErasedUpTo = replica.ErasedUpTo.Value,
        };
    }
}

/// <summary>The metrics of the two disk threads.</summary>
internal readonly record struct DiskGauges(long Syncs, long FolderBytes);
