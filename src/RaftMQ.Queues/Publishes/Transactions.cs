namespace RaftMQ.Queues.Publishes;

internal sealed class Transactions(EngineState state, RequestScope scope, Settling settling, Publishing publishing, Space space)
{
    private readonly HashSet<(uint Queue, ulong Position)> _settled = [];

    public RequestResult Execute(in Transaction transaction)
    {
        VirtualHostState? host = transaction is { UsesHeadroom: true, Publishes: [var first, ..] }
            ? state.VirtualHosts.Find(first.VirtualHost)
            : null;
        (long Messages, long Snapshot) before = host?.StoredBytes ?? default;
        space.UsesHeadroom = transaction.UsesHeadroom;
        RequestResult refused = Check(transaction, out long plannedCopies);
        space.UsesHeadroom = false;
        _settled.Clear();
        space.EndPlan();
        if (refused.IsRefused)
        {
            space.EndReservation();
            scope.Work += plannedCopies * state.Features.WorkOfRefusal;
            return refused;
        }

        int firstResult = scope.Results.Published.Count;
        if (transaction.IsPipelined)
        {
            ExecuteOneByOne(transaction);
        }
        else
        {
            ExecuteAtomically(transaction);
        }

        host?.CountAsResults(before);
        return new RequestResult { Committed = new(firstResult, transaction.Publishes.Count) };
    }

    private void ExecuteAtomically(in Transaction transaction)
    {
        SettleAll(transaction);
        space.EndReservation();
        foreach (Publish publish in transaction.Publishes)
        {
            // Plan again: an earlier publish of the transaction may have had the same deduplication id.
            publishing.Plan(publish, isAccepted: true);
            scope.Results.AddPublished(publishing.Store(publish));
        }
    }

    /// <summary>Executes the operations by the rules of single requests that share a fence.</summary>
    private void ExecuteOneByOne(in Transaction transaction)
    {
        space.EndReservation();
        bool isBroken = false;
        foreach (Publish publish in transaction.Publishes)
        {
            space.IsGranted = true;
            RequestResult result = isBroken ? new RequestResult { Refusal = Refusal.StaleEpoch } : publishing.Execute(publish);
            space.IsGranted = false;
            isBroken |= result.IsInvalidMessage || result.LacksSpace;
            scope.Results.AddPublished(result);
        }

        if (!isBroken)
        {
            SettleAll(transaction);
        }
    }

    private void SettleAll(in Transaction transaction)
    {
        foreach (Settle settle in transaction.Settles)
        {
            settling.Execute(settle);
        }
    }

    private RequestResult Check(in Transaction transaction, out long plannedCopies)
    {
        plannedCopies = 0;
        if (transaction.Settles.Sum(each => each.Receipts.Count) > Transaction.MaxReceipts)
        {
            return new RequestResult { Refusal = Refusal.TooManyReceipts, Limit = Transaction.MaxReceipts };
        }

        int place = 0;
        foreach (Settle settle in transaction.Settles)
        {
            bool isValid = Check(settle, skipsStale: transaction.IsPipelined);
            if (!isValid && !(transaction.SkipsDeletedQueues && state.Queues.Find(settle.Queue) is null))
            {
                return new RequestResult { Refusal = Refusal.StaleReceipt, RefusedOperation = place };
            }

            place++;
        }

        (int routed, long steps) = (0, 0);
        foreach (Publish publish in transaction.Publishes)
        {
            RequestResult refused = transaction.IsPipelined ? publishing.CheckSharedLimits(publish) : publishing.Check(publish);
            if (transaction.IsPipelined && refused is { IsRefused: true, IsInvalidMessage: false, LacksSpace: false })
            {
                // This publish alone will be refused, and needs no space.
                place++;
                continue;
            }

            if (refused.IsRefused)
            {
                return refused with { RefusedOperation = place };
            }

            plannedCopies += publishing.Targets.Count;
            routed += publishing.RoutedQueues;
            if (routed > Transaction.MaxRoutedMessages)
            {
                return new RequestResult
                {
                    Refusal = Refusal.TooManyRoutedMessages,
                    Limit = Transaction.MaxRoutedMessages,
                    RefusedOperation = place,
                };
            }

            space.PlanMemory(publishing.MemoryBytes);
            foreach (Queue queue in publishing.Targets)
            {
                bool isFirst = queue == publishing.Targets[0];
                space.Plan(queue, 1, publish.Content.EncodedBytes, publish.Content.Body.Length, countsBody: isFirst);
            }

            steps += publishing.Steps;
            if (state.CheckWork(steps + (space.PlannedQueues * Work.Queue)) is { IsRefused: true } tooMuch)
            {
                return tooMuch with { RefusedOperation = place };
            }

            place++;
        }

        return default;
    }

    /// <summary>
    /// Checks that all receipts of a settle operation are valid, and records the space that the operation will free.
    /// </summary>
    private bool Check(in Settle settle, bool skipsStale)
    {
        scope.Work += settle.Receipts.Count * Work.Visit;
        Queue? queue = state.Queues.Find(settle.Queue);
        foreach (Receipt receipt in settle.Receipts)
        {
            if (queue is null
                || Settling.Check(queue, settle, receipt, out StoredMessage stored) != SettleResult.Done
                || !_settled.Add((settle.Queue, receipt.Position)))
            {
                if (skipsStale)
                {
                    continue;
                }

                return false;
            }

            if (settle.Outcome is SettleOutcome.Accept or SettleOutcome.Discard)
            {
                space.Plan(queue, -1, stored.Message.Length, stored.Message.BodyLength, countsBody: !stored.Message.IsShared);
            }

            if (settle.Outcome == SettleOutcome.Accept)
            {
                space.PlanAcceptance(queue);
            }
        }

        return true;
    }
}
