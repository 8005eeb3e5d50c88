namespace RaftMQ.Queues.Snapshots;

/// <summary>
/// A dry run of <see cref="QueueEngine.Restore"/> (src/RaftMQ.Storage/README.md#snapshot-checks). The check decodes every record,
/// validates the references between records, and compares the size and the hash of the state. The check keeps bitmaps of the
/// positions in one queue, and about 50 bytes for each queue, exchange, binding, policy and shared body. Only consumers and
/// accounts stay in memory.
/// </summary>
/// <param name="stateHash">The hash that the state must have.</param>
/// <param name="checkedUpTo">The last entry of an earlier snapshot that has passed. Its blocks are not decoded again.</param>
public sealed class SnapshotCheck(ulong stateHash, ClusterFeatures features, ulong checkedUpTo = 0)
{
    private readonly SnapshotDecoder _decoder = new(features, isDryRun: true) { VerifiedUpTo = checkedUpTo };

    /// <summary>Checks the next chunk of <see cref="EngineSnapshot.Encode"/>.</summary>
    /// <exception cref="FormatException">A restore would fail.</exception>
    public void Add(ReadOnlyMemory<byte> chunk) => _decoder.Add(chunk);

    /// <summary>Call after the last chunk.</summary>
    /// <returns>The index and the log time of the last entry that the state includes.</returns>
    /// <exception cref="FormatException">A restore would fail.</exception>
    public (ulong LastIndex, long LastTimeMs) Complete()
    {
        EngineState state = _decoder.Complete(stateHash);
        return (state.LastIndex, state.NowMs);
    }
}
