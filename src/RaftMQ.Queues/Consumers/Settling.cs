namespace RaftMQ.Queues.Consumers;

/// <summary>Executes <see cref="Settle"/>. Only a stale fence refuses the request. Each receipt has its own result.</summary>
internal sealed class Settling(
    EngineState state, RequestScope scope, MessageMoves moves, Subscribing subscribing, Recipients recipients, Noting noting,
    Unpacking unpacking, Grouping grouping, Dispatcher dispatcher)
{
    public RequestResult Execute(in Settle settle)
    {
        int first = scope.Results.Settled.Count;
        Queue? queue = state.Queues.Find(settle.Queue);
        if (scope.Epoch is { } epoch && queue?.Host.Info.IsStale(epoch, scope.Fence) == true)
        {
            return new RequestResult { Refusal = Refusal.StaleEpoch, NextEpoch = queue.Host.Info.Epoch };
        }

        foreach (Receipt receipt in settle.Receipts)
        {
            scope.Results.Add(queue is null ? SettleResult.Gone : SettleOne(queue, settle, receipt));
        }

        scope.Messages += settle.Receipts.Count;
        scope.Work += settle.Receipts.Count * Work.Comparison;
        if (queue is not null)
        {
            scope.Change(queue);
        }

        return new RequestResult { Settled = new(first, settle.Receipts.Count) };
    }

    public RequestResult Execute(in ReportLostResults report)
    {
        if (state.Queues.Find(report.Queue) is { } queue)
        {
            state.Events.OnResultsLost(queue, report.Messages);
        }

        return default;
    }

    /// <summary>Accepts one message as part of another operation. Returns false if the receipt is not valid.</summary>
    public bool TryAccept(Queue queue, Receipt receipt)
    {
        scope.Messages++;
        return SettleOne(queue, new Settle(queue.Id, SettleOutcome.Accept, Receipts: default), receipt) == SettleResult.Done;
    }

    /// <summary>The result that settling a receipt would have. Changes nothing.</summary>
    public static SettleResult Check(Queue queue, in Settle settle, Receipt receipt, out StoredMessage stored)
    {
        if (!queue.Messages.TryGet(receipt.Position, out stored))
        {
            return SettleResult.Gone;
        }

        // If the lease has expired, the message has already returned to the queue. For such a message, only Accept, Reject and
        // Discard are still allowed.
        bool isLate = Holder.IsQueue(stored.Holder)
            && settle.Outcome is not (SettleOutcome.Accept or SettleOutcome.Reject or SettleOutcome.Discard);
        bool isForeign = settle.IsOfReceive && !Holder.IsQueue(stored.Holder) && !Holder.IsReceive(stored.Holder);
        return stored.Message.DeliveryCount != receipt.DeliveryCount || stored.Message.IsReceiptClosed || isLate || isForeign
            ? SettleResult.Stale : SettleResult.Done;
    }

    private static (EventKind Kind, EventCause Cause) EventOf(SettleOutcome outcome) => outcome switch
    {
        SettleOutcome.Accept => (EventKind.Acked, EventCause.None),
        SettleOutcome.Reject or SettleOutcome.Discard => (EventKind.Rejected, EventCause.None),
        SettleOutcome.Fail => (EventKind.Returned, EventCause.Failed),
        SettleOutcome.Nack => (EventKind.Returned, EventCause.Nacked),
        SettleOutcome.Close => (EventKind.Returned, EventCause.ConsumerLeft),
        SettleOutcome.Release => (EventKind.Returned, EventCause.Released),
        SettleOutcome.Unseen => (EventKind.Returned, EventCause.Unsent),
        _ => throw new ArgumentOutOfRangeException(nameof(outcome), "this outcome has no event of its own"),
    };

    private SettleResult SettleOne(Queue queue, in Settle settle, Receipt receipt)
    {
        SettleResult result = Check(queue, settle, receipt, out StoredMessage stored);
        scope.Work += result != SettleResult.Gone && queue.Messages.IsPacked(stored) ? Work.Seek : 0;
        if (result != SettleResult.Done)
        {
            return result;
        }

        // A late receipt may name a message that has been packed since its lease has ended.
        if (settle.Outcome != SettleOutcome.Accept && unpacking.Check(queue, stored).IsRefused)
        {
            return SettleResult.Stale;
        }

        if (settle.Outcome == SettleOutcome.Extend)
        {
            Extend(queue, stored, settle.DelayMs ?? 0);
        }
        else if (settle.Outcome == SettleOutcome.Close && !Holder.IsReceive(stored.Holder))
        {
            subscribing.End(state.Consumers.Find(stored.Holder)!);
        }
        else if (settle.Outcome is SettleOutcome.Skip or SettleOutcome.PassOn)
        {
            Skip(queue, stored, mayPassOn: settle.Outcome == SettleOutcome.PassOn);
        }
        else if (settle.Outcome == SettleOutcome.Continue)
        {
            Continue(queue, stored);
        }
        else if (settle.Outcome == SettleOutcome.Recall)
        {
            Recall(queue, stored);
        }
        else
        {
            End(queue, stored, settle);
        }

        return SettleResult.Done;
    }

    private void Extend(Queue queue, in StoredMessage stored, long leaseMs)
    {
        if (stored.UntilMs != long.MaxValue)
        {
            queue.Messages.Extend(stored, state.NowMs + leaseMs);
        }
    }

    private void Continue(Queue queue, in StoredMessage stored)
    {
        if (state.Consumers.Find(stored.Holder) is not { IsFree: true, Pool: null } consumer || queue.IsPaused
            || (queue.Settings.SingleActiveConsumer && queue.Consumers.Next(queue, idle: false) != consumer.Id))
        {
            return;
        }

        if (grouping.ActivateAfter(queue, stored.Position) is { } next)
        {
            dispatcher.Deliver(queue, next, consumer.Id, Message.Flag.None);
        }
    }

    private void Recall(Queue queue, in StoredMessage stored)
    {
        if (state.Consumers.Find(stored.Holder) is not null
            && grouping.FindSurplusAfter(queue, stored.Position) is { } surplus && surplus.Holder == stored.Holder)
        {
            End(queue, surplus, new Settle(queue.Id, SettleOutcome.Release, Receipts: default));
        }
    }

    private void Skip(Queue queue, in StoredMessage stored, bool mayPassOn)
    {
        moves.Detach(queue, stored);
        if (mayPassOn && recipients.TryPassOn(queue, stored.Position, stored.Message))
        {
            moves.Remove(queue, stored.Position, stored.Message, Departure.Moved);
        }
        else
        {
            moves.Drop(queue, stored.Position, stored.Message, DropReason.Skipped);
        }
    }

    private void End(Queue queue, in StoredMessage stored, in Settle settle)
    {
        Record(queue, stored, settle.Outcome);
        moves.Detach(queue, stored);
        ulong position = stored.Position;
        Message returned = stored.Message.Returned(settle.Outcome == SettleOutcome.Unseen
            ? Message.Flag.ReceiptClosed
            : Message.Flag.ReceiptClosed | Message.Flag.Redelivered);
        returned = settle.Notes.IsEmpty ? returned : noting.Add(queue, position, returned, settle.Notes);
        switch (settle.Outcome)
        {
            case SettleOutcome.Accept:
                moves.Remove(queue, position, returned, Departure.Accepted);
                break;
            case SettleOutcome.Reject or SettleOutcome.Discard:
                bool isDiscarded = settle.Outcome == SettleOutcome.Discard;
                moves.GiveUp(queue, position, returned, DeathReason.Rejected, isDiscarded);
                break;
            case SettleOutcome.Fail:
                moves.Fail(queue, position, returned, ReturnCause.Failed, settle.DelayMs);
                break;
            case SettleOutcome.Nack:
                moves.Fail(queue, position, returned, ReturnCause.Nacked);
                break;
            case SettleOutcome.Close:
                moves.Fail(queue, position, returned, ReturnCause.Disconnected);
                break;
            default:
                moves.Return(queue, position, returned, settle.DelayMs ?? 0);
                break;
        }
    }

    /// <summary>Notes the end of a delivery for the statistics, the diagnosis and the journal.</summary>
    private void Record(Queue queue, in StoredMessage stored, SettleOutcome outcome)
    {
        Consumer? consumer = state.Consumers.Find(stored.Holder);
        (EventKind kind, EventCause cause) = EventOf(outcome);
        if (consumer is not null && kind != EventKind.Returned)
        {
            queue.Activity.LongestJob = queue.Activity.LongestJob.With(state.NowMs - consumer.ProgressAtMs, state.NowMs);
        }

        if (kind == EventKind.Acked && (consumer?.AutoAck ?? stored.Message.IsRemovedAtDeadline))
        {
            queue.Count(new DeliveryCounters { AutoAccepted = 1 });
            cause = EventCause.WithoutAck;
        }

        state.Events.On(kind, queue, stored, cause);
    }
}
