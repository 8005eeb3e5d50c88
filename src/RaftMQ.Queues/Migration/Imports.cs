namespace RaftMQ.Queues.Migration;

/// <summary>
/// Moves messages between clusters (src/RaftMQ.Migration/README.md#between-clusters). <see cref="SessionMoves"/> moves the MQTT
/// sessions.
/// </summary>
internal sealed class Imports(
    EngineState state, RequestScope scope, Space space, Arrivals arrivals, Grouping grouping, LastValues lastValues,
    MessageMoves moves, Unpacking unpacking)
{
    /// <summary>An import leaves a thousand billion offsets below the highest one for the stream's own messages.</summary>
    private const long HighestImportedOffset = ExportedMessage.MaxOffset - (1L << 40);

    public RequestResult Execute(in ImportMessages import)
    {
        if (!state.VirtualHosts.Exists(import.Queue.VirtualHost))
        {
            return new RequestResult { Refusal = Refusal.NoSuchVirtualHost };
        }

        Queue? queue = import.Queue == MqttQueues.RetainedOf(import.Queue.VirtualHost)
            ? lastValues.RetainedOrNew(state.VirtualHosts.Find(import.Queue.VirtualHost)!)
            : state.Queues.Find(import.Queue);
        bool isForSession = queue is { Role: QueueRole.Session } && queue.Offsets.Find(import.Bookmark) is not null;
        if (!isForSession && CheckQueue(queue) is not Refusal.None and var refusal)
        {
            return new RequestResult { Refusal = refusal };
        }

        RequestResult refused = import.Messages.Count == 0 ? SkipTo(queue!, import.Bookmark, import.NextOffset) : default;
        int count = 0;
        while (count < import.Messages.Count && refused.Refusal == Refusal.None)
        {
            refused = Import(queue!, import.Bookmark, import.Messages[count]);
            count += refused.Refusal == Refusal.None ? 1 : 0;
        }

        return count == 0 && refused.IsRefused ? refused
            : new RequestResult { Imported = new(state.Queues.Find(import.Queue)?.Id ?? 0, count) };
    }

    public RequestResult Execute(in RemoveExported removal)
    {
        Queue? queue = state.Queues.Find(removal.Queue);
        if (CheckQueue(queue) is not Refusal.None and var refusal)
        {
            return new RequestResult { Refusal = refusal };
        }

        if (queue!.IsStream)
        {
            return new RequestResult { Refusal = Refusal.IsStream };
        }

        int count = Remove(queue, removal.Handles);
        scope.Messages += count;
        scope.Change(queue);
        return new RequestResult { ExportedRemoved = new(queue.Id, count) };
    }

    public RequestResult Execute(in LeaseMessages lease)
    {
        Queue? queue = state.Queues.Find(lease.Queue);
        Refusal refusal = queue switch
        {
            { IsStream: true } => Refusal.IsStream,
            { Role: QueueRole.Retained } => Refusal.Locked,
            _ => CheckQueue(queue),
        };
        if (refusal != Refusal.None)
        {
            return new RequestResult { Refusal = refusal };
        }

        int count = 0;
        foreach (MessageHandle handle in lease.Handles)
        {
            scope.Work += Work.Copy;
            if (handle.QueueId == queue!.Id && queue.Messages.TryGet(handle.Position, out StoredMessage stored))
            {
                count += (lease.LeaseMs > 0 ? TryLease(queue, stored, state.NowMs + lease.LeaseMs) : TryRelease(queue, stored))
                    ? 1 : 0;
            }
        }

        scope.Change(queue!);
        return new RequestResult { Leased = new(queue!.Id, count) };
    }

    /// <summary>Removes the named messages that no client holds, and returns their number.</summary>
    public int Remove(Queue queue, IReadOnlyList<MessageHandle> handles)
    {
        int count = 0;
        foreach (MessageHandle handle in handles)
        {
            scope.Work += Work.Copy;
            if (handle.QueueId == queue.Id && queue.Messages.TryGet(handle.Position, out StoredMessage stored)
                && (stored.State != MessageState.Held || stored.Holder == Holder.Migration))
            {
                state.Events.On(EventKind.Moved, queue, stored, EventCause.Migrated);
                moves.Detach(queue, stored);
                moves.Remove(queue, stored.Position, stored.Message, Departure.Moved);
                count++;
            }
        }

        return count;
    }

    /// <summary>Exclusive queues and wills belong to the connections of one cluster. A session has its own operations.</summary>
    private Refusal CheckQueue(Queue? queue) => queue switch
    {
        null => Refusal.NoSuchQueue,
        { Role: QueueRole.SharedSubscription } when state.Features.MigratesEverything => Refusal.None,
        { Owner: not 0 } or { Traits.IsMigrated: false } => Refusal.Locked,
        { IsDelayQueue: true } when new Utf8Text(queue.Name.Utf8) == MqttTopics.Exchange => Refusal.Locked,
        _ => Refusal.None,
    };

    /// <summary>
    /// A leased message keeps the slot of its group. So the blocked messages behind it need no lease: no consumer can get them.
    /// </summary>
    private bool TryLease(Queue queue, in StoredMessage stored, long untilMs)
    {
        if (stored.State == MessageState.Ready && unpacking.Check(queue, stored).IsRefused)
        {
            return false;
        }

        if (stored.Holder == Holder.Migration)
        {
            queue.Messages.Extend(stored, untilMs);
        }
        else if (stored.State == MessageState.Ready)
        {
            // The receipt of an earlier delivery could otherwise end the lease.
            moves.Detach(queue, stored);
            Message leased = stored.Message.Returned(Message.Flag.ReceiptClosed);
            queue.Messages.AddHeld(stored.Position, leased, Holder.Migration, untilMs);
        }

        return stored.Holder == Holder.Migration || stored.State is MessageState.Ready or MessageState.Blocked;
    }

    private bool TryRelease(Queue queue, in StoredMessage stored)
    {
        if (stored.Holder == Holder.Migration)
        {
            moves.Detach(queue, stored);
            moves.Return(queue, stored.Position, stored.Message);
        }

        return stored.Holder == Holder.Migration;
    }

    /// <summary>Whether a queue of this kind can have such a message.</summary>
    private bool Fits(Queue queue, Utf8Text bookmark, in ExportedMessage message) => queue switch
    {
        { Role: QueueRole.Session } => true,
        _ when message.Origin is { IsRetainedCopy: true } => false,
        { IsStream: true } => message.State == MessageState.Ready && !bookmark.IsEmpty,
        { IsDelayQueue: true } =>
            message is { State: MessageState.Delayed, Origin.WasDelayed: true, Failures: 0, IsRedelivered: false },
        { Role: QueueRole.Retained } => message.State == MessageState.Ready && Publish.HasTopic(message.Content),
        _ => message.State != MessageState.Ready || (state.Features.MigratesEverything && bookmark.IsEmpty),
    };

    /// <summary>How many offsets of the source lie between the bookmark and an offset. Negative if it is imported.</summary>
    private static long MissingBefore(Queue stream, Utf8Text bookmark, long offset) =>
        offset - (stream.Offsets.Find(bookmark) ?? 0);

    private RequestResult Import(Queue queue, Utf8Text bookmark, in ExportedMessage exported)
    {
        scope.Work += Work.Queue + (exported.Origin?.Encoded.Length / Work.BytesPerStep ?? 0);
        return queue switch
        {
            _ when !Fits(queue, bookmark, exported) => new RequestResult { Refusal = Refusal.InvalidImport },
            { IsStream: true } => Append(queue, bookmark, exported),
            { Role: QueueRole.Retained } => Retain(queue, exported),
            { Role: QueueRole.Session } => Enqueue(queue, bookmark, exported),
            _ => CheckSpace(queue, exported, exported.Origin) is { IsRefused: true } refused ? refused : Store(queue, exported),
        };
    }

    /// <summary>
    /// The bookmark of a session is the next sequence number of its source, so each message is imported once. Until the import of
    /// the session is complete, a message also keeps its sequence number, and so its packet id.
    /// </summary>
    private RequestResult Enqueue(Queue session, Utf8Text bookmark, in ExportedMessage exported)
    {
        if (MissingBefore(session, bookmark, exported.Offset) < 0)
        {
            return default;
        }

        // The length limit of a session never drops a message that the client may have.
        bool keepsSequence = SessionMoves.IsImporting(session);
        bool wasSent = keepsSequence && Position.Of(0, (ulong)exported.Offset) < session.Claim!.UnsentFrom;
        if (CheckSpace(session, exported, exported.Origin, ignoresLength: wasSent) is { IsRefused: true } refused)
        {
            return refused;
        }

        session.NextSequence = Math.Max(session.NextSequence, keepsSequence ? (ulong)exported.Offset : 0);
        session.Offsets = session.Offsets.With(session.Id, bookmark, exported.Offset + 1);
        return Store(session, exported);
    }

    /// <summary>A message keeps its offset, plus the number of messages that the stream has got from others.</summary>
    private RequestResult Append(Queue stream, Utf8Text bookmark, in ExportedMessage exported)
    {
        if (MissingBefore(stream, bookmark, exported.Offset) < 0)
        {
            return default;
        }

        // The times of a stream never fall.
        long publishedMs = Math.Max(LastTimeMsOf(stream), PublishedMsOf(exported));
        RequestResult refused = CheckSpace(stream, exported, exported.Origin);
        refused = refused.Refusal == Refusal.None ? SkipTo(stream, bookmark, exported.Offset) : refused;
        if (refused.Refusal == Refusal.None)
        {
            stream.Offsets = stream.Offsets.With(stream.Id, bookmark, exported.Offset + 1);
            Message message = Announce(stream, exported, publishedMs, exported.Origin);
            arrivals.Add(stream, message, exported.Origin, group: null, keepsTime: true);
        }

        return refused;
    }

    /// <summary>Moves the bookmark forward to an offset. The stream skips as many offsets as the source has lost.</summary>
    private RequestResult SkipTo(Queue stream, Utf8Text bookmark, long offset)
    {
        scope.Work += Work.Copy;
        long next = (long)stream.NextSequence - 1;
        long skipped = MissingBefore(stream, bookmark, offset);
        bool makesGap = skipped > 0 && stream.Messages.Count > 0;
        if (!stream.IsStream || bookmark.IsEmpty || next + skipped > HighestImportedOffset)
        {
            return new RequestResult { Refusal = Refusal.InvalidImport };
        }

        if (makesGap && stream.Gaps.IsFullFrom(new StreamView(stream, nowMs: 0).FirstOffset))
        {
            return new RequestResult { Refusal = Refusal.TooManyGaps };
        }

        RequestResult refused = stream.Offsets.Find(bookmark) is not null ? default
            : state.CheckDefinition(stream.Host, Resource.Offsets, 1, StoredOffsets.BytesOf(bookmark));
        if (refused.Refusal == Refusal.None && skipped >= 0)
        {
            stream.Gaps = makesGap ? stream.Gaps.With(next, next + skipped) : stream.Gaps;
            stream.NextSequence += (ulong)skipped;
            stream.Offsets = stream.Offsets.With(stream.Id, bookmark, offset);
            scope.Change(stream);
        }

        return refused;
    }

    /// <summary>The time of the newest message of a stream; 0 if the stream is empty.</summary>
    private long LastTimeMsOf(Queue stream)
    {
        if (stream.Messages.Count == 0)
        {
            return 0;
        }

        // After more restores than the stream remembers gaps, the offset may be unknown.
        long offset = stream.Gaps.Before((long)stream.NextSequence - 1);
        return stream.Messages.TryGet(Position.Of(0, (ulong)offset + 1), out StoredMessage last)
            ? last.Message.PublishedMs : state.NowMs;
    }

    /// <summary>An empty message clears its topic. A newer message of the topic stays in either case.</summary>
    private RequestResult Retain(Queue queue, in ExportedMessage exported)
    {
        var origin = Origin.Of(MqttTopics.Exchange, new(exported.Content.RoutingKey));
        long publishedMs = PublishedMsOf(exported);
        if (lastValues.HasNewerRetained(queue.Host.Id, origin.RoutingKey, publishedMs))
        {
            return default;
        }

        if (exported.Content.Body.IsEmpty)
        {
            lastValues.RemoveRetained(queue.Host.Id, origin.RoutingKey);
            return default;
        }

        if (CheckSpace(queue, exported, origin) is { IsRefused: true } refused)
        {
            return refused;
        }

        lastValues.RemoveRetained(queue.Host.Id, origin.RoutingKey);
        arrivals.Add(queue, Announce(queue, exported, publishedMs, origin), origin, group: null);
        return default;
    }

    /// <summary>Adds a message that has passed all checks, in its state.</summary>
    private RequestResult Store(Queue queue, in ExportedMessage exported)
    {
        Message message = Announce(queue, exported, PublishedMsOf(exported), exported.Origin).WithFailures(exported.Failures)
            .Returned(exported.IsRedelivered ? Message.Flag.Redelivered : Message.Flag.None);
        if (exported.State == MessageState.Ready)
        {
            arrivals.Add(queue, message, exported.Origin, exported.Group?.Group);
            return default;
        }

        if (exported.Reason is { } reason)
        {
            message = message.DeadOf(reason);
            ulong parked = arrivals.Add(queue, message, exported.Origin, exported.Group?.Group, Holder.Parked, long.MaxValue);
            state.Events.On(EventKind.Parked, queue, parked, message);
            return default;
        }

        ulong position = arrivals.Add(queue, message, exported.Origin, exported.Group?.Group, Holder.Delayed, DueMsOf(exported));
        if (exported.Group is { IsActive: true } && !queue.IsDelayQueue)
        {
            // A message that waits for its retry keeps the later messages of its group behind it.
            grouping.TryActivate(queue, position);
        }

        return default;
    }

    private RequestResult CheckSpace(Queue queue, in ExportedMessage exported, Origin? origin, bool ignoresLength = false)
    {
        int bodyLength = exported.Content.Body.Length;
        if (bodyLength > state.Limits.MaxMessageBytes)
        {
            return new RequestResult { Refusal = Refusal.MessageTooLarge, Limit = state.Limits.MaxMessageBytes };
        }

        RequestResult full = exported.State switch
        {
            _ when ignoresLength => default,
            MessageState.Parked => FullIf(queue.ExceedsParkedLimit(1, bodyLength)),

            // A queue that drops its oldest messages would drop messages that the source no longer has.
            MessageState.Ready when !queue.IsStream && queue.Role != QueueRole.Retained =>
                FullIf(queue.ExceededLimit(1, bodyLength) != QueueSetting.None),
            _ => space.CheckQueue(queue, bodyLength),
        };
        List<Queue> target = [queue];
        return full.IsRefused ? full
            : space.Check(target, exported.Content.EncodedBytes, Space.MemoryBytesOf(target, origin));

        static RequestResult FullIf(bool isFull) => new() { Refusal = isFull ? Refusal.TargetFull : Refusal.None };
    }

    /// <summary>Records the publish for traces, and returns the message.</summary>
    private Message Announce(Queue queue, in ExportedMessage exported, long publishedMs, Origin? origin)
    {
        var publish = new Publish(exported.Content)
        {
            VirtualHost = queue.Host.Id,
            Priority = exported.Priority,
            TimeToLiveMs = exported.TimeToLiveMs,
        };
        state.Events.OnStored(publish, queue.Settings.GroupByRoutingKey);
        Message message = publish.ToMessage(state.LastIndex, publishedMs);
        return origin is null ? message : message.Returned(Message.Flag.HasOrigin);
    }

    private long DueMsOf(in ExportedMessage exported) => Math.Min(state.NowMs + exported.DelayMs, Message.MaxTimeMs);

    /// <summary>The clocks of the other cluster may be ahead. A log time of 0 stands for "never" in several places.</summary>
    private long PublishedMsOf(in ExportedMessage exported) => exported.PublishedDateMs is { } dateMs
        ? Math.Min(Math.Max(state.Calendar.LogTimeOf(dateMs), 1), state.NowMs)
        : DueMsOf(exported);
}
