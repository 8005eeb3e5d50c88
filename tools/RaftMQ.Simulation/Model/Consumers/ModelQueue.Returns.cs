using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.DeadLetters;
using RaftMQ.Queues.Keys;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Messages;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.State;
using RaftMQ.Queues.Statistics;
using RaftMQ.Queues.Trash;

namespace RaftMQ.Simulation.Model;

/// <summary>The part of the queue that ends the hold of a message, by a receipt, a deadline, a purge or a redrive.</summary>
internal sealed partial class ModelQueue
{
    /// <summary>The death reasons of the waiting dead letters, by position.</summary>
    private readonly Dictionary<ulong, DeathReason> _reasons = [];

    /// <summary>When the waiting dead letters are retried.</summary>
    public long DeadLettersDueMs { get; set; }

    /// <summary>Whether so many dead letters wait for a retry that no new dead letter is sent.</summary>
    public bool IsRetryingMany => !Name.IsOfExchange && HeldBy(Holder.Retried).Count() >= 32;

    /// <summary>When the next waiting dead letter may be sent; null if no dead letter may be sent.</summary>
    public long? NextDeadLetterMs => HeldBy(Holder.DeadLetter).Any() && !IsRetryingMany ? DeadLettersDueMs : null;

    /// <summary>The result that a settle request with this receipt would have.</summary>
    public SettleResult CheckReceipt(Receipt receipt, Settle settle)
    {
        ModelMessage? message = Find(receipt.Position);
        bool isHeld = message is not null && !Holder.IsQueue(message.Holder);
        bool isForeign = settle.IsOfReceive && isHeld && !Holder.IsReceive(message!.Holder);
        bool needsHold = settle.Outcome is not (SettleOutcome.Accept or SettleOutcome.Reject or SettleOutcome.Discard);
        return message is null ? SettleResult.Gone
            : receipt.DeliveryCount != message.DeliveryCount || message.IsReceiptClosed || (needsHold && !isHeld) || isForeign
                ? SettleResult.Stale
            : SettleResult.Done;
    }

    public SettleResult Settle(Receipt receipt, Settle settle)
    {
        (SettleOutcome outcome, long? delayMs) = (settle.Outcome, settle.DelayMs);
        SettleResult result = CheckReceipt(receipt, settle);
        if (result != SettleResult.Done)
        {
            return result;
        }

        ModelMessage message = Find(receipt.Position)!;
        bool isKept = outcome is SettleOutcome.Extend or SettleOutcome.Continue or SettleOutcome.Recall;
        UsedMs = Holder.IsReceive(message.Holder) && !isKept ? engine.NowMs : UsedMs;
        ModelConsumer? holder = Consumers.Find(consumer => consumer.Id == message.Holder);
        (bool hadSpace, bool hadReady) = (holder is not null && HasSpace(holder), HasReady);
        if (!settle.Notes.IsEmpty)
        {
            engine.Record(message.Origin is { Notes.IsEmpty: false } ? "merges notes" : "adds notes");
            message.Origin = ModelOrigin.Noted(message.Origin, settle.Notes, engine.NextNoteLimit(Name.VirtualHost));
        }

        switch (outcome)
        {
            case SettleOutcome.Accept:
                Messages.Remove(message);
                LeaveGroup(message);
                Counters[Departure.Accepted]++;
                break;
            case SettleOutcome.Skip or SettleOutcome.PassOn:
                bool isPassedOn = outcome == SettleOutcome.PassOn && engine.Recipients.TryPassOn(this, message);
                Drop(message, isPassedOn ? Departure.Moved : Departure.Unroutable);
                LeaveGroup(message);
                break;
            case SettleOutcome.Discard:
                (message.IsReceiptClosed, message.IsRedelivered) = (true, true);
                engine.DeadLetters.Die(this, message, DeathReason.Rejected, isDiscarded: true);
                break;
            case SettleOutcome.Extend:
                message.UntilMs = message.UntilMs == long.MaxValue ? long.MaxValue : engine.NowMs + delayMs!.Value;
                break;
            case SettleOutcome.Reject:
                (message.IsReceiptClosed, message.IsRedelivered) = (true, true);
                engine.DeadLetters.Die(this, message, DeathReason.Rejected);
                break;
            case SettleOutcome.Continue:
                Continue(message, holder);
                break;
            case SettleOutcome.Recall:
                Recall(message, holder);
                break;
            case SettleOutcome.Unseen:
                message.IsReceiptClosed = true;
                Join(message);
                break;
            case SettleOutcome.Close when holder is not null:
                Unsubscribe(holder, ends: true, withNode: false);
                break;
            default:
                Return(message, closesReceipt: true, outcome, delayMs);
                break;
        }

        Rejoin(holder, hadSpace, hadReady);
        RemoveConsumersWithoutMessages();
        return SettleResult.Done;
    }

