using RaftMQ.Queues.Previews;
using RaftMQ.Queues.Snapshots;

namespace RaftMQ.Broker.Previews;

/// <summary>
/// Stands in for the node during a preview, and executes requests on a <see cref="ScratchEngine"/>. The copy is made for the
/// first request, so a preview that lacks a permission or is invalid costs nothing. Thread-safe.
/// <code>
/// reads the real node ──first request──▶ waits for its turn ──▶ copies ──▶ reads and changes the copy
///                                              └──────────────────┴──────────────┴── a limit ──▶ stopped
/// </code>
/// </summary>
/// <param name="real">The client's own session.</param>
internal sealed class PreviewNode(BrokerSession real) : IQueueService, IAsyncDisposable
{
    private const int MaxReleaseAttempts = 100;

    private readonly FairSemaphore _gate = new(permits: 1, permitsOfUser: 1);
    private readonly PreviewLimits _limits = real.Broker.PreviewLimits;

    private IDisposable? _turn;
    private ScratchEngine? _scratch;
    private TimeSpan _spent;
    private long _freeBytes;
    private long _allocatedBytes;

    /// <summary>Set and disposed on the replica's thread, which may run a read after its caller has given up.</summary>
    private EngineSnapshot? _snapshot;
    private bool _isReleased;

    public TimeProvider Clock => real.Node.Clock;

    public NodeStatus Status => real.Node.Status;

    public (int Count, long Bytes) RequestsInFlight => real.Node.RequestsInFlight;

    /// <summary>The limit that has stopped the preview; null if none has. All later requests are cancelled.</summary>
    public PreviewStop? Stop { get; private set; }

    /// <summary>Null if nothing was executed. Call this after the last request has ended.</summary>
    public Effects? Effects() => _scratch is { IsReady: true } ? _scratch.Effects() : null;

    public async ValueTask<OperationResult> SubmitAsync(
        QueueRequest request, IDeliveryTarget? consumer, CancellationToken cancellation)
    {
        using IDisposable entered = await _gate.TakeAsync("", cancellation);
        _scratch ??= await CopyAsync(cancellation);
        RequestResult reply = default;
        await WorkAsync(() => reply = _scratch.Apply(request.Encoded), cancellation);
        return new OperationResult(RequestOutcome.Replied, null) { Reply = reply, Index = _scratch.Engine.LastIndex };
    }

    public ValueTask<ReadResult<TValue>> ReadAsync<TValue>(Func<QueueEngine, TValue> read, CancellationToken cancellation) =>
        _scratch is null ? real.Node.ReadAsync(read, cancellation) : ReadCopyAsync(read, cancellation);

    public ValueTask<ReadResult<TValue>> ReadLocalAsync<TValue>(Func<QueueEngine, TValue> read, CancellationToken cancellation) =>
        _scratch is null ? real.Node.ReadLocalAsync(read, cancellation) : ReadCopyAsync(read, cancellation);

    public ValueTask<ReadResult<TValue>> ReadUncommittedAsync<TValue>(
        Func<QueueEngine, TValue> read, CancellationToken cancellation) =>
        _scratch is null ? real.Node.ReadUncommittedAsync(read, cancellation) : ReadCopyAsync(read, cancellation);

    public ValueTask<ReadResult<IReadOnlyList<ReceivedMessage>>> ReadMessagesAsync(
        Func<QueueEngine, Delivery[]> find, Reservation memory, ReadConsistency consistency, CancellationToken cancellation) =>
        _scratch is null ? real.Node.ReadMessagesAsync(find, memory, consistency, cancellation) : throw NoPreview();

    public ValueTask<IDisposable> ReserveAsync(PublishListRequest list, CancellationToken cancellation) => throw NoPreview();

    public string BeginReplies(Utf8Text name, ReplyTarget target) => throw NoPreview();

    public void EndReplies(Utf8Text name) => throw NoPreview();

    public ValueTask<RequestOutcome> WaitForAppendAsync(
        uint stream, long nextOffset, int waitMs, CancellationToken cancellation) => throw NoPreview();

    public ValueTask<ChangeResult> ChangeAsync(ClusterChange change, CancellationToken cancellation) => throw NoPreview();

    public IAsyncEnumerable<ReadOnlyMemory<byte>> BackupAsync(CancellationToken cancellation) => throw NoPreview();

