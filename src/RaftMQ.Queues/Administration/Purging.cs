namespace RaftMQ.Queues.Administration;

/// <summary>
/// Executes <see cref="PurgeQueue"/> and <see cref="RedriveQueue"/>, for a bounded number of messages per request,
/// and <see cref="ChangeMessage"/>, which does the same for one message.
/// </summary>
internal sealed class Purging(
    EngineState state, RequestScope scope, MessageMoves moves, DeadLettering deadLetters, QueueChanges queues, Trashing trashing,
    Unpacking unpacking)
{
    private enum Treatment
    {
        Purge,
        PurgeWithParked,
        Delete,
        Redrive,
        SendBack,
    }

    public RequestResult Execute(in PurgeQueue purge)
    {
        Treatment treatment = purge.IncludesParked ? Treatment.PurgeWithParked : Treatment.Purge;
        if (queues.CheckToRemove(purge.Queue, purge.Session) is { IsRefused: true } refused)
        {
            return refused;
        }

        Queue queue = state.Queues.Find(purge.Queue)!;
        ulong below = purge.Below == 0 ? queue.NextSequence : purge.Below;
        ulong from = 0;
        bool isSameQueue = purge.QueueId == 0 || purge.QueueId == queue.Id;
        if (isSameQueue && purge is { IsPermanent: true, Below: 0 })
        {
            trashing.EraseEarlier(queue.Name, queue.Id);
        }

        TrashEntry? entry = !isSameQueue || purge.IsPermanent ? null
            : trashing.FindPurge(queue, below, opens: TryGetNext(queue, below, treatment, ref from, out _));
        RequestResult result = Treat(purge.Queue, purge.QueueId, below, 0, treatment, entry);
        if (result.Purged.Messages > 0)
        {
            state.Events.Trash = entry?.IdIfKept ?? 0;
            state.Events.OnChanged(EventKind.Purged, queue, result.Purged.Messages);
            state.Events.Trash = 0;
        }

        if (result.Purged.IsComplete)
        {
            trashing.Close(entry);
        }

        return result;
    }

    public RequestResult Execute(in RedriveQueue redrive)
    {
        Treatment treatment = redrive.ToSource ? Treatment.SendBack : Treatment.Redrive;
        return queues.CheckNoStream(redrive.Queue, redrive.Session) is { IsRefused: true } refused ? refused
            : Treat(redrive.Queue, redrive.QueueId, redrive.Below, redrive.From, treatment);
    }

    public RequestResult Execute(in ChangeMessage change)
    {
        bool bypassesLock =
            change.Action == MessageAction.Delete && state.Queues.Find(change.Queue) is { Traits.OperatorsBypassLock: true };
        if (!bypassesLock && queues.CheckNoStream(change.Queue) is { IsRefused: true } refused)
        {
            return refused;
        }

        Queue queue = state.Queues.Find(change.Queue)!;
        if (!queue.Messages.TryGet(change.Handle.Position, out StoredMessage stored) || queue.Id != change.Handle.QueueId)
        {
            return new RequestResult { Refusal = Refusal.NoSuchMessage };
        }

        RequestResult result = change.Action switch
        {
            _ when stored.State == MessageState.Held => new() { Refusal = Refusal.MessageHeld },
            not MessageAction.Delete when unpacking.Check(queue, stored) is { IsRefused: true } full => full,
            MessageAction.Move => Move(queue, stored, new(change.Target.Bytes, queue.Name.VirtualHost)),
            MessageAction.Redrive when queue.IsDelayQueue => MakeDue(queue, stored),
            MessageAction.Redrive when stored.Holder != Holder.Parked => RetryNow(queue, stored),
            MessageAction.Redrive when TryTreat(queue, stored, Treatment.Redrive, entry: null) => default,
            MessageAction.Delete when TryTreat(queue, stored, Treatment.Delete, trashing.OpenSingle(queue, stored.Message)) =>
                default,
            _ => new() { Refusal = Refusal.TargetFull },
        };
        if (result.IsRefused)
        {
            return result;
        }

        scope.Change(queue);
        return new RequestResult { Purged = new(queue.Id, 1) };
    }

    /// <summary>Ends the wait of a message in an exchange. The next <see cref="AdvanceTime"/> routes it.</summary>
    private RequestResult MakeDue(Queue queue, in StoredMessage stored)
    {
        moves.Detach(queue, stored);
        queue.Messages.AddHeld(stored.Position, stored.Message, Holder.Delayed, state.NowMs);
        state.Events.On(EventKind.Redriven, queue, stored);
        return default;
    }

    /// <summary>Ends the delay of a retry. The message keeps its failures, and its place in its group.</summary>
    private RequestResult RetryNow(Queue queue, in StoredMessage stored)
    {
        if (stored is not { Holder: Holder.Delayed, Message.Failures: > 0 })
        {
            return new RequestResult { Refusal = Refusal.NotParked };
        }

        moves.Detach(queue, stored);
        moves.Return(queue, stored.Position, stored.Message);
        state.Events.On(EventKind.Redriven, queue, stored);
        return default;
    }

    private RequestResult Move(Queue queue, in StoredMessage stored, QueueName targetName)
    {
        if (queue.IsDelayQueue || queues.CheckNoStream(targetName).IsRefused
            || state.Queues.Find(targetName)!.Settings.TimeToLiveMs == 0)
        {
            return new RequestResult { Refusal = Refusal.InvalidTarget };
        }

        RequestResult result = deadLetters.CopyTo(state.Queues.Find(targetName)!, queue, stored.Position, stored.Message);
        if (result.Refusal == Refusal.None)
        {
            // Look the message up again: a copy that joins its group in the same queue may have unblocked it.
            queue.Messages.TryGet(stored.Position, out StoredMessage original);
            moves.Detach(queue, original);
            moves.Remove(queue, stored.Position, stored.Message, Departure.Moved);
        }

        return result;
    }

    private RequestResult Treat(QueueName name, uint id, ulong below, ulong from, Treatment treatment, TrashEntry? entry = null)
    {
        Queue queue = state.Queues.Find(name)!;
        if (id != 0 && id != queue.Id)
        {
            return new RequestResult { Purged = default };
        }

        scope.Change(queue);
        below = below == 0 ? queue.NextSequence : below;
        int count = 0;
        for (int seen = 0; TryGetNext(queue, below, treatment, ref from, out StoredMessage stored); seen++)
        {
            if (seen == state.Limits.MaxMessagesPerPurge)
            {
                ulong next = treatment is Treatment.Purge or Treatment.PurgeWithParked ? 0 : from;
                return new RequestResult { Purged = new(queue.Id, count, below, next) };
            }

            scope.Work += Work.Comparison;
            count += TryTreat(queue, stored, treatment, entry) ? 1 : 0;
            from = stored.Position + 1;
        }

        return new RequestResult { Purged = new(queue.Id, count) };
    }

    /// <param name="entry">The entry of the trash that takes a removed message; null for none.</param>
    private bool TryTreat(Queue queue, in StoredMessage stored, Treatment treatment, TrashEntry? entry)
    {
        if (treatment is Treatment.SendBack or Treatment.Redrive && unpacking.Check(queue, stored).IsRefused)
        {
            return false;
        }

        if (treatment == Treatment.SendBack)
        {
            return queue.Messages.OriginOf(stored.Position, stored.Message) is { Deaths.Count: > 0 }
            && TrySendBack(queue, stored);
        }

        // Leave the message parked if the queue is full. Otherwise the message would return to its old position, and the queue
        // would evict it at once.
        if (treatment == Treatment.Redrive && !queue.Rejects && !Space.HasSpaceFor(queue, stored.Message))
        {
            return false;
        }

        moves.Detach(queue, stored);
        if (treatment == Treatment.Redrive)
        {
            state.Events.On(EventKind.Redriven, queue, stored);
            Message message = stored.Message.WithFailures(0);
            moves.Return(queue, stored.Position, moves.IsExpired(queue, message) ? message.PublishedAgain(state.NowMs) : message);
        }
        else
        {
            DropReason reason = treatment == Treatment.Delete ? DropReason.Deleted : DropReason.Purged;
            moves.Drop(queue, stored, reason, entry);
        }

        return true;
    }

    private bool TrySendBack(Queue queue, in StoredMessage stored)
    {
        moves.Detach(queue, stored);
        if (!deadLetters.TrySendBack(queue, stored.Position, stored.Message))
        {
            queue.Messages.AddReady(stored.Position, stored.Message);
            return false;
        }

        moves.Remove(queue, stored.Position, stored.Message, Departure.Moved);
        return true;
    }

    /// <summary>Finds the next message to purge or redrive, and sets <paramref name="from"/> to its position.</summary>
    private static bool TryGetNext(Queue queue, ulong below, Treatment treatment, ref ulong from, out StoredMessage stored)
    {
        while (TryGetFrom(queue, treatment, from, out stored))
        {
            from = stored.Position;
            if (Position.SequenceOf(from) < below)
            {
                return true;
            }

            int priority = Position.PriorityOf(from);
            if (priority == 0)
            {
                return false;
            }

            // All further messages of this priority are even newer, so continue with the next lower priority.
            from = Position.Of(priority - 1, 0);
        }

        return false;
    }

    private static bool TryGetFrom(Queue queue, Treatment treatment, ulong from, out StoredMessage stored) => treatment switch
    {
        Treatment.Purge => TryGetWaiting(queue, from, includesParked: false, out stored),
        Treatment.PurgeWithParked => TryGetWaiting(queue, from, includesParked: true, out stored),
        Treatment.Redrive => queue.Messages.TryGetFirstOf(Holder.Parked, from, out stored),
        _ => queue.Messages.TryGetReadyFrom(from, out stored),
    };

    /// <summary>
    /// Finds the next message that a purge removes. Waiting dead letters are not purged, because in RabbitMQ a dead letter has
    /// already left its queue.
    /// </summary>
    private static bool TryGetWaiting(Queue queue, ulong from, bool includesParked, out StoredMessage stored)
    {
        bool found = queue.Messages.TryGetReadyFrom(from, out stored);
        for (ulong holder = Holder.Delayed; holder <= Holder.Retried; holder++)
        {
            bool isPurged = holder == Holder.Parked ? includesParked : holder < Holder.DeadLetter;
            if (isPurged && queue.Messages.TryGetFirstOf(holder, from, out StoredMessage held)
                && (!found || held.Position < stored.Position))
            {
                (found, stored) = (true, held);
            }
        }

        return found;
    }
}