    /// <summary>
    /// Ends the hold of a delivered message. If <paramref name="delayMs"/> is null, the queue's settings decide the delay.
    /// </summary>
    /// <param name="how">Release, Fail, Nack, or Close for the end of a consumer.</param>
    private void Return(ModelMessage message, bool closesReceipt, SettleOutcome how, long? delayMs = null)
    {
        bool fails = how != SettleOutcome.Release
            && !(how == SettleOutcome.Nack && Settings.CountedFailures == FailureCounting.AllButNacks);
        SettleOutcome[] delayed = Settings.DelayedReturns switch
        {
            DelayedReturns.AllButDisconnects => [SettleOutcome.Fail, SettleOutcome.Nack],
            DelayedReturns.All => [SettleOutcome.Fail, SettleOutcome.Nack, SettleOutcome.Close],
            DelayedReturns.Failed => [SettleOutcome.Fail, SettleOutcome.Close],
            DelayedReturns.Returned => [SettleOutcome.Nack],
            _ => [],
        };
        message.IsReceiptClosed |= closesReceipt;
        message.IsRedelivered = true;
        message.Failures += fails ? 1 : 0;
        if (fails && Settings.MaxFailures > 0 && message.Failures >= Settings.MaxFailures)
        {
            engine.DeadLetters.Die(this, message, DeathReason.Failures);
            return;
        }

        long delay = delayMs ?? (delayed.Contains(how) ? RetryDelayOf(message.Position, Math.Max(1, message.Failures)) : 0);
        if (delay > 0)
        {
            Hold(message, Holder.Delayed, engine.NowMs + delay);
        }
        else
        {
            Join(message);
        }
    }

    /// <summary>Takes a message back from an ended consumer. The client of a session may have the message already.</summary>
    private void ReturnFromEnded(ModelMessage message)
    {
        if (Claim is null)
        {
            Return(message, closesReceipt: true, SettleOutcome.Close);
            return;
        }

        engine.Record("returns a message to a session");
        Claim.LastReturned = Math.Max(Claim.LastReturned, message.Position);
        (message.IsReceiptClosed, message.IsRedelivered, message.ExpiresMs) = (true, true, 0);
        Join(message);
    }

    public long LongestRetryDelayMs => engine.Policies.LayersOf(this).LongestRetryDelayMs(engine.Features);

    /// <summary>The model shares the jitter with the engine.</summary>
    private long RetryDelayOf(ulong position, int failures)
    {
        bool keeps = engine.Features.KeepsRetryDelays;
        var effective = new EffectiveSettings(engine.Policies.LayersOf(this));
        long max = LongestRetryDelayMs;
        if (Settings.RetryFactor is not { } factor)
        {
            return Math.Min(Settings.RetryDelayMs * failures, max);
        }

        long delay = (long)Math.Min(Settings.RetryDelayMs * Math.Pow(factor, Math.Min(failures - 1, 64)), max);
        long jitter = RetryDelay.Jitter(Id, position, failures, delay * (keeps ? engine.Limits.RetryJitterPercent : 25) / 100);
        long limit = effective.HasOwnMaxRetryDelay ? max : long.MaxValue;
        return keeps ? Math.Min(delay + jitter, limit) : delay - jitter;
    }

    private void ReadyOrIsolated(ModelMessage message)
    {
        if (Settings.IsolatePoison && Settings.MaxFailures > 0 && message.Failures * 2 >= Settings.MaxFailures)
        {
            Hold(message, Holder.Isolated, engine.NowMs + EngineLimits.IsolationMs);
        }
        else
        {
            Hold(message, 0, 0);
        }
    }

    public void Park(ModelMessage message) => Hold(message, Holder.Parked, long.MaxValue);

    /// <summary>Keeps a dead letter until it can be sent.</summary>
    public void Postpone(ModelMessage message, DeathReason reason)
    {
        DeadLettersDueMs = HeldBy(Holder.DeadLetter).Any() ? DeadLettersDueMs : 0;
        Hold(message, Holder.DeadLetter, long.MaxValue);
        _reasons[message.Position] = reason;
    }

    /// <summary>Keeps a refused dead letter until its retry.</summary>
    public void RetryLater(ModelMessage message, DeathReason reason, long untilMs)
    {
        Hold(message, Holder.Retried, untilMs);
        _reasons[message.Position] = reason;
    }

    /// <summary>Tries to send the first waiting dead letter, with its properties if known.</summary>
    public void SendNextDeadLetter(ReadOnlyMemory<byte>? properties = null)
    {
        engine.Record("retries a dead letter");
        ModelMessage letter = HeldBy(Holder.DeadLetter).First();
        engine.DeadLetters.Die(this, letter, _reasons[letter.Position], isRetry: true, properties: properties);
    }

