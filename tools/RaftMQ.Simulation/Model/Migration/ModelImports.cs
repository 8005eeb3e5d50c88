using RaftMQ.Queues;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Messages;
using RaftMQ.Queues.Migration;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.State;
using RaftMQ.Queues.Statistics;

namespace RaftMQ.Simulation.Model;

/// <summary>The messages that come from another cluster, or have gone there.</summary>
internal sealed class ModelImports(ModelEngine engine)
{
    public RequestResult Do(ImportMessages import)
    {
        if (!engine.Exchanges.HasVirtualHost(import.Queue.VirtualHost))
        {
            return new RequestResult { Refusal = Refusal.NoSuchVirtualHost };
        }

        if (import.Messages.Count == 0)
        {
            return Skip(import);
        }

        int count = 0;
        foreach (ExportedMessage message in import.Messages.TakeWhile(_ => !engine.MayLackMemoryAfter(count)))
        {
            if (Import(import, message) is { Refusal: not Refusal.None } refused)
            {
                engine.Record("refuses an import");
                return count == 0 ? refused : Done(import.Queue, count);
            }

            count++;
        }

        return Done(import.Queue, count);
    }

    public RequestResult Do(RemoveExported removal)
    {
        ModelQueue? queue = engine.Find(removal.Queue);
        if (RefusalOf(queue) != Refusal.None || queue!.Settings.IsStream)
        {
            return new RequestResult { Refusal = RefusalOf(queue) == Refusal.None ? Refusal.IsStream : RefusalOf(queue) };
        }

        int count = Remove(queue, removal.Handles);
        engine.Work += count * engine.Limits.WorkPerMessage;
        engine.MarkChanged(queue);
        return new RequestResult { ExportedRemoved = new(queue.Id, count) };
    }

    public RequestResult Do(LeaseMessages lease)
    {
        ModelQueue? queue = engine.Find(lease.Queue);
        Refusal refusal = queue switch
        {
            { Settings.IsStream: true } => Refusal.IsStream,
            { Role: QueueRole.Retained } => Refusal.Locked,
            _ => RefusalOf(queue),
        };
        if (refusal != Refusal.None)
        {
            return new RequestResult { Refusal = refusal };
        }

        int count = 0;
        foreach (ModelMessage message in Named(queue!, lease.Handles))
        {
            if (lease.LeaseMs == 0 && message.Holder == Holder.Migration)
            {
                engine.Record("releases a leased message");
                queue!.EndHold(message);
                count++;
            }
            else if (lease.LeaseMs > 0 && message.Holder is 0 or Holder.Isolated or Holder.Migration)
            {
                engine.Record("leases a message");
                (message.Holder, message.UntilMs) = (Holder.Migration, engine.NowMs + lease.LeaseMs);
                message.IsReceiptClosed = true;
                count++;
            }
            else if (lease.LeaseMs > 0 && message.Holder == Holder.Blocked)
            {
                count++;
            }
        }

        engine.MarkChanged(queue!);
        return new RequestResult { Leased = new(queue!.Id, count) };
    }

    /// <summary>Removes the named messages that no client holds, and returns their number.</summary>
    public int Remove(ModelQueue queue, IEnumerable<MessageHandle> handles)
    {
        int count = 0;
        foreach (ModelMessage message in Named(queue, handles))
        {
            if (Holder.IsQueue(message.Holder) || message.Holder == Holder.Migration)
            {
                engine.Record(message.Holder == Holder.Migration ? "removes a leased message" : "removes an exported message");
                queue.UsedMs = message.Holder == Holder.Migration ? engine.NowMs : queue.UsedMs;
                engine.WaitingLists.Remove(message);
                queue.Purge([message], Departure.Moved);
                count++;
            }
        }

        return count;
    }

    private static IEnumerable<ModelMessage> Named(ModelQueue queue, IEnumerable<MessageHandle> handles) =>
        handles.Where(handle => handle.QueueId == queue.Id).Select(handle => queue.Find(handle.Position)).OfType<ModelMessage>();

    private Refusal RefusalOf(ModelQueue? queue, Utf8Text bookmark = default) => queue switch
    {
        null => Refusal.NoSuchQueue,
        { Owner: 0, Role: QueueRole.Ordinary or QueueRole.Retained } when
            queue.Name != QueueName.OfExchange(queue.Name.VirtualHost, ModelFilters.Exchange) => Refusal.None,
        { Role: QueueRole.SharedSubscription } when engine.Features.MigratesEverything => Refusal.None,
        { Role: QueueRole.Session } when queue.Offsets.ContainsKey(bookmark) => Refusal.None,
        _ => Refusal.Locked,
    };

