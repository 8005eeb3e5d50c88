using System.Runtime.InteropServices;
using RaftMQ.Amqp.Connections;
using RaftMQ.Queues.Operations;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Amqp.Channels;

/// <summary>
/// Collects what a client settles, so that many acknowledgements become one request. Nobody needs
/// the result: a late receipt changes nothing.
/// </summary>
/// <param name="session">The connection.</param>
internal sealed class Settlements(ClientSession session)
{
    private const int MostReceipts = 1_000;

    private readonly Lock _gate = new();
    private readonly List<Receipt> _receipts = [];
    private (uint Queue, SettleOutcome Outcome) _kind;

    /// <summary>
    /// Ends when the messages that were sent back are in their queues. A read before that would
    /// not find them.
    /// </summary>
    public Task Returned { get; private set; } = Task.CompletedTask;

    public void Add(uint queue, SettleOutcome outcome, Receipt receipt)
    {
        lock (_gate)
        {
            if (_kind != (queue, outcome) || _receipts.Count == MostReceipts)
            {
                SendAll();
                _kind = (queue, outcome);
            }

            _receipts.Add(receipt);
        }
    }

    /// <summary>Sends what was collected.</summary>
    public void Send()
    {
        lock (_gate)
        {
            SendAll();
        }
    }

    private void SendAll()
    {
        if (_receipts.Count > 0)
        {
            // A message that a client returns is ready at once, as in RabbitMQ.
            long? delayMs = _kind.Outcome == SettleOutcome.Fail ? 0 : null;
            var receipts = ReceiptList.Of(CollectionsMarshal.AsSpan(_receipts));
            var settle = new Settle(_kind.Queue, _kind.Outcome, receipts) { DelayMs = delayMs };
            Task done = session.DoOrRepeatAsync(QueueRequest.Of(settle));
            Returned = _kind.Outcome == SettleOutcome.Accept ? Returned : done;
            _receipts.Clear();
        }
    }
}