    private static void Hold(ModelMessage message, ulong holder, long untilMs)
    {
        (message.Holder, message.UntilMs) = (holder, untilMs);
        (message.IsAlone, message.IsRemovedAtDeadline) = (false, false);
    }

    private bool IsInUse => HeldBy(Holder.DeadLetter).Any() || Role == QueueRole.SharedSubscription
        || (Settings.Type == QueueType.Classic
        ? Subscribers > 0 || Messages.Exists(message => Holder.IsReceive(message.Holder) && message.UntilMs != long.MaxValue)
        : Consumers.Count > 0 || Messages.Exists(message => Holder.IsReceive(message.Holder)));

    /// <summary>The earliest log time at which the queue has timed work, such as the end of a lease or an expiry.</summary>
    public long WakeMs => new[]
    {
        Messages.Where(message => message.Holder != 0).Select(message => message.UntilMs).DefaultIfEmpty(long.MaxValue).Min(),
        NextToExpire is { } first && ExpiryMs(first) < long.MaxValue ? ExpiryMs(first) + 1 : long.MaxValue,
        NextDeadLetterMs ?? long.MaxValue,
        Settings.ExpiresUnusedMs > 0 && !IsInUse ? UsedMs + Settings.ExpiresUnusedMs : long.MaxValue,
        KeptUntilMs > 0 && Settings.AutoDelete && Subscribers == 0 ? KeptUntilMs : long.MaxValue,
    }.Min();

    private ModelMessage? NextToExpire => Role == QueueRole.Retained ? Messages.MinBy(ExpiryMs) : Head;

    /// <summary>Executes one unit of due work.</summary>
    public void DoDue(long servingSinceMs)
    {
        ModelMessage? due = Messages.Where(message => message.Holder != 0 && message.UntilMs <= engine.NowMs)
            .MinBy(message => message.UntilMs);
        if (due is not null)
        {
            EndHold(due);
        }
        else if (NextDeadLetterMs <= engine.NowMs)
        {
            SendNextDeadLetter();
        }
        else if (NextToExpire is { } first && IsExpired(first))
        {
            engine.DeadLetters.Die(this, first, DeathReason.Expired);
        }
        else if (UsedMs < servingSinceMs && (Claim is null || !engine.Features.SubtractsOutages))
        {
            (UsedMs, KeptUntilMs) = (servingSinceMs, KeptUntilMs > 0 ? servingSinceMs + EngineLimits.SubscribeGraceMs : 0);
        }
        else
        {
            engine.QueueChanges.Delete(this, TrashCause.QueueExpired);
        }

        RemoveConsumersWithoutMessages();
    }

    /// <summary>Ends the delay of a message that has failed, or waits in an exchange; false for any other message.</summary>
    public bool TryRetryNow(ModelMessage message)
    {
        if (Name.IsOfExchange)
        {
            engine.Record("makes a message due");
            Hold(message, Holder.Delayed, engine.NowMs);
            return true;
        }

        bool waits = message is { Holder: Holder.Delayed, Failures: > 0 };
        if (waits)
        {
            EndHold(message);
        }

        return waits;
    }

    public void EndHold(ModelMessage message)
    {
        UsedMs = Holder.IsReceive(message.Holder) ? engine.NowMs : UsedMs;
        switch (message.Holder)
        {
            case var _ when Name.IsOfExchange:
                engine.Delays.Send(this, message);
                break;
            case Holder.Retried:
                engine.DeadLetters.Die(this, message, _reasons[message.Position], isRetry: true);
                break;
            case Holder.Delayed or Holder.Migration:
                Join(message);
                break;
            case Holder.Isolated when !Consumers.Exists(consumer => consumer.IsActive):
                Hold(message, Holder.Isolated, engine.NowMs + EngineLimits.IsolationMs);
                break;
            case Holder.Isolated:
                Hold(message, 0, 0);
                break;
            default:
                if (message.IsRemovedAtDeadline)
                {
                    Messages.Remove(message);
                    LeaveGroup(message);
                    Counters[Departure.Accepted]++;
                }
                else
                {
                    Return(message, closesReceipt: false, SettleOutcome.Fail);
                }

                break;
        }
    }

    private long ExpiryMs(ModelMessage message) => Math.Min(
        message.ExpiresMs == 0 ? long.MaxValue : message.ExpiresMs,
        Settings.IsStream && Settings.TimeToLiveMs is { } ms ? message.PublishedMs + ms : long.MaxValue);

    /// <summary>Whether the queue has messages that it must drop because of its settings.</summary>
    public bool IsDropping => IsOverfull || HasTooManyParked || (Settings.IsStream && Head is { } head && IsExpired(head));

