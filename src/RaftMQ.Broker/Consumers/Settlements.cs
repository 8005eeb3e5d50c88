using System.Runtime.InteropServices;
using Microsoft.Extensions.ObjectPool;
using RaftMQ.Queues;
using RaftMQ.Queues.Operations;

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

    /// <summary>
    /// The pool of groups. A group keeps up to 16 KiB, and only a few of a node's channels need a group at the same time.
    /// </summary>
    private static readonly ObjectPool<Group> _groups = ObjectPool.Create<Group>();

    private readonly BrokerSession _session;
    private readonly Lock _gate = new();
    private readonly Dictionary<uint, Group> _byQueue = [];

    /// <summary>The number of acknowledgements that may still linger, and the task of the last of them.</summary>
    private (int Count, Task Done) _lingering = (0, Task.CompletedTask);

    internal Settlements(BrokerSession session) => _session = session;

    /// <summary>
    /// Completes when the messages that the client has returned are back in their queues. Await this task before reading a queue;
    /// otherwise the read may miss these messages.
    /// </summary>
    public Task Returned { get; private set; } = Task.CompletedTask;

    /// <summary>Completes when the acknowledgements that may still linger are stored.</summary>
    public Task Lingered => _lingering is { Count: > 0, Done: var done } ? done : Task.CompletedTask;

    /// <summary>Settles a message that this session has received. The permission is not checked again.</summary>
    public void Add(uint queue, SettleOutcome outcome, Receipt receipt)
    {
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