    public async ValueTask DisposeAsync()
    {
        // The engine reuses the borrowed pages after the release, so no request may still run.
        _ = await _gate.TakeAsync("", CancellationToken.None);
        using IDisposable? turn = _turn;
        for (int i = 0; turn is not null && i < MaxReleaseAttempts; i++)
        {
            // With any other outcome, the node is stopping or is replacing its engine.
            ReadResult<bool> released = await real.Broker.Node.ReadUncommittedAsync(Release, CancellationToken.None);
            if (released.Outcome is not (RequestOutcome.Overloaded or RequestOutcome.OutcomeUnknown))
            {
                break;
            }

            await Task.Delay(BrokerSession.RetryInterval, Scheduler.Current.Stopwatch);
        }

        bool Release(QueueEngine state)
        {
            _snapshot?.Dispose();
            return _isReleased = true;
        }
    }

    private static NotSupportedException NoPreview() => new("only requests to the queue engine have a preview");

    private async Task<ScratchEngine> CopyAsync(CancellationToken cancellation)
    {
        StopIf(Stop is not null, default);
        _turn ??= await TakeTurnAsync(cancellation);
        ByteBudget memory = real.Broker.Memory;
        StopIf(memory.IsUnderPressure, PreviewStop.Memory);
        (EngineSnapshot? snapshot, long nowMs) = await real.ScanAsync(
            state => (_isReleased || state.HasUnloadedTrash ? null : _snapshot ??= state.Capture(), real.NowMsOf(state)),
            isLarge: false);
        StopIf(snapshot is null, PreviewStop.Memory);
        _freeBytes = Math.Min(_limits.MaxBytes, memory.Limit - memory.UsedBytes) - ScratchEngine.BytesOfCopy(snapshot!);

        var scratch = new ScratchEngine(snapshot!, nowMs);
        await ContinueAsync(scratch, cancellation);
        return scratch;
    }

    private async Task<IDisposable> TakeTurnAsync(CancellationToken cancellation)
    {
        using var timeout = new CancellationTokenSource(_limits.MaxWait, Scheduler.Current.Stopwatch);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellation, timeout.Token);
        try
        {
            return await real.Broker.Previews.TakeAsync(real.Caller.Login.User, either.Token);
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            Stop = PreviewStop.Busy;
            throw;
        }
    }

    private Task WorkAsync(Action apply, CancellationToken cancellation)
    {
        StopIf(Stop is not null, default);
        long allocated = GC.GetAllocatedBytesForCurrentThread();
        long began = Scheduler.Current.Stopwatch.GetTimestamp();
        apply();
        _spent += Scheduler.Current.Stopwatch.GetElapsedTime(began);
        _allocatedBytes += GC.GetAllocatedBytesForCurrentThread() - allocated;
        return ContinueAsync(_scratch!, cancellation);
    }

    /// <summary>
    /// Runs the remaining work of the copy within the limits of time and memory. The pauses count as time, too, because other
    /// previews wait meanwhile. Allocations are measured only after the copy exists: copying allocates much garbage, so the size
    /// of the copy is estimated instead.
    /// </summary>
    private async Task ContinueAsync(ScratchEngine scratch, CancellationToken cancellation)
    {
        for (bool hasWork = true; hasWork;)
        {
            cancellation.ThrowIfCancellationRequested();

            // Most allocations are garbage. The copy cannot keep more than its state is charged.
            long keptBytes = scratch.IsCopied ? Math.Min(_allocatedBytes, scratch.Engine.MemoryBytesWithTrash) : 0;
            StopIf(keptBytes > _freeBytes || real.Broker.Memory.IsUnderPressure, PreviewStop.Memory);
            StopIf(_spent >= _limits.MaxWork, PreviewStop.Time);
            long allocated = GC.GetAllocatedBytesForCurrentThread();
            long began = Scheduler.Current.Stopwatch.GetTimestamp();
            bool isMeasured = scratch.IsCopied;
            hasWork = scratch.Continue();
            _allocatedBytes += isMeasured ? GC.GetAllocatedBytesForCurrentThread() - allocated : 0;
            await TimeSlices.YieldAsync();
            _spent += Scheduler.Current.Stopwatch.GetElapsedTime(began);
        }
    }

    private void StopIf(bool isReached, PreviewStop limit)
    {
        if (isReached)
        {
            Stop ??= limit;
            throw new OperationCanceledException();
        }
    }

    private async ValueTask<ReadResult<TValue>> ReadCopyAsync<TValue>(
        Func<QueueEngine, TValue> read, CancellationToken cancellation)
    {
        using IDisposable entered = await _gate.TakeAsync("", cancellation);
        return new ReadResult<TValue>(RequestOutcome.Replied, _scratch!.Engine.LastIndex, null, read(_scratch.Engine));
    }
}