    private bool IsExpired(ModelMessage message) => engine.NowMs > ExpiryMs(message);

    /// <summary>
    /// Removes up to <c>MaxMessagesPerPurge</c> messages that no consumer holds. Returns the number of removed messages, and
    /// whether more messages are left.
    /// </summary>
    public (int Count, bool IsMoreLeft) Purge(ulong below, bool includesParked, bool isPermanent)
    {
        (ModelMessage[] treated, bool isMoreLeft) = FirstOf(
            Messages.Where(message => message.Holder switch
            {
                Holder.Parked => includesParked,
                Holder.DeadLetter or Holder.Retried => false,
                _ => Holder.IsQueue(message.Holder),
            }),
            below);
        ModelTrashEntry? entry = isPermanent ? null : engine.Trash.FindOpen(this, below)
            ?? (treated is [] ? null : engine.Trash.OpenIfTaken(this, TrashCause.Purged, below));
        foreach (ModelMessage message in treated)
        {
            engine.Trash.Take(entry, [message]);
            Purge([message], Departure.Purged);
        }

        engine.Trash.Close(isMoreLeft ? null : entry);
        return (treated.Length, isMoreLeft);
    }

    /// <summary>The messages that a key finds, the newest first.</summary>
    public ModelMessage[] FoundBy(MessageKey key) =>
    [
        .. Messages.Where(message => !key.IsEmpty && !Settings.IsStream && message.Origin?.Key == key)
            .OrderByDescending(message => Position.SequenceOf(message.Position)).Take(8)
            .Where(message => !(message.Position <= Claim?.LastReturned))
            .Where(message => Name.IsOfExchange ? message.Holder != Holder.Parked : Waiting.Contains(message)),
    ];

    /// <summary>Removes the messages that a key finds, and returns their number.</summary>
    public int RemoveFoundBy(MessageKey key)
    {
        ModelMessage[] found = FoundBy(key);
        if (found.Length > 0)
        {
            engine.Record($"replaces in {(Name.IsOfExchange ? "an exchange" : Role)}");
            Purge(found, Departure.Deleted);
            engine.Work += found.Length * engine.Limits.WorkPerMessage;
            engine.MarkChanged(this);
        }

        return found.Length;
    }

    public void Purge(ModelMessage[] treated, Departure why)
    {
        foreach (ModelMessage message in treated)
        {
            Messages.Remove(message);
            LeaveGroup(message);
        }

        Counters[why] += treated.Length;
    }

    /// <summary>
    /// Makes parked messages ready again, unless the queue would drop them for lack of space. Scans up to
    /// <c>MaxMessagesPerPurge</c> messages, starting at a position. Returns the number of redriven messages, and the position at
    /// which to continue, or 0.
    /// </summary>
    public (int Count, ulong Next) Redrive(ulong from, ulong below)
    {
        ModelMessage[] parked =
        [
            .. HeldBy(Holder.Parked).Where(each => each.Position >= from && Position.SequenceOf(each.Position) < below),
        ];
        int max = engine.Limits.MaxMessagesPerPurge;
        return (parked.Take(max).Count(TryRedrive), parked.Length > max ? parked[max].Position : 0);
    }

    public bool TryRedrive(ModelMessage message)
    {
        if (!Rejects && !HasSpaceFor(message))
        {
            return false;
        }

        if (IsExpired(message))
        {
            (message.PublishedMs, message.ExpiresMs) = (engine.NowMs, 0);
        }

        message.Failures = 0;
        Join(message);
        return true;
    }

    /// <summary>
    /// Sends ready dead letters back to their source queues. Scans up to <c>MaxMessagesPerPurge</c> messages, starting at a
    /// position. Returns the number of sent messages, and the position at which to continue, or 0.
    /// </summary>
    public (int Count, ulong Next) RedriveToSource(ulong from, ulong below)
    {
        int count = 0;
        for (int left = engine.Limits.MaxMessagesPerPurge; left > 0 && Next() is { } message; left--)
        {
            from = message.Position + 1;
            count += message.Origin?.Deaths.Count > 0 && engine.DeadLetters.TryReturn(this, message) ? 1 : 0;
        }

        return (count, Next()?.Position ?? 0);

        ModelMessage? Next() => Ready.FirstOrDefault(
            message => message.Position >= from && Position.SequenceOf(message.Position) < below);
    }

    private (ModelMessage[] First, bool IsMoreLeft) FirstOf(IEnumerable<ModelMessage> messages, ulong below)
    {
        ModelMessage[] all = [.. messages.Where(message => Position.SequenceOf(message.Position) < below)];
        int max = engine.Limits.MaxMessagesPerPurge;
        return ([.. all.Take(max)], all.Length > max);
    }
}
