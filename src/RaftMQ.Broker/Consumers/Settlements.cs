using System.Runtime.InteropServices;
using Microsoft.Extensions.ObjectPool;

namespace RaftMQ.Broker.Consumers;

/// <summary>
/// Collects the settlements of a client, so that many acknowledgements become one request for each queue. The settlements of one
/// queue keep their order, unless a request must be retried in the background. The caller gets no result, because a receipt that
/// arrives too late is simply ignored.
/// </summary>
public sealed class Settlements
{
    /// <summary>The maximum number of receipts in one request.</summary>
    internal const int MaxReceipts = 1_000;

    private const int KeptCapacity = 16;
    private const int MaxRetrying = 16;

    /// <summary>The maximum number of cancelled named readers whose late acknowledgements are still stored.</summary>
    private const int MaxStoppedCursors = 64;

    /// <summary>The memory of a cursor with its tasks. It counts for as long as it is here, also after a cancellation.</summary>
    private const int CursorBytes = 2_048;

    /// <summary>
    /// A pool, because each object keeps up to 16 KiB, and only a few of a node's channels need one at the same time.
    /// </summary>
    private static readonly ObjectPool<PendingSettle> Pool = ObjectPool.Create<PendingSettle>();

    private readonly ConnectedSession _session;
    private readonly Dictionary<uint, PendingSettle> _byQueue = new(KeyedHash.ComparerOf<uint>());

    /// <summary>The number of acknowledgements that may still linger, and the task of the last of them.</summary>
    private (int Count, Task Done) _lingering = (0, Task.CompletedTask);

    /// <summary>The cursors of streams, by id.</summary>
    private readonly Dictionary<uint, StreamCursor> _cursors = [];
    private uint _lastCursor;
    private Reservation? _cursorMemory;

    internal Settlements(ConnectedSession session) => _session = session;

    /// <summary>The running consumers of streams.</summary>
    public IEnumerable<ReaderProgress> StreamReaders =>
        _cursors.Values.Where(cursor => !cursor.IsStopped).Select(cursor => cursor.Progress);

    /// <summary>
    /// Completes when the messages that the client has returned are back in their queues. A read of a queue before that may miss
    /// these messages.
    /// </summary>
    internal Task Returned { get; private set; } = Task.CompletedTask;

    /// <summary>Completes when all submitted settlements are applied or are being retried.</summary>
    public Task FlushAsync() => _session.FlushAsync(_lingering.Done);

    /// <summary>
    /// Backpressure: await this before each settlement. It waits while the node retries many earlier requests of the client, for
    /// example during an election. Otherwise these would fill the memory of the connection, and it would be closed.
    /// </summary>
    /// <param name="maxLeft">0 waits until all settlements are committed.</param>
    /// <returns>False if the client has disconnected meanwhile.</returns>
    public ValueTask<bool> WaitForRetriesAsync(int maxLeft = MaxRetrying - 1) =>
        _session.Retrying <= maxLeft ? ValueTask.FromResult(true) : PauseAsync(maxLeft);

    /// <summary>Settles a message that this session has received. The permission is not checked again.</summary>
    /// <param name="isBestEffort">
    /// Whether the client was promised nothing, as with MQTT's QoS 0 (src/RaftMQ.Mqtt/README.md#qos-0).
    /// </param>
    /// <param name="details">A stream ignores them, because a settlement never changes its messages.</param>
    public void Add(in DeliveryReceipt delivery, SettleOutcome outcome, bool isBestEffort = false, SettleDetails? details = null)
    {
        ConnectionInvariant.RequireTurnOf(_session.Context);
        _session.Pipeline.OnSettled();
        (uint queue, Receipt receipt) = delivery;
        if (delivery.IsOfStream)
        {
            _cursors.GetValueOrDefault(delivery.Cursor)?.Settle(StreamView.OffsetOf(receipt.Position), outcome);
            return;
        }

        if (!_byQueue.TryGetValue(queue, out PendingSettle? pending))
        {
            pending = Pool.Get();
            _byQueue.Add(queue, pending);
        }

        if (pending.Outcome != outcome || pending.Details != details
            || pending.Receipts.Count == (outcome == SettleOutcome.PassOn ? 1 : MaxReceipts))
        {
            Send(queue, pending, maxLingering: 0);
            pending.Outcome = outcome;
            pending.Details = details;
        }

        pending.IsBestEffort = isBestEffort && (pending.IsBestEffort || pending.Receipts.Count == 0);
        pending.Receipts.Add(receipt);
    }

    /// <summary>
    /// Ends a delivery whose message had left its queue before the payload was read. The engine has done that already, except in
    /// a stream: there only this node knows that the message occupies the prefetch.
    /// </summary>
    public void OnVanished(in DeliveryReceipt delivery)
    {
        if (delivery.IsOfStream)
        {
            Add(delivery, SettleOutcome.Discard);
        }
    }

