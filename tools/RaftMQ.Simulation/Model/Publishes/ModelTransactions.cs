using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Results;

namespace RaftMQ.Simulation.Model;

/// <summary>Transactions: all operations are checked first, and then executed.</summary>
internal sealed class ModelTransactions(ModelEngine engine)
{
    private const int MaxReceipts = 10_000;
    private const int MaxRouted = 100_000;

    public RequestResult Do(Transaction transaction)
    {
        engine.Shared.HasHeadroom = transaction.UsesHeadroom;
        RequestResult refused = Check(transaction);
        engine.Shared.HasHeadroom = false;
        if (refused.Refusal != Refusal.None)
        {
            return refused;
        }

        if (transaction.IsPipelined)
        {
            return DoOneByOne(transaction);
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

    /// <summary>After an invalid publish, or one without space, nothing more is executed.</summary>
    private RequestResult DoOneByOne(Transaction transaction)
    {
        int first = engine.Results.Published.Count;
        bool goesOn = true;
        foreach (Publish publish in transaction.Publishes)
        {
            engine.Shared.IsGranted = true;
            RequestResult result = goesOn ? engine.Publishing.Check(publish, []) : new() { Refusal = Refusal.StaleEpoch };
            engine.Shared.IsGranted = false;
            goesOn &= result is { IsInvalidMessage: false, LacksSpace: false };
            engine.Results.Published.Add(result.IsRefused ? result : engine.Publishing.Store(publish));
        }

        foreach (Settle settle in goesOn ? transaction.Settles : [])
        {
            engine.Do(settle);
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
                    if (transaction.IsPipelined)
                    {
                        continue;
                    }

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
            RequestResult refused = engine.Publishing.Check(transaction.Publishes[i], changes, place, transaction.IsPipelined);
            if (transaction.IsPipelined && refused is { IsRefused: true, IsInvalidMessage: false, LacksSpace: false })
            {
                continue;
            }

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
