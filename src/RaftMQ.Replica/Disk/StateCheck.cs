namespace RaftMQ.Replica.Disk;

/// <summary>
/// Checks that <see cref="RestoredState"/> would accept a snapshot, without building the state
/// (src/RaftMQ.Storage/README.md#snapshot-checks).
/// </summary>
public sealed class StateCheck : IStateCheck
{
    private readonly SnapshotMetadata _metadata;
    private readonly SnapshotCheck _queues;

    private StateCheck(SnapshotMetadata metadata, LogIndex checkedUpTo = default)
    {
        RestoredState.RequireConfigurations(metadata);
        _metadata = metadata;
        _queues = new SnapshotCheck(metadata.StateHash, RestoredState.FeaturesOf(metadata), checkedUpTo.Value);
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
    /// <param name="checkedUpTo">The last entry of the previous snapshot.</param>
    internal static IEnumerable<ReadOnlyMemory<byte>> Checked(
        SnapshotMetadata metadata, IEnumerable<ReadOnlyMemory<byte>> chunks, LogIndex checkedUpTo = default)
    {
        var check = new StateCheck(metadata, checkedUpTo);
        using IEnumerator<ReadOnlyMemory<byte>> encoder = chunks.GetEnumerator();
        while (check.TryAddNext(encoder))
        {
            yield return encoder.Current;
        }
    }

    /// <summary>A bug of the encoder must not end the node either, because it would end all nodes.</summary>
    private bool TryAddNext(IEnumerator<ReadOnlyMemory<byte>> encoder)
    {
        try
        {
            if (!encoder.MoveNext())
            {
                Complete();
                return false;
            }

            Add(encoder.Current);
            return true;
        }
        catch (SystemException failure) when (failure is not FormatException)
        {
            throw new FormatException($"the state could not be encoded and checked: {failure.Message}", failure);
        }
    }
}
