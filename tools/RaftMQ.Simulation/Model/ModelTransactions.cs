using RaftMQ.Queues.Messages;
using RaftMQ.Queues.Operations;
using RaftMQ.Queues.Results;

namespace RaftMQ.Simulation.Model;

/// <summary>Transactions: all operations are checked first, and then executed.</summary>
internal sealed class ModelTransactions(ModelEngine engine)
{
    private const int MaxReceipts = 10_000;
    private const int MaxRouted = 100_000;

    public RequestResult Do(Transaction transaction)
    {
        RequestResult refused = Check(transaction);
        if (refused.Refusal != Refusal.None)
        {
            return refused;
        }

        foreach (Settle settle in transaction.Settles)
        {
            engine.Do(settle);
        }

        int first = engine.Results.Published.Count;
        foreach (Publish publish in transaction.Publishes)
        {
            engine.Results.Published.Add(engine.Publishing.Store(publish));
        }

        return new RequestResult { Committed = new(first, transaction.Publishes.Count) };
    }

    private RequestResult Check(Transaction transaction)
    {
        if (transaction.Settles.Sum(each => each.Receipts.Count) > MaxReceipts)
        {
            return new RequestResult { Refusal = Refusal.TooManyReceipts, Limit = MaxReceipts };
        }

        var settled = new HashSet<(uint Queue, ulong Position)>();
        var changes = new List<ModelChange>();
        for (int i = 0; i < transaction.Settles.Count; i++)
        {
            Settle settle = transaction.Settles[i];
            ModelQueue? queue = engine.Queues.Find(queue => queue.Id == settle.Queue);
            if (queue is null && transaction.SkipsDeletedQueues)
            {
                continue;
            }

            foreach (Receipt receipt in settle.Receipts)
            {
                if (queue?.CheckReceipt(receipt, settle) != SettleResult.Done
                    || !settled.Add((settle.Queue, receipt.Position)))
                {
                    return new RequestResult { Refusal = Refusal.StaleReceipt, RefusedOperation = i };
                }

                if (settle.Outcome is SettleOutcome.Accept or SettleOutcome.Discard)
                {
                    ModelMessage message = queue.Find(receipt.Position)!;
                    changes.Add(new ModelChange(null, -1, -message.Length, message.IsShared ? 0 : -message.Length));
                }
            }
        }

        int routed = 0;
        for (int i = 0; i < transaction.Publishes.Count; i++)
        {
            int place = transaction.Settles.Count + i;
            RequestResult refused = engine.Publishing.Check(transaction.Publishes[i], changes, place);
            if (refused.Refusal != Refusal.None)
            {
                return refused with { RefusedOperation = place };
            }

            routed += engine.Publishing.Targets(transaction.Publishes[i]).Length;
            if (routed > MaxRouted)
            {
                return new RequestResult { Refusal = Refusal.TooManyRoutedMessages, Limit = MaxRouted, RefusedOperation = place };
            }
        }

        return default;
    }
}
