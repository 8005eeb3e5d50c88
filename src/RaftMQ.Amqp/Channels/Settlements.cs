using System.Runtime.InteropServices;
using Microsoft.Extensions.ObjectPool;
using RaftMQ.Amqp.Connections;
using RaftMQ.Queues.Operations;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Amqp.Channels;

/// <summary>
/// Collects what a client settles, so that many acknowledgements become one request for each queue.
/// The settlements of one queue keep their order. Nobody needs the result: a late receipt changes
/// nothing.
/// </summary>
/// <param name="session">The connection.</param>
internal sealed class Settlements(ClientSession session)
{
    private const int MaxReceipts = 1_000;
    private const int KeptCapacity = 16;

    /// <summary>A group keeps up to 16 KiB, and a node has many more channels than groups in use.</summary>
    private static readonly ObjectPool<Group> _groups = ObjectPool.Create<Group>();

    private readonly Lock _gate = new();
    private readonly Dictionary<uint, Group> _byQueue = [];

    /// <summary>
    /// Ends when the messages that were sent back are in their queues. A read before that would
    /// not find them.
    /// </summary>
    public Task Returned { get; private set; } = Task.CompletedTask;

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
                Send(queue, group);
                group.Outcome = outcome;
            }

            group.Receipts.Add(receipt);
        }
    }

    /// <summary>Sends what was collected.</summary>
    public void Send()
    {
        lock (_gate)
        {
            foreach ((uint queue, Group group) in _byQueue)
            {
                Send(queue, group);
                _groups.Return(group);
            }

            _byQueue.Clear();
            _byQueue.TrimExcess(KeptCapacity);
        }
    }

    private void Send(uint queue, Group group)
    {
        if (group.Receipts.Count > 0)
        {
            var receipts = ReceiptList.Of(CollectionsMarshal.AsSpan(group.Receipts));
            var settle = new Settle(queue, group.Outcome, receipts);
            Task done = session.DoOrRepeatAsync(QueueRequest.Of(settle));
            Returned = group.Outcome == SettleOutcome.Accept ? Returned : done;
            group.Receipts.Clear();
            session.DeadLetters.OnSettled(settle, done);
        }
    }

    /// <summary>Messages of one queue that were settled in a row with the same outcome.</summary>
    private sealed class Group
    {
        public SettleOutcome Outcome { get; set; }

        public List<Receipt> Receipts { get; } = [];
    }
}