    private bool Fits(ModelQueue queue, ImportMessages import, ExportedMessage message) => message.State switch
    {
        _ when queue.Role == QueueRole.Session => true,
        _ when message.Origin?.IsRetainedCopy == true => false,
        _ when queue.Name.IsOfExchange =>
            message is { State: MessageState.Delayed, Origin.WasDelayed: true, Failures: 0, IsRedelivered: false },
        MessageState.Ready when queue.Role == QueueRole.Retained =>
            message.Content is { RoutingKey.Length: > 0 }
            && new Utf8Text(message.Content.Exchange) == ModelFilters.Exchange,
        MessageState.Ready when queue.Settings.IsStream => !import.Bookmark.IsEmpty,
        MessageState.Ready => engine.Features.MigratesEverything && import.Bookmark.IsEmpty,
        _ => queue is { Role: not QueueRole.Retained, Settings.IsStream: false },
    };

    private RequestResult Done(QueueName queue, int count) => new() { Imported = new(engine.Find(queue)?.Id ?? 0, count) };

    private RequestResult Skip(ImportMessages import)
    {
        ModelQueue? queue = QueueOf(import);
        Refusal refusal = RefusalOf(queue, import.Bookmark);
        if (refusal != Refusal.None || !queue!.Settings.IsStream || import.Bookmark.IsEmpty)
        {
            return new RequestResult { Refusal = refusal == Refusal.None ? Refusal.InvalidImport : refusal };
        }

        return SkipTo(queue, import.Bookmark, import.NextOffset) is { Refusal: not Refusal.None } refused ? refused
            : Done(import.Queue, 0);
    }

    private RequestResult SkipTo(ModelQueue stream, Utf8Text bookmark, long offset)
    {
        bool isKnown = stream.Offsets.TryGetValue(bookmark, out long expected);
        bool makesGap = offset > expected && stream.Messages.Count > 0;
        if (makesGap && stream.GapEnds.Keys.Count(start => start > Position.SequenceOf(stream.Messages[0].Position)) >= 4)
        {
            return new RequestResult { Refusal = Refusal.TooManyGaps };
        }

        RequestResult refused = engine.Shared.Check(stream.Name.VirtualHost, Resource.Offsets, isKnown ? 0 : 1);
        if (refused.Refusal == Refusal.None && offset >= expected)
        {
            if (makesGap)
            {
                stream.GapEnds[stream.NextSequence] = stream.NextSequence + (ulong)(offset - expected);
            }

            stream.NextSequence += (ulong)(offset - expected);
            stream.Offsets[bookmark] = offset;
            engine.MarkChanged(stream);
        }

        return refused;
    }

    private ModelQueue? QueueOf(ImportMessages import) => engine.Find(import.Queue)
        ?? (import.Queue == MqttQueues.RetainedOf(import.Queue.VirtualHost)
            ? engine.Retained.RouteOf(import.Queue.VirtualHost, bodyLength: 1)[0] : null);

    private RequestResult Import(ImportMessages import, ExportedMessage exported)
    {
        uint host = import.Queue.VirtualHost;
        ModelQueue? queue = QueueOf(import);
        Refusal refusal = RefusalOf(queue, import.Bookmark);
        if (refusal != Refusal.None || !Fits(queue!, import, exported))
        {
            return new RequestResult { Refusal = refusal == Refusal.None ? Refusal.InvalidImport : refusal };
        }

        ModelMessage message = MessageOf(exported);
        var routingKey = new Utf8Text(exported.Content.RoutingKey);
        long skipped = exported.Offset - queue!.Offsets.GetValueOrDefault(import.Bookmark);
        if (queue.Settings.IsStream || queue.Role == QueueRole.Session ? skipped < 0
            : queue.Role == QueueRole.Retained && engine.Retained.Find(host, routingKey)?.PublishedMs > message.PublishedMs)
        {
            engine.Record("skips an import");
            return default;
        }

        if (queue.Role == QueueRole.Retained && message.BodyLength == 0)
        {
            engine.Retained.Remove(host, routingKey);
            return default;
        }

        bool wasSent =
            ModelSessionMoves.IsImporting(queue) && Position.Of(0, (ulong)exported.Offset) <= queue.Claim!.LastReturned;
        RequestResult refused = CheckSpace(queue, message, wasSent);
        refused = refused.Refusal == Refusal.None && queue.Settings.IsStream
            ? SkipTo(queue, import.Bookmark, exported.Offset) : refused;
        if (refused.Refusal != Refusal.None)
        {
            return refused;
        }

        Add(queue, import.Bookmark, exported, message);
        return default;
    }

