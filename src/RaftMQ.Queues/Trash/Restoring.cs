namespace RaftMQ.Queues.Trash;

/// <summary>
/// Executes <see cref="RestoreTrash"/>. Messages return to their old positions if their queue still exists. In any other queue
/// they arrive at the end, in the order of their publishes.
/// </summary>
internal sealed class Restoring(
    EngineState state, RequestScope scope, Arrivals arrivals, Grouping grouping, LastValues lastValues, Trashing trashing)
{
    public RequestResult Execute(in RestoreTrash restore)
    {
        if (state.Trash.Find(restore.Id) is not { Queue: { } trashed } entry || entry.Removal.Queue != restore.Source)
        {
            return new RequestResult { Refusal = Refusal.NoSuchTrash };
        }

        if (entry.Removal.DeletedHost is { } deletedHost)
        {
            return GiveEntriesToSuccessor(entry, deletedHost, restore);
        }

        entry.RequireLoaded();
        Queue? target = restore.TargetName == restore.Source && restore.Source == MqttQueues.RetainedOf(trashed.Host.Id)
            ? lastValues.RetainedOrNew(state.VirtualHosts.Find(trashed.Host.Id)!)
            : state.Queues.Find(restore.TargetName);
        if (CheckTarget(entry.Removal, trashed, target) is not Refusal.None and var refusal)
        {
            return new RequestResult { Refusal = refusal };
        }

        if (entry is { IsOpen: true, Removal.IsOfWholeQueue: true })
        {
            // The cleanup of the deleted queue is still moving its messages, and not in the order of their publishes.
            return new RequestResult { Restored = new(0, IsComplete: false) };
        }

        var move = new Move(entry, target!, IsInPlace(trashed, target!, restore.RenewsExpired), restore.RenewsExpired);
        List<StoredMessage> next = move is { IsInPlace: true, Target.IsStream: true } ? Newest(trashed) : Oldest(trashed);
        if (Check(move, next) is { IsRefused: true } refused)
        {
            return refused;
        }

        if (next.Count > 0 && CheckMemory(move, next) is { IsRefused: true } full)
        {
            return full;
        }

        state.Events.Trash = entry.Id;
        int count = next.Count(stored => TryRestore(move, stored));
        Finish(move, count);
        state.Events.Trash = 0;
        return new RequestResult { Restored = new(count, IsComplete: trashed.Messages.Count == 0) };
    }

    private RequestResult GiveEntriesToSuccessor(TrashEntry entry, uint deletedHost, in RestoreTrash restore)
    {
        if (!restore.Target.IsEmpty)
        {
            return new RequestResult { Refusal = Refusal.InvalidTarget };
        }

        if (state.VirtualHosts.Find(new Utf8Text(entry.Removal.Queue.Utf8)) is not { Info.IsDeleted: false } successor)
        {
            return new RequestResult { Refusal = Refusal.NoSuchVirtualHost };
        }

        trashing.MoveEntries(deletedHost, successor.Id);
        return new RequestResult { Restored = new(0, IsComplete: true) };
    }

    private static Refusal CheckTarget(Removal removal, Queue trashed, Queue? target) => target switch
    {
        null => Refusal.NoSuchQueue,

        // The messages of an MQTT client may return to its new session, unless another user has the client id now.
        { Role: QueueRole.Session or QueueRole.SharedSubscription }
            when removal is { IsRoutine: true, Cause: not TrashCause.Refused }
                && target.Name == trashed.Name && target.OwningUser == trashed.OwningUser => Refusal.None,
        { Owner: not 0 } => Refusal.Locked,
        { Traits.IsAddressable: false } when target.Role != QueueRole.Retained || target.Name != trashed.Name => Refusal.Locked,
        _ when target.IsDelayQueue != trashed.IsDelayQueue => Refusal.InvalidTarget,
        { IsStream: true } when trashed.Messages.Delayed + ParkedOf(trashed.Messages).Count > 0 => Refusal.InvalidTarget,
        _ => Refusal.None,
    };

    private static bool IsInPlace(Queue trashed, Queue target, bool renews)
    {
        if (target.Id != trashed.Id || target.Traits is not { IsListed: true, IsAddressable: true })
        {
            return false;
        }

        return !target.IsStream || (!renews && FitsBeforeHead(trashed.Messages, target));
    }

    /// <summary>
    /// Whether the trashed messages fit directly before the first message of a stream. Only there can a stream take them back,
    /// because it must have no unrecorded gaps in its offsets, and its timestamps must never decrease. An imported first message
    /// may be older than the trashed messages; then they do not fit.
    /// </summary>
    private static bool FitsBeforeHead(QueueMessages trashed, Queue stream)
    {
        if (!trashed.TryGetHead(out StoredMessage oldest) || !trashed.TryGetReadyBefore(ulong.MaxValue, out StoredMessage newest)
            || (stream.Messages.TryGetHead(out StoredMessage first) && first.Message.PublishedMs < newest.Message.PublishedMs))
        {
            return false;
        }

        long end = new StreamView(stream, nowMs: 0).OffsetFrom(0);
        return stream.Gaps.Before(end) == StreamView.OffsetOf(newest.Position)
            && stream.Gaps.CountBetween(StreamView.OffsetOf(oldest.Position), end) == trashed.Count;
    }

    /// <summary>
    /// Counts the messages that are restored as parked. They include the dead letters that were still waiting for their target,
    /// because that target may have changed.
    /// </summary>
    private static (long Count, long BodyBytes) ParkedOf(QueueMessages messages) => (
        messages.Parked + messages.DeadLetters + messages.Retried,
        messages.BodyBytesOf(Holder.Parked) + messages.BodyBytesOf(Holder.DeadLetter) + messages.BodyBytesOf(Holder.Retried));

    /// <summary>The next messages by sequence number. Each priority is sorted already, so this is a merge.</summary>
    private List<StoredMessage> Oldest(Queue trashed)
    {
        var heads = new PriorityQueue<StoredMessage, ulong>();
        for (int priority = Position.MaxPriority;
            priority >= 0 && trashed.Messages.TryGetFrom(Position.Of(priority, 0), out StoredMessage first);
            priority = Position.PriorityOf(first.Position) - 1)
        {
            heads.Enqueue(first, Position.SequenceOf(first.Position));
        }

        List<StoredMessage> found = [];
        while (found.Count < state.Limits.MaxMessagesPerPurge && heads.TryDequeue(out StoredMessage head, out _))
        {
            found.Add(head);
            if (trashed.Messages.TryGetFrom(head.Position + 1, out StoredMessage after)
                && Position.PriorityOf(after.Position) == Position.PriorityOf(head.Position))
            {
                heads.Enqueue(after, Position.SequenceOf(after.Position));
            }
        }

        return found;
    }

    /// <summary>
    /// The next messages to restore into a stream, the newest first, because each is inserted before the stream's first message.
    /// </summary>
    private List<StoredMessage> Newest(Queue trashed)
    {
        List<StoredMessage> found = [];
        while (found.Count < state.Limits.MaxMessagesPerPurge
            && trashed.Messages.TryGetReadyBefore(found.Count == 0 ? ulong.MaxValue : found[^1].Position, out StoredMessage last))
        {
            found.Add(last);
        }

        return found;
    }

    /// <summary>
    /// Checks that all messages of the entry fit within the limits. Expiry is checked only for the entry's first message, and for
    /// the messages that this request moves.
    /// </summary>
    private RequestResult Check(Move move, List<StoredMessage> next)
    {
        scope.Work += next.Count * Work.Message;
        (Queue target, QueueMessages all) = (move.Target, move.Entry.Queue!.Messages);
        if (next.Count == 0)
        {
            return default;
        }

        if (ExceededLimit(target, all) is not QueueSetting.None and var limit)
        {
            return new RequestResult
            {
                Refusal = Refusal.QueueFull,
                Setting = limit,
                Limit = target.Settings[limit]!.Value,
                FullQueue = target.Name.ToString(),
            };
        }

        if (next.Exists(stored => WouldExpire(move, stored, Prepare(move, stored)))
            || (all.TryGetHead(out StoredMessage head) && WouldExpire(move, head, Prepare(move, head))))
        {
            return new RequestResult { Refusal = Refusal.WouldExpire };
        }

        return state.Check(target.Host, Resource.Messages, all.Count) is { IsRefused: true } tooMany ? tooMany
            : state.Check(target.Host, Resource.Bytes, all.Bytes);
    }

    private RequestResult CheckMemory(Move move, List<StoredMessage> next) =>
        state.Features.SparesRoom ? KeepWhatFits(move, next) : CheckMemoryInVersion4(move, next);

    private RequestResult CheckMemoryInVersion4(Move move, List<StoredMessage> next)
    {
        QueueMessages all = move.Entry.Queue!.Messages;
        List<Queue> targets = [move.Target];
        long memoryBytes = next.Sum(
            stored => Space.MemoryBytesOf(targets, all.OriginOf(stored.Position, stored.Message)) + Footprint.SharedBody
                + (all.Groups is null ? 0 : Footprint.GroupMember));
        return state.CheckMemory(move.Target.Host, Math.Max(memoryBytes + Footprint.Groups, all.MemoryBytes), Growth.Publish);
    }

    /// <summary>
    /// Shortens a step to the messages that fit into the memory, and for which the trash need not evict. They may count far more
    /// in the target than in the trash, because they may stay unpacked there.
    /// </summary>
    /// <returns>A refusal if no message fits.</returns>
    private RequestResult KeepWhatFits(Move move, List<StoredMessage> next)
    {
        (Queue target, QueueMessages trashed) = (move.Target, move.Entry.Queue!.Messages);
        List<Queue> targets = [target];
        long added = (Footprint.EarlyMessages * Footprint.EarlyMessage) + Footprint.Groups;
        long freed = 0;
        long margin = 0;
        for (int count = 0; count < next.Count; count++)
        {
            StoredMessage stored = next[count];
            Origin? origin = trashed.OriginOf(stored.Position, stored.Message);
            added += Footprint.Message + Space.MemoryBytesOf(targets, origin, countsGroup: false) - target.Messages.BytesOfNext;
            added += stored.Message.IsShared ? Footprint.SharedBody : 0;
            added += trashed.Groups is null ? 0 : Footprint.GroupMember;
            if (trashed.IsPacked(stored))
            {
                margin = MarginOf(target);
            }
            else
            {
                freed += Footprint.Message;
            }

            RequestResult result = state.CheckMemory(target.Host, added + margin, Growth.Publish);
            result = result.IsRefused ? result : TrashRoom.Check(state, added - freed + margin);
            if (result.IsRefused)
            {
                next.RemoveRange(count, next.Count - count);
                scope.Results.LacksMemoryToUnpack |= count > 0;
                return count == 0 ? result : default;
            }
        }

        return default;
    }

    /// <summary>
    /// A target that does not pack must leave room, or the next publish would evict the rest of the entry. The margin is half
    /// that of deliveries. So a consumer without a prefetch yields first, and the target can become long and pack.
    /// </summary>
    private long MarginOf(Queue target)
    {
        bool mayStillPack = target.Messages.Count - target.Messages.Packed <= 2 * state.Memory.ManyMessages;
        return mayStillPack ? 0 : Unpacking.MarginOf(state, target) / 2;
    }

    private static QueueSetting ExceededLimit(Queue target, QueueMessages all)
    {
        if (target.IsDelayQueue)
        {
            return QueueSetting.None;
        }

        (long parked, long parkedBytes) = ParkedOf(all);
        if (parked > 0 && target.ExceedsParkedLimit(parked, parkedBytes))
        {
            long count = target.Messages.Parked + parked;
            return count > target.Settings.MaxParked ? QueueSetting.MaxParked
                : count > target.Settings.MaxMessages ? QueueSetting.MaxMessages
                : QueueSetting.MaxBytes;
        }

        // A delayed message counts, too, because it would push out another message when it is due.
        return all.Count == parked ? QueueSetting.None : target.ExceededLimit(all.Count - parked, all.BodyBytes - parkedBytes);
    }

    /// <summary>
    /// The message as the target gets it. Its old receipt is no longer valid. A message that was unacked at its removal counts as
    /// redelivered. So does a message for an MQTT session, because a client gets those even without a subscription.
    /// </summary>
    private Message Prepare(Move move, in StoredMessage stored)
    {
        Message old = stored.Message;
        bool wasSeen = old.IsRedelivered || (stored.State == MessageState.Held && stored.Holder != Holder.Migration)
            || move.Target.Role == QueueRole.Session;
        Message.Flag seen = wasSeen ? Message.Flag.Redelivered : Message.Flag.None;
        Message message = move.IsInPlace ? old.Returned(old.DeliveryCount > 0 ? Message.Flag.ReceiptClosed : Message.Flag.None)
            : old.Renewed(old.PublishedMs, old.HasOrigin).ExpiringWithin(old.TimeToLiveMs).WithFailures(old.Failures)
                .DeadOf(old.Reason).Returned(seen);
        return move.Renews && WouldExpire(move, stored, message)
            ? message.PublishedAgain(state.NowMs).ExpiringWithin(move.Target.Settings.TimeToLiveMs)
            : message;
    }

    private bool WouldExpire(Move move, in StoredMessage stored, in Message message)
    {
        // A message that returns to its own queue already carries that queue's time to live. A stream uses only its own time to
        // live, and ignores that of the message.
        long? ofQueue = move is { IsInPlace: true, Target.IsStream: false } ? null : move.Target.Settings.TimeToLiveMs;
        long deadlineMs = (move.Target.IsStream ? message.WithoutTimeToLive() : message).DeadlineMs(ofQueue);
        return !move.Target.IsDelayQueue && HolderOf(move, stored).Holder != Holder.Parked && state.NowMs >= deadlineMs;
    }

    private (ulong Holder, long UntilMs) HolderOf(Move move, in StoredMessage stored) => stored.Holder switch
    {
        Holder.Delayed => (Holder.Delayed, stored.UntilMs),
        _ when move.Target.IsDelayQueue => (Holder.Delayed, state.NowMs),
        Holder.Parked or Holder.DeadLetter or Holder.Retried => (Holder.Parked, long.MaxValue),
        _ => (0, 0),
    };

    /// <returns>False for a message whose key or topic has a newer message, which would have replaced it.</returns>
    private bool TryRestore(Move move, in StoredMessage stored)
    {
        (Queue target, QueueMessages trashed) = (move.Target, move.Entry.Queue!.Messages);
        Origin? origin = trashed.OriginOf(stored.Position, stored.Message);
        GroupMember? member = trashed.Groups?.Find(stored.Position);
        trashed.Remove(stored);
        trashed.Forget(stored.Position, stored.Message);
        (ulong holder, long untilMs) = HolderOf(move, stored);
        if (holder != Holder.Parked && HasSuccessor(target, stored.Message, origin))
        {
            move.Entry.Lost++;
            return false;
        }

        Message message = Prepare(move, stored);
        ulong position = stored.Position;
        if (move.IsInPlace)
        {
            arrivals.PutBack(target, position, message, origin, member?.Group, holder, untilMs);
        }
        else
        {
            KeepOffset(move, Position.SequenceOf(position));
            message = target.IsStream ? message.PublishedAgain(Math.Max(message.PublishedMs, LastTimeMsOf(target))) : message;
            position = arrivals.Add(target, message, origin, member?.Group, holder, untilMs, keepsTime: true);
        }

        if (holder == Holder.Parked)
        {
            state.Events.On(EventKind.Parked, target, position, message);
        }

        // A message that waits for its retry keeps the later messages of its group behind it.
        bool awaitsRetry = holder == Holder.Delayed && member is { IsActive: true } && !target.IsDelayQueue;
        if (awaitsRetry)
        {
            grouping.TryActivate(target, position);
        }

        if (move.IsInPlace && (holder == 0 || awaitsRetry))
        {
            grouping.Overtake(target, position);
        }

        return true;
    }

    private bool HasSuccessor(Queue target, Message message, Origin? origin) => target.Traits.Keys == ReplacingKey.Topic
        ? lastValues.HasNewerRetained(target.Host.Id, origin!.RoutingKey, -1)
        : origin is { LastValue.Key: { IsEmpty: false } key }
            && lastValues.Waiting(target, key).Any(waiting => IsNewer(waiting.Message, message));

    /// <summary>One log entry can have a publish, a purge, and the next publish.</summary>
    private static bool IsNewer(in Message message, in Message other) =>
        message.Entry > other.Entry || (message.Entry == other.Entry && message.Offset > other.Offset);

    private static long LastTimeMsOf(Queue stream) =>
        stream.Messages.TryGetReadyBefore(ulong.MaxValue, out StoredMessage last) ? last.Message.PublishedMs : 0;

    /// <summary>
    /// If a deleted stream was declared again and is still empty, it continues at the old offsets. So the stored offsets of its
    /// readers stay valid.
    /// </summary>
    private static void KeepOffset(Move move, ulong sequence)
    {
        if (move.Entry is { Removal.IsOfWholeQueue: true, Queue.IsStream: true }
            && move.Target is { IsStream: true, Messages.Count: 0 } && move.Target.Name == move.Entry.Removal.Queue)
        {
            move.Target.NextSequence = Math.Max(move.Target.NextSequence, sequence);
        }
    }

    private void Finish(Move move, int count)
    {
        (TrashEntry entry, Queue target) = (move.Entry, move.Target);
        entry.Restored += count;
        if (entry.Removal.IsRoutine)
        {
            // If the restored messages are dropped again, they must not return to this entry. The restore would never end.
            state.Trash.Close(entry);
        }

        state.Trash.MarkChanged(entry);
        state.Trash.Counters = state.Trash.Counters with { Restored = state.Trash.Counters.Restored + count };
        if (state.Queues.Find(target.Id) is not null)
        {
            KeepOffset(move, entry.Queue!.NextSequence);
            target.UsedAtMs = state.NowMs;
            scope.Change(target);
        }

        if (count > 0)
        {
            state.Events.OnChanged(EventKind.Restored, target, count);
        }
    }

    /// <param name="IsInPlace">Whether the messages return to their old positions.</param>
    /// <param name="Renews">See <see cref="RestoreTrash.RenewsExpired"/>.</param>
    private sealed record Move(TrashEntry Entry, Queue Target, bool IsInPlace, bool Renews);
}
