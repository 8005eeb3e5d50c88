namespace RaftMQ.Queues.Snapshots;

/// <summary>
/// The state of an engine at one moment. Another thread may read the snapshot while the engine applies further entries.
/// </summary>
public sealed class EngineSnapshot : IDisposable
{
    private readonly CapturedState _captured;
    private CaptureVersions? _versions;

    internal EngineSnapshot(EngineState state, ulong stateHash)
    {
        StateHash = stateHash;
        Features = state.Features;
        _versions = state.Memory.Versions;
        _versions.Begin();
        _captured = new CapturedState(state);
    }

    /// <summary>The index of the last entry that the snapshot includes.</summary>
    public ulong LastIndex => _captured.Engine.LastIndex;

    /// <summary>The log time of the last included entry, in milliseconds.</summary>
    public long LastTimeMs => _captured.Engine.NowMs;

    /// <summary>The hash of the state; see <see cref="QueueEngine.StateHash"/>.</summary>
    public ulong StateHash { get; }

    public ClusterFeatures Features { get; }

    internal CapturedState Captured => _captured;

    /// <summary>
    /// All messages of all queues and of the trash. Their contents must stay in the log.
    /// </summary>
    /// <param name="isExact">If false, one item may cover many packed messages and the bytes between them. That is
    /// faster.</param>
    public IEnumerable<Message> Messages(bool isExact = false)
    {
        // Not LINQ: with millions of messages, its iterators took a fifth of the time to load a snapshot.
        foreach (CapturedQueue queue in _captured.QueuesWithTrash)
        {
            foreach (Page<ulong, Message> leaf in queue.Ready.Leaves())
            {
                for (int i = 0; i < leaf.Count; i++)
                {
                    yield return leaf.Values[i];
                }
            }

            foreach ((_, Hold hold) in queue.Held.Items())
            {
                yield return hold.Message;
            }

            foreach ((ulong start, Block block) in queue.Blocks)
            {
                foreach (Message content in isExact ? block.Messages(start) : block.Contents(start))
                {
                    yield return content;
                }
            }
        }
    }

    /// <summary>
    /// Encodes the state lazily, in chunks. A chunk is valid until the next chunk is requested. The same state gives the same
    /// bytes on every node.
    /// </summary>
    /// <param name="chunkBytes">The approximate size of a chunk; at least 1.</param>
    public IEnumerable<ReadOnlyMemory<byte>> Encode(int chunkBytes)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(chunkBytes, 1);
        return new SnapshotEncoder(_captured, Features, chunkBytes).Encode();
    }

    /// <summary>
    /// Lets the engine reuse the captured memory. Call this method on the thread that applies entries, after the last read.
    /// </summary>
    public void Dispose()
    {
        _versions?.End();
        _versions = null;
    }
}
