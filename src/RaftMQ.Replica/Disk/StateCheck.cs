namespace RaftMQ.Replica.Disk;

/// <summary>
/// Checks that <see cref="RestoredState"/> would accept a snapshot, without building the state (docs/decisions/0069).
/// </summary>
public sealed class StateCheck : IStateCheck
{
    private readonly SnapshotMetadata _metadata;
    private readonly SnapshotCheck _queues;

    private StateCheck(SnapshotMetadata metadata)
    {
        RestoredState.RequireConfigurations(metadata);
        _metadata = metadata;
        _queues = new SnapshotCheck(metadata.StateHash, RestoredState.FeaturesOf(metadata));
    }

    /// <inheritdoc cref="StateCheckFactory"/>
    public static IStateCheck? For(SnapshotMetadata metadata) =>
        ClusterVersions.OfThisProgram.Include(RestoredState.FeaturesOf(metadata).Version) ? new StateCheck(metadata) : null;

    public void Add(ReadOnlyMemory<byte> chunk) => _queues.Add(chunk);

    public void Complete()
    {
        (ulong lastIndex, long lastTimeMs) = _queues.Complete();
        RestoredState.RequireNotNewer(_metadata, lastIndex, lastTimeMs);
    }

    /// <summary>
    /// Passes the chunks of a new snapshot on. If the snapshot could not be restored, the enumeration throws a
    /// <see cref="FormatException"/> before it ends.
    /// </summary>
    internal static IEnumerable<ReadOnlyMemory<byte>> Checked(SnapshotMetadata metadata, IEnumerable<ReadOnlyMemory<byte>> chunks)
    {
        var check = new StateCheck(metadata);
        foreach (ReadOnlyMemory<byte> chunk in chunks)
        {
            check.Add(chunk);
            yield return chunk;
        }

        check.Complete();
    }
}
