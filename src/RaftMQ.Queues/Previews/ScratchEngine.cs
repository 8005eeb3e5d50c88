namespace RaftMQ.Queues.Previews;

/// <summary>
/// A private copy of an engine, on which a dry run executes changes with the real rules (src/RaftMQ.Broker/README.md#previews).
/// Log time stands still in the copy, so that only the changes have effects. Call <see cref="Continue"/> until it returns false,
/// both before the first <see cref="Apply"/> and after each one.
/// </summary>
/// <remarks>
/// The copy borrows the pages of messages and keys from the snapshot, and copies a page only to change it. So the snapshot must
/// stay open as long as the copy is used.
/// </remarks>
public sealed class ScratchEngine
{
    private const int ChunkBytes = 32 * 1024;

    /// <summary>The memory for one held message in the two indexes that the copy builds, in bytes.</summary>
    private const int IndexBytes = 48;

    /// <summary>No node has this id, so the run of the copy ends no other run.</summary>
    private const uint NoNode = 0;

    private readonly EngineSnapshot _snapshot;
    private readonly long _nowMs;
    private readonly EngineResults _results = new();
    private readonly BatchWriter _writer = new();

    private (SnapshotDecoder Decoder, IEnumerator<ReadOnlyMemory<byte>> Chunks)? _copying;
    private QueueEngine? _engine;
    private Baseline? _baseline;
    private uint _run;

    /// <param name="nowMs">The current log time. The last entry of an idle cluster is much older.</param>
    public ScratchEngine(EngineSnapshot snapshot, long nowMs) =>
        (_snapshot, _nowMs) = (snapshot, Math.Max(nowMs, snapshot.LastTimeMs));

    /// <summary>The copy. Use it only to read.</summary>
    public QueueEngine Engine => _engine ?? throw new InvalidOperationException("the copy is not complete");

    public bool IsCopied => _engine is not null;

    /// <summary>Whether the copy is complete, and has finished the work that the captured engine still had to do.</summary>
    public bool IsReady => _baseline is not null;

    /// <summary>An upper bound for the memory of a copy before its first change, in bytes.</summary>
    public static long BytesOfCopy(EngineSnapshot snapshot)
    {
        CapturedState state = snapshot.Captured;
        long borrowed = BytesOf(state.RequestKeys) + state.QueuesWithTrash.Sum(queue =>
            (queue.Ready.Count * Footprint.Message) + (queue.Held.Count * (Footprint.Message - IndexBytes))
            + (queue.Origins.Count * Footprint.OriginReference) + BytesOf(queue.Ids)
            + queue.PackedMemoryBytes);
        return state.Engine.MemoryBytes - borrowed;

        static long BytesOf(CapturedKeys[] keys) => keys.Sum(generation => generation.Records.Count) * Footprint.Key;
    }

    /// <summary>Copies one chunk, or does a bounded part of the work that a change has left, as a leader would.</summary>
    /// <returns>False if nothing was left to do.</returns>
    public bool Continue()
    {
        if (_engine is null)
        {
            CopyChunk();
        }
        else if (_engine.NextAdvanceMs <= _nowMs)
        {
            ApplyEntry(BatchWriter.Alone(new AdvanceTime { ServingSinceMs = _nowMs }));
        }
        else
        {
            _baseline ??= new Baseline(_engine);
            return false;
        }

        return true;
    }

    /// <param name="request">The output of <see cref="Request.Encode"/>.</param>
    public RequestResult Apply(ReadOnlyMemory<byte> request)
    {
        Invariant.Require(IsReady, "earlier work does not count as an effect");
        _writer.TryAdd(request);
        return ApplyEntry(_writer.Complete(_run, Engine.FindRun(_run)!.Value.LastBatch + 1));
    }

    /// <summary>What all requests have changed so far. The copy must be ready.</summary>
    public Effects Effects() => _baseline!.CompareWith(Engine);

    private void CopyChunk()
    {
        (SnapshotDecoder decoder, IEnumerator<ReadOnlyMemory<byte>> chunks) =
            _copying ??= (SnapshotDecoder.BorrowingFrom(_snapshot), _snapshot.Encode(ChunkBytes).GetEnumerator());
        if (chunks.MoveNext())
        {
            decoder.Add(chunks.Current);
            return;
        }

        _engine = new QueueEngine(decoder.Complete(_snapshot.StateHash));
        _copying = null;
        chunks.Dispose();
        _run = ApplyEntry(BatchWriter.Alone(new OpenRun(NoNode, _engine.LastRunOf(NoNode)?.Id ?? 0, Nonce: 0))).RunOpened.Id;
        ResumeDeadLetters();
    }

    private RequestResult ApplyEntry(byte[] payload)
    {
        Engine.Apply(new CommittedEntry(Engine.LastIndex + 1, _nowMs, payload) { IsChecked = true }, _results);
        if (_results.DeadLetters.Contains(DeadLetterOutcome.NoWorkLeft))
        {
            ResumeDeadLetters();
        }

        return _results.Requests[0];
    }

    /// <summary>
    /// Dead letters that exceed the work limit of a log entry are postponed to the next millisecond. Time stands still in the
    /// copy, so this method makes them due now.
    /// </summary>
    private void ResumeDeadLetters()
    {
        QueueTable queues = Engine.State.Queues;
        foreach (Queue queue in queues.InOrder.Where(queue => queue.NextDeadLetterMs == _nowMs + 1))
        {
            queue.DeadLettersDueMs = _nowMs;
            queues.Reindex(queue);
        }
    }
}
