namespace RaftMQ.Node;

/// <summary>
/// The operations that the broker needs from a node. <see cref="RaftNode"/> implements them; tests wrap it to inject
/// faults. All members are thread-safe. A cancelled token means that the client has disconnected.
/// </summary>
public interface IQueueService
{
    /// <summary>The clock of everything that the broker does for its clients: heartbeats, timeouts, retries, tokens.</summary>
    TimeProvider Clock { get; }

    /// <summary>The clock of the timeouts after which a status or a metric is reported without the queues.</summary>
    TimeProvider StatusClock => Clock;

    /// <summary>The current state of the node. Never blocks.</summary>
    NodeStatus Status { get; }

    int MaxMessageBytes => Status.Limits?.MaxMessageBytes ?? MessageContent.MaxBodyBytes;

    (int Count, long Bytes) RequestsInFlight { get; }

    /// <summary>
    /// Waits for space in the <see cref="RequestWindow"/>, for a list of publishes that prefers backpressure to a refusal.
    /// </summary>
    /// <returns>The <see cref="PublishListRequest.Reservation"/>. Dispose it once, when the list's result is taken. So the window
    /// also bounds the results that wait for a slow publisher.</returns>
    ValueTask<IDisposable> ReserveAsync(PublishListRequest list, CancellationToken cancellation);

    /// <summary>
    /// Executes a request. The task ends at the latest at the request timeout, or when a long poll expires. A request without a
    /// reservation is refused while the <see cref="RequestWindow"/> is full.
    /// </summary>
    /// <param name="request">The request. The caller must not change its bytes afterwards.</param>
    /// <param name="consumer">The consumer that the request subscribes or cancels, if any.</param>
    /// <param name="cancellation">
    /// Drops a request that was not sent to the leader yet. If a receive request gets messages after the cancellation, they
    /// return to their queue.
    /// </param>
    ValueTask<OperationResult> SubmitAsync(QueueRequest request, IDeliveryTarget? consumer, CancellationToken cancellation);

    /// <summary>Receives the direct replies to one client, until <see cref="EndReplies"/>.</summary>
    /// <param name="name">The name of the client in <see cref="DirectReply"/>.</param>
    /// <returns>The routing key on the default exchange that leads to the client.</returns>
    string BeginReplies(Utf8Text name, ReplyTarget target);

    /// <summary>Stops the direct replies to a client that has disconnected.</summary>
    void EndReplies(Utf8Text name);

    /// <summary>Reads the queues. The read is linearizable on every node.</summary>
    /// <param name="read">Runs on the replica thread. It must be fast and change nothing.</param>
    ValueTask<ReadResult<TValue>> ReadAsync<TValue>(Func<QueueEngine, TValue> read, CancellationToken cancellation);

    /// <summary>
    /// Reads the local state of the queues, which may be stale. The read needs no leader, and is refused during recovery. The
    /// request limit does not apply, so that an overloaded node can still be observed.
    /// </summary>
    /// <inheritdoc cref="ReadAsync"/>
    ValueTask<ReadResult<TValue>> ReadLocalAsync<TValue>(Func<QueueEngine, TValue> read, CancellationToken cancellation);

    /// <summary>Like <see cref="ReadLocalAsync"/>, with <see cref="ReadConsistency.Uncommitted"/>.</summary>
    /// <inheritdoc cref="ReadAsync"/>
    ValueTask<ReadResult<TValue>> ReadUncommittedAsync<TValue>(Func<QueueEngine, TValue> read, CancellationToken cancellation);

    /// <summary>Reads messages with their payloads, and leaves them in their queue.</summary>
    /// <param name="find">Runs on the replica thread. It must be fast, change nothing, and select a few MiB at most.</param>
    /// <param name="memory">
    /// Grows to the size of the payloads before they are loaded. Keep it as long as any part of a payload. If it cannot grow, the
    /// read ends with <see cref="NodeLimit.ReceivedBytes"/>; see <see cref="Reservation.WaitForPayloadsAsync"/>.
    /// </param>
    ValueTask<ReadResult<IReadOnlyList<ReceivedMessage>>> ReadMessagesAsync(
        Func<QueueEngine, Delivery[]> find, Reservation memory, ReadConsistency consistency, CancellationToken cancellation);

    /// <inheritdoc cref="PendingStreamPoll"/>
    ValueTask<RequestOutcome> WaitForAppendAsync(uint stream, long nextOffset, int waitMs, CancellationToken cancellation);

    /// <summary>
    /// Changes the members of the cluster, or its leader. Only the leader accepts a change. The task ends when the first step of
    /// the change is committed, or at the request timeout. The current leader, or a later leader, completes the remaining steps.
    /// </summary>
    /// <param name="change">The change. Its addresses have the form host:port.</param>
    /// <param name="cancellation">Drops a change that was not proposed yet.</param>
    ValueTask<ChangeResult> ChangeAsync(ClusterChange change, CancellationToken cancellation);

    /// <summary>
    /// Streams a file for <c>raftmq restore</c>: a snapshot with all payloads. The file contains everything that was applied at
    /// the time of the call. The backup ends if the next piece is not requested within a minute.
    /// </summary>
    /// <exception cref="BackupEndedException">The backup could not begin, or is incomplete.</exception>
    IAsyncEnumerable<ReadOnlyMemory<byte>> BackupAsync(CancellationToken cancellation);
}

/// <summary>A client that waits for direct replies.</summary>
/// <param name="Session">The id of the client's session. Its replies and deliveries keep their order.</param>
/// <param name="Receive">Runs on the replica thread, and must not block. The content never changes, so it may be kept.</param>
public sealed record ReplyTarget(uint Session, Action<MessageContent> Receive);