    /// <summary>Submits the collected settlements.</summary>
    /// <param name="maxLingering">
    /// How many acknowledgements may wait some milliseconds to share a log entry with another request
    /// (src/RaftMQ.Broker/README.md#lingering-acks). Their messages still count for the prefetch, so this number must leave room
    /// for further deliveries.
    /// </param>
    public void Send(int maxLingering = 0) => Send(maxLingering, isFollowed: false);

    /// <summary>Stops all deliveries from streams, and stores the offsets of named readers. Call this at the end.</summary>
    public Task EndStreamsAsync()
    {
        StreamCursor[] ended = [.. _cursors.Values];
        _cursors.Clear();
        _cursorMemory?.Dispose();
        return Task.WhenAll(ended.Select(cursor => cursor.StopAsync()));
    }

    /// <summary>Submits the collected settlements so that they share a log entry with the caller's next request.</summary>
    internal void SendWithNextRequest() => Send(maxLingering: 0, isFollowed: true);

    /// <summary>Returns the id for the receipts of a new cursor. Forgets the stopped cursors that are no longer needed.</summary>
    internal uint Register(StreamCursor cursor)
    {
        ILookup<bool, uint> isNeeded = _cursors.Where(each => each.Value.IsStopped)
            .ToLookup(each => each.Value.IsNeededBeside(cursor), each => each.Key);
        foreach (uint id in isNeeded[false].Concat(isNeeded[true].Order().SkipLast(MaxStoppedCursors)))
        {
            _cursors.Remove(id);
        }

        (_cursorMemory ??= _session.Client.Memory.Reserve(MemoryUse.Buffered)).Resize((_cursors.Count + 1) * CursorBytes);
        do
        {
            _lastCursor++;
        }
        while (_lastCursor == 0 || !_cursors.TryAdd(_lastCursor, cursor));

        return _lastCursor;
    }

    /// <summary>Stores the late acknowledgements of cancelled readers, so that a new reader does not repeat them.</summary>
    internal Task StoreStoppedAsync() =>
        Task.WhenAll(_cursors.Values.Where(cursor => cursor.IsStopped).Select(cursor => cursor.StoreAsync()));

    private ValueTask<bool> PauseAsync(int maxLeft) =>
        _session.PauseUntilAsync(() => _session.Retrying <= maxLeft, _session.WhenRetriedAsync);

    private void Send(int maxLingering, bool isFollowed)
    {
        foreach ((uint queue, PendingSettle pending) in _byQueue)
        {
            Send(queue, pending, maxLingering, isFollowed);
            Pool.Return(pending);
        }

        _byQueue.Clear();
        _byQueue.TrimExcess(KeptCapacity);
    }

    private void Send(uint queue, PendingSettle pending, int maxLingering, bool isFollowed = false)
    {
        if (pending.Receipts.Count > 0)
        {
            Settle settle =
                _session.ToSettle(queue, pending.Outcome, CollectionsMarshal.AsSpan(pending.Receipts), pending.Details);
            int lingering = (_lingering.Done.IsCompleted ? 0 : _lingering.Count) + pending.Receipts.Count;
            bool removes = pending.Outcome is SettleOutcome.Accept or SettleOutcome.Skip;
            bool mayLinger = removes && lingering <= maxLingering;
            var request = (SettleRequest)_session.Encode(settle);
            Task done = _session.SubmitWithRetryAsync(
                request with { MayLinger = mayLinger || isFollowed, IsBestEffort = pending.IsBestEffort },
                endsConsumer: pending.Outcome == SettleOutcome.Close);
            _lingering = (mayLinger ? lingering : 0, done);
            Returned = removes ? Returned : done;
            pending.Receipts.Clear();
            _session.DeadLetters.OnSettled(settle, done);
        }
    }

    /// <summary>Consecutive settlements of one queue with the same outcome.</summary>
    private sealed class PendingSettle
    {
        public SettleOutcome Outcome { get; set; }

        public SettleDetails? Details { get; set; }

        public bool IsBestEffort { get; set; }

        public List<Receipt> Receipts { get; } = [];
    }
}

/// <summary>Names a delivery to a <see cref="ConnectedSession"/>, so that the client can settle the delivery.</summary>
/// <param name="Queue">The id of the queue.</param>
[StructLayout(LayoutKind.Auto)]
public readonly record struct DeliveryReceipt(uint Queue, Receipt Receipt)
{
    /// <summary>
    /// Whether the message is from a stream. The engine does not track such a delivery, so only <see cref="Settlements"/> can
    /// settle it; a transaction cannot.
    /// </summary>
    public bool IsOfStream => Cursor != 0;

    /// <summary>The id of the <see cref="StreamCursor"/> that has made the delivery; 0 for none.</summary>
    internal uint Cursor { get; init; }
}
