namespace RaftMQ.Broker.Session;

/// <summary>
/// The node as one user reaches it. Each read passes the <see cref="ReadPacer"/>. The broker keeps no other reference to its
/// node, so no feature and no protocol can run a read on the replica's thread without being charged for it.
/// </summary>
internal sealed class PacedNode(IQueueService node, ReadPacer pacer, string user) : IQueueService
{
    public TimeProvider Clock => node.Clock;

    public TimeProvider StatusClock => node.StatusClock;

    public NodeStatus Status => node.Status;

    public (int Count, long Bytes) RequestsInFlight => node.RequestsInFlight;

    /// <summary>The same node, with reads that are charged to another user.</summary>
    public PacedNode For(string other) => new(node, pacer, other);

    /// <summary>Runs a read that is known to be expensive. It always waits for its turn.</summary>
    /// <param name="read">Passes the scan to the node, once or in <see cref="Steps"/>.</param>
    /// <param name="isLast">Whether a step is the last one; null for a single read.</param>
    public Task<TResult> ScanAsync<TFound, TResult>(
        Func<QueueEngine, TFound> scan, Func<IQueueService, Func<QueueEngine, TFound>, ValueTask<TResult>> read,
        Predicate<TFound>? isLast, CancellationToken cancellation) =>
        pacer.RunInTurnAsync(user, scan, timed => read(node, timed), isLast, cancellation);

    public ValueTask<ReadResult<TValue>> ReadAsync<TValue>(Func<QueueEngine, TValue> read, CancellationToken cancellation) =>
        PaceAsync<TValue, TValue>(read, default!, ReadConsistency.Linearizable, ReadValueAsync, cancellation);

    public ValueTask<ReadResult<TValue>> ReadLocalAsync<TValue>(Func<QueueEngine, TValue> read, CancellationToken cancellation) =>
        PaceAsync<TValue, TValue>(read, default!, ReadConsistency.Local, ReadValueAsync, cancellation);

    public ValueTask<ReadResult<TValue>> ReadUncommittedAsync<TValue>(
        Func<QueueEngine, TValue> read, CancellationToken cancellation) =>
        PaceAsync<TValue, TValue>(read, default!, ReadConsistency.Uncommitted, ReadValueAsync, cancellation);

    public ValueTask<ReadResult<IReadOnlyList<ReceivedMessage>>> ReadMessagesAsync(
        Func<QueueEngine, Delivery[]> find, Reservation memory, ReadConsistency consistency, CancellationToken cancellation) =>
        PaceAsync<Delivery[], IReadOnlyList<ReceivedMessage>>(
            find, [], consistency, (paced, local, token) => node.ReadMessagesAsync(paced, memory, local, token), cancellation);

    public ValueTask<IDisposable> ReserveAsync(PublishListRequest list, CancellationToken cancellation) =>
        node.ReserveAsync(list, cancellation);

    public ValueTask<OperationResult> SubmitAsync(
        QueueRequest request, IDeliveryTarget? consumer, CancellationToken cancellation) =>
        node.SubmitAsync(request, consumer, cancellation);

    public string BeginReplies(Utf8Text name, ReplyTarget target) => node.BeginReplies(name, target);

    public void EndReplies(Utf8Text name) => node.EndReplies(name);

    public ValueTask<RequestOutcome> WaitForAppendAsync(
        uint stream, long nextOffset, int waitMs, CancellationToken cancellation) =>
        node.WaitForAppendAsync(stream, nextOffset, waitMs, cancellation);

    public ValueTask<ChangeResult> ChangeAsync(ClusterChange change, CancellationToken cancellation) =>
        node.ChangeAsync(change, cancellation);

    public IAsyncEnumerable<ReadOnlyMemory<byte>> BackupAsync(CancellationToken cancellation) => node.BackupAsync(cancellation);

    private ValueTask<ReadResult<TValue>> ReadValueAsync<TValue>(
        Func<QueueEngine, TValue> read, ReadConsistency consistency, CancellationToken cancellation) =>
        consistency == ReadConsistency.Linearizable ? node.ReadAsync(read, cancellation)
        : consistency == ReadConsistency.Local ? node.ReadLocalAsync(read, cancellation)
        : node.ReadUncommittedAsync(read, cancellation);

    /// <summary>
    /// The debt is checked on the replica's thread, because thousands of reads may be submitted before the first one is measured.
    /// </summary>
    /// <param name="nothing">What a skipped read finds.</param>
    private async ValueTask<ReadResult<TValue>> PaceAsync<TFound, TValue>(
        Func<QueueEngine, TFound> read, TFound nothing, ReadConsistency consistency,
        Func<Func<QueueEngine, TFound>, ReadConsistency, CancellationToken, ValueTask<ReadResult<TValue>>> submit,
        CancellationToken cancellation)
    {
        bool isSkipped = false;
        ReadResult<TValue> first = await submit(RunOrSkip, consistency, cancellation);
        if (!isSkipped || first.Outcome != RequestOutcome.Replied)
        {
            return first;
        }

        // The first attempt has already confirmed the read with the leader, so a local read is now recent enough. The exception
        // is a node that repairs itself and restarts with an older state; the check of the index below detects that.
        ReadConsistency local = consistency == ReadConsistency.Linearizable ? ReadConsistency.Local : consistency;
        ReadResult<TValue> next = first;
        while (isSkipped && next.Outcome == RequestOutcome.Replied)
        {
            isSkipped = false;
            using var waiting = CancellationTokenSource.CreateLinkedTokenSource(cancellation, pacer.RepaymentOf(user));
            try
            {
                next = await pacer.RunInTurnAsync(user, read, timed => submit(timed, local, cancellation), null, waiting.Token);
            }
            catch (OperationCanceledException)
            {
                next = cancellation.IsCancellationRequested ? new ReadResult<TValue>(RequestOutcome.Cancelled, 0, first.Leader)
                    : await submit(RunOrSkip, local, cancellation);
            }
        }

        bool isStale = next.Outcome == RequestOutcome.Replied && next.Index < first.Index;
        return isStale ? new ReadResult<TValue>(RequestOutcome.NotReady, 0, next.Leader) : next;

        TFound RunOrSkip(QueueEngine state)
        {
            TFound found = nothing;
            isSkipped = !pacer.TryRun(user, read, state, ref found);
            return found;
        }
    }
}
