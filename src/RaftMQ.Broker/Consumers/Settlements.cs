using System.Collections.Immutable;
using System.Runtime.InteropServices;
using Microsoft.Extensions.ObjectPool;

namespace RaftMQ.Broker.Consumers;

/// <summary>
/// Collects the settlements of a client, so that many acknowledgements become one request for each queue. The settlements of one
/// queue keep their order. A request is retried in the background. The caller gets no result, because a receipt that arrives too
/// late is simply ignored. Thread-safe.
/// </summary>
public sealed class Settlements
{
    private const int MaxReceipts = 1_000;
    private const int KeptCapacity = 16;

    /// <summary>The maximum number of cancelled named readers whose late acknowledgements are still stored.</summary>
    private const int MaxStoppedCursors = 64;

    /// <summary>The memory of a cursor with its tasks. It counts for as long as it is here, also after a cancellation.</summary>
    private const int CursorBytes = 2_048;

    /// <summary>
    /// The pool of groups. A group keeps up to 16 KiB, and only a few of a node's channels need a group at the same time.
    /// </summary>
    private static readonly ObjectPool<Group> _groups = ObjectPool.Create<Group>();

    private readonly BrokerSession _session;
    private readonly Lock _gate = new();
    private readonly Dictionary<uint, Group> _byQueue = new(KeyedHash.ComparerOf<uint>());

    /// <summary>The number of acknowledgements that may still linger, and the task of the last of them.</summary>
    private (int Count, Task Done) _lingering = (0, Task.CompletedTask);

    /// <summary>
    /// The cursors of streams, by a negative id. The engine knows no delivery from a stream, so its receipt has this id instead
    /// of a delivery count. The table is replaced for each change, and is read without a lock.
    /// </summary>
    private ImmutableDictionary<int, StreamCursor> _cursors = [];
    private int _lastCursor;

    internal Settlements(BrokerSession session) => _session = session;

    /// <summary>
    /// Completes when the messages that the client has returned are back in their queues. Await this task before reading a queue;
    /// otherwise the read may miss these messages.
    /// </summary>
    public Task Returned { get; private set; } = Task.CompletedTask;

    /// <summary>Completes when the acknowledgements that may still linger are stored.</summary>
    public Task Lingered => _lingering is { Count: > 0, Done: var done } ? done : Task.CompletedTask;

    /// <summary>Whether a receipt is from a stream. Only <see cref="Add"/> can settle it; a transaction cannot.</summary>
    public static bool IsOfStream(Receipt receipt) => receipt.DeliveryCount < 0;

    /// <summary>Settles a message that this session has received. The permission is not checked again.</summary>
    public void Add(uint queue, SettleOutcome outcome, Receipt receipt)
    {
        if (IsOfStream(receipt))
        {
            _cursors.GetValueOrDefault(receipt.DeliveryCount)?.Settle(StreamView.OffsetOf(receipt.Position), outcome);
            return;
        }

        lock (_gate)
        {
            if (!_byQueue.TryGetValue(queue, out Group? group))
            {
                group = _groups.Get();
                _byQueue.Add(queue, group);
            }

            if (group.Outcome != outcome || group.Receipts.Count == MaxReceipts)
            {
                Send(queue, group, maxLingering: 0);
                group.Outcome = outcome;
            }

            group.Receipts.Add(receipt);
        }
    }

    /// <summary>Submits the collected settlements.</summary>
    /// <param name="maxLingering">
    /// How many acknowledgements may wait some milliseconds to share a log entry with another request (docs/decisions/0050).
    /// Their messages still count for the prefetch, so this number must leave room for further deliveries.
    /// </param>
    public void Send(int maxLingering = 0)
    {
        lock (_gate)
        {
            foreach ((uint queue, Group group) in _byQueue)
            {
                Send(queue, group, maxLingering);
                _groups.Return(group);
            }

            _byQueue.Clear();
            _byQueue.TrimExcess(KeptCapacity);
        }
    }

    /// <summary>Stops all deliveries from streams, and stores the offsets of named readers. Call this at the end.</summary>
    public Task EndStreamsAsync()
    {
        StreamCursor[] ended = [.. Interlocked.Exchange(ref _cursors, []).Values];
        _session.Client.Memory.Add(-ended.Length * CursorBytes);
        return Task.WhenAll(ended.Select(cursor => cursor.StopAsync()));
    }

    /// <summary>
    /// Returns the id for the receipts of a new cursor. Forgets the stopped cursors that are no longer needed.
    /// Only the reader of the connection calls this method.
    /// </summary>
    internal int Register(StreamCursor cursor)
    {
        ILookup<bool, int> isNeeded = _cursors.Where(each => each.Value.IsStopped)
            .ToLookup(each => each.Value.IsNeededBeside(cursor), each => each.Key);
        int before = _cursors.Count;
        _cursors = _cursors.RemoveRange(isNeeded[false].Concat(isNeeded[true].Order().SkipLast(MaxStoppedCursors)));
        _session.Client.Memory.Add((_cursors.Count + 1 - before) * CursorBytes);
        do
        {
            _lastCursor = (_lastCursor + 1) | int.MinValue;
        }
        while (!ImmutableInterlocked.TryAdd(ref _cursors, _lastCursor, cursor));

        return _lastCursor;
    }

    /// <summary>Stores the late acknowledgements of cancelled readers, so that a new reader does not repeat them.</summary>
    internal Task StoreStoppedAsync() =>
        Task.WhenAll(_cursors.Values.Where(cursor => cursor.IsStopped).Select(cursor => cursor.StoreAsync()));

    private void Send(uint queue, Group group, int maxLingering)
    {
        if (group.Receipts.Count > 0)
        {
            var receipts = ReceiptList.Of(CollectionsMarshal.AsSpan(group.Receipts));
            var settle = new Settle(queue, group.Outcome, receipts);
            int lingering = (_lingering.Done.IsCompleted ? 0 : _lingering.Count) + group.Receipts.Count;
            bool mayLinger = group.Outcome == SettleOutcome.Accept && lingering <= maxLingering;
            Task done = _session.ExecuteWithRetryAsync(settle, mayLinger: mayLinger);
            _lingering = (mayLinger ? lingering : 0, done);
            Returned = group.Outcome == SettleOutcome.Accept ? Returned : done;
            group.Receipts.Clear();
            _session.DeadLetters.OnSettled(settle, done);
        }
    }

    /// <summary>Consecutive settlements of one queue with the same outcome.</summary>
    private sealed class Group
    {
        public SettleOutcome Outcome { get; set; }

        public List<Receipt> Receipts { get; } = [];
    }
}