    private void Add(ModelQueue queue, Utf8Text bookmark, ExportedMessage exported, ModelMessage message)
    {
        (uint host, var routingKey) = (queue.Name.VirtualHost, new Utf8Text(exported.Content.RoutingKey));
        string kind = queue.Settings.IsStream ? "a stream" : queue.Name.IsOfExchange ? "an exchange" : $"{queue.Role}";
        engine.Record($"imports to {kind}");
        engine.Record($"imports a {exported.State} message to {kind}");
        if (queue.Role == QueueRole.Session)
        {
            queue.Offsets[bookmark] = exported.Offset + 1;
            queue.NextSequence = Math.Max(queue.NextSequence, ModelSessionMoves.IsImporting(queue) ? (ulong)exported.Offset : 0);
        }

        if (queue.Settings.IsStream)
        {
            queue.Offsets[bookmark] = exported.Offset + 1;
            long timeMs = queue.Messages.Select(each => each.PublishedMs).Append(message.PublishedMs).Max();
            queue.Add(message with { Failures = 0, IsRedelivered = false });
            queue.Messages[^1].PublishedMs = timeMs;
        }
        else if (queue.Role == QueueRole.Retained)
        {
            engine.Retained.Remove(host, routingKey);
            queue.Add(message with { Origin = new(ModelFilters.Exchange, routingKey), Failures = 0, IsRedelivered = false });
        }
        else
        {
            ModelMessage[] group = [.. queue.Messages.Where(each => each.Group == message.Group)];
            bool hasPlace = group.Count(each => each.IsActive) < queue.Settings.MaxPerGroup
                && !group.Any(each => each.Holder == Holder.Blocked);
            bool isActive = hasPlace && exported is { State: MessageState.Delayed, Group.IsActive: true };
            queue.Add(message with { IsActive = isActive }, exported.Reason ?? default);
        }
    }

    private RequestResult CheckSpace(ModelQueue queue, ModelMessage message, bool ignoresLength)
    {
        (uint host, QueueSettings settings) = (queue.Name.VirtualHost, queue.Settings);
        ModelMessage[] parked = [.. queue.HeldBy(Holder.Parked), message];
        bool hasTooManyParked = parked.Length > settings.MaxParked || (settings.LimitsApplyToParked
            && (parked.Length > settings.MaxMessages || parked.Sum(each => each.BodyLength) > settings.MaxBytes));
        RequestResult[] checks =
        [
            message.BodyLength <= engine.Limits.MaxMessageBytes ? default
                : new() { Refusal = Refusal.MessageTooLarge, Limit = engine.Limits.MaxMessageBytes },
            message.Holder switch
            {
                _ when ignoresLength => default,
                Holder.Parked => new() { Refusal = hasTooManyParked ? Refusal.TargetFull : Refusal.None },
                0 when !settings.IsStream && queue.Role != QueueRole.Retained =>
                    new() { Refusal = queue.HasSpaceFor(message) ? Refusal.None : Refusal.TargetFull },
                _ => ModelPublishing.CheckSpace(queue, message, []),
            },
            engine.Shared.Check(host, Resource.Messages, 1),
            engine.Shared.Check(host, Resource.Bytes, message.Length),
        ];
        return Array.Find(checks, check => check.Refusal != Refusal.None);
    }

    private ModelMessage MessageOf(ExportedMessage exported)
    {
        long dueMs = engine.NowMs + exported.DelayMs;
        long publishedMs = exported.PublishedDateMs is { } dateMs
            ? Math.Clamp(engine.Calendar.LogTimeOf(dateMs), 1, engine.NowMs) : dueMs;
        (ulong holder, long untilMs) = exported.State switch
        {
            MessageState.Delayed => (Holder.Delayed, dueMs),
            MessageState.Parked => (Holder.Parked, long.MaxValue),
            _ => (0UL, 0L),
        };
        return engine.Publishing.MessageOf(new Publish(exported.Content) { Priority = exported.Priority }) with
        {
            PublishedMs = publishedMs,
            ExpiresMs = publishedMs + exported.TimeToLiveMs ?? 0,
            Holder = holder,
            UntilMs = untilMs,
            Failures = exported.Failures,
            IsRedelivered = exported.IsRedelivered,
            Origin = ModelOrigin.Of(exported.Origin),
            Group = exported.Group?.Group,
        };
    }
}
