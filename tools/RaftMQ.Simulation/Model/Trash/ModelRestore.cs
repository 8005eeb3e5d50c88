using RaftMQ.Queues;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Messages;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.State;
using RaftMQ.Queues.Trash;

namespace RaftMQ.Simulation.Model;

/// <summary>One request that moves messages from an entry of the trash to a queue.</summary>
internal sealed class ModelRestore(ModelEngine engine, RestoreTrash restore, ModelTrashEntry entry, ModelQueue target)
{
    private readonly bool _isInPlace = target == entry.Source && target is { Role: QueueRole.Ordinary, Name.IsOfExchange: false }
        && (!target.Settings.IsStream || (!restore.RenewsExpired && EndsBefore(entry, target)));

    public static RequestResult Do(ModelEngine engine, RestoreTrash restore)
    {
        ModelTrashEntry? entry = engine.Trash.Entries.Find(each => each.Id == restore.Id && each.Name == restore.Source);
        if (entry is { State: TrashState.Kept, DeletedHost: not null })
        {
            return engine.Trash.GiveToSuccessor(entry, restore);
        }

        (QueueName name, uint host) = (restore.TargetName, restore.Source.VirtualHost);
        bool isOwnRetained = name == restore.Source && name == MqttQueues.RetainedOf(host);
        ModelQueue? target = engine.Find(name) ?? (isOwnRetained ? engine.Retained.RouteOf(host, bodyLength: 1)[0] : null);
        Refusal refusal = target switch
        {
            _ when entry is not { State: TrashState.Kept } => Refusal.NoSuchTrash,
            null => Refusal.NoSuchQueue,
            { Role: QueueRole.Session or QueueRole.SharedSubscription } when name == restore.Source
                && entry is { IsRoutine: true, Cause: not TrashCause.Refused } && target.OwningUser == entry.Source.OwningUser =>
                Refusal.None,
            _ when target.Owner != 0 || (target.Role != QueueRole.Ordinary && !isOwnRetained) => Refusal.Locked,
            _ when name.IsOfExchange != restore.Source.IsOfExchange => Refusal.InvalidTarget,
            { Settings.IsStream: true } when entry.Messages.Exists(each => each.Holder == Holder.Delayed || IsParked(each)) =>
                Refusal.InvalidTarget,
            _ => Refusal.None,
        };
        return refusal != Refusal.None ? new RequestResult { Refusal = refusal }
            : entry is { IsOpen: true, IsOfWholeQueue: true } ? new RequestResult { Restored = new(0, IsComplete: false) }
            : new ModelRestore(engine, restore, entry!, target!).Do();
    }

    private static bool IsParked(ModelMessage message) => message.Holder is Holder.Parked or Holder.DeadLetter or Holder.Retried;

    private static ulong SequenceOf(ModelMessage message) => Position.SequenceOf(message.Position);

    /// <summary>Whether only the gaps that the stream remembers lie between the messages, up to its own first message.</summary>
    private static bool EndsBefore(ModelTrashEntry entry, ModelQueue stream)
    {
        ModelMessage? first = stream.Messages.FirstOrDefault();
        ulong[] all = [.. entry.Messages.Select(SequenceOf).Order(), first is null ? stream.NextSequence : SequenceOf(first)];
        return entry.Messages.Count > 0 && !(entry.Messages.Max(each => each.PublishedMs) > first?.PublishedMs)
            && all.Zip(all.Skip(1)).All(pair => AfterGaps(stream, pair.First + 1) == pair.Second);
    }

    private static ulong AfterGaps(ModelQueue stream, ulong sequence) =>
        stream.GapEnds.Keys.Order().TakeLast(4).Contains(sequence) ? AfterGaps(stream, stream.GapEnds[sequence]) : sequence;

    private RequestResult Do()
    {
        IEnumerable<ModelMessage> all = _isInPlace && target.Settings.IsStream
            ? entry.Messages.OrderByDescending(SequenceOf) : entry.Messages.OrderBy(SequenceOf);
        ModelMessage[] next = [.. all.Take(engine.Limits.MaxMessagesPerPurge)];
        if (next.Length > 0 && Check(next) is { IsRefused: true } refused)
        {
            return refused;
        }

        int count = next.Count(TryRestore);
        entry.Restored += count;
        entry.IsOpen &= !entry.IsRoutine;
        if (engine.Queues.Contains(target))
        {
            KeepOffset(entry.NextSequence);
            target.UsedMs = engine.NowMs;
            engine.MarkChanged(target);
        }

        return new RequestResult { Restored = new(count, IsComplete: entry.Messages.Count == 0) };
    }

    private RequestResult Check(ModelMessage[] next)
    {
        QueueSettings settings = target.Settings;
        ILookup<bool, ModelMessage> isParked = entry.Messages.ToLookup(IsParked);
        ModelMessage[] parked = isParked[true].Any() ? [.. target.HeldBy(Holder.Parked), .. isParked[true]] : [];
        ModelMessage[] counted = isParked[false].Any() ? [.. target.Counted, .. isParked[false]] : [];
        QueueSetting full = target.Name.IsOfExchange ? QueueSetting.None
            : parked.Length > settings.MaxParked ? QueueSetting.MaxParked
            : settings.LimitsApplyToParked && Exceeded(parked) is not QueueSetting.None and var limit ? limit
            : Exceeded(counted);
        ModelMessage[] head = [.. entry.Messages.Where(each => each.Holder == 0).OrderBy(each => each.Position).Take(1)];
        RequestResult[] checks =
        [
            full == QueueSetting.None ? default : new RequestResult { Refusal = Refusal.QueueFull, Setting = full } with
            {
                Limit = settings[full]!.Value,
                FullQueue = $"{target.Name}",
            },
            new() { Refusal = next.Concat(head).Select(Prepare).Any(WouldExpire) ? Refusal.WouldExpire : Refusal.None },
            engine.Shared.Check(target.Name.VirtualHost, Resource.Messages, entry.Messages.Count),
            engine.Shared.Check(target.Name.VirtualHost, Resource.Bytes, entry.Messages.Sum(each => each.Length)),
        ];
        return Array.Find(checks, check => check.IsRefused);

        QueueSetting Exceeded(ModelMessage[] messages) => messages.Length > settings.MaxMessages ? QueueSetting.MaxMessages
            : messages.Sum(each => each.BodyLength) > settings.MaxBytes ? QueueSetting.MaxBytes
            : QueueSetting.None;
    }

    private ModelMessage Prepare(ModelMessage old)
    {
        (ulong holder, long untilMs) = old.Holder == Holder.Delayed ? (Holder.Delayed, old.UntilMs)
            : target.Name.IsOfExchange ? (Holder.Delayed, engine.NowMs)
            : IsParked(old) ? (Holder.Parked, long.MaxValue) : (0, 0);
        ModelMessage message = old with
        {
            Holder = holder,
            UntilMs = untilMs,
            IsAlone = false,
            IsRemovedAtDeadline = false,
            IsActive = false,
            DeliveryCount = _isInPlace ? old.DeliveryCount : 0,
            IsReceiptClosed = _isInPlace && (old.IsReceiptClosed || old.DeliveryCount > 0),
            IsRedelivered = old.IsRedelivered || (!Holder.IsQueue(old.Holder) && old.Holder != Holder.Migration)
                || target.Role == QueueRole.Session,
        };
        return !restore.RenewsExpired || !WouldExpire(message) ? message
            : message with { PublishedMs = engine.NowMs, ExpiresMs = engine.NowMs + target.Settings.TimeToLiveMs ?? 0 };
    }

    private bool WouldExpire(ModelMessage message) => !target.Name.IsOfExchange && message.Holder != Holder.Parked
        && ((!target.Settings.IsStream && message.ExpiresMs != 0 && engine.NowMs >= message.ExpiresMs)
            || ((target.Settings.IsStream || !_isInPlace) && engine.NowMs >= message.PublishedMs + target.Settings.TimeToLiveMs));

    private bool TryRestore(ModelMessage old)
    {
        entry.Messages.RemoveAll(each => ReferenceEquals(each, old));
        if (target.Role == QueueRole.Retained
            && engine.Retained.Find(target.Name.VirtualHost, old.Origin!.RoutingKey) is not null)
        {
            engine.Record("restores no replaced retained message");
            entry.Lost++;
            return false;
        }

        if (target.Role != QueueRole.Retained && Prepare(old).Holder != Holder.Parked
            && target.FoundBy(old.Origin?.Key ?? default)
                .Any(waiting => (waiting.Id.Entry, waiting.Id.Offset).CompareTo((old.Id.Entry, old.Id.Offset)) > 0))
        {
            entry.Lost++;
            return false;
        }

        string kind = target.Name.IsOfExchange ? "an exchange" : target.Settings.IsStream ? "a stream" : $"{target.Role}";
        engine.Record($"restores {(_isInPlace ? "in" : "to")} {kind}");
        ModelMessage message = Prepare(old);
        ModelMessage[] group = [.. target.Messages.Where(each => each.Group == message.Group)];
        message.IsActive = old is { Holder: Holder.Delayed, IsActive: true } && !target.Name.IsOfExchange
            && (target.Settings.MaxPerGroup == 0 ? _isInPlace : group.Count(each => each.IsActive) < target.Settings.MaxPerGroup)
            && !group.Any(each => each.Holder == Holder.Blocked);
        if (_isInPlace)
        {
            target.PutBack(message);
            if (message.Holder == Holder.Blocked || (old is { Holder: Holder.Delayed, IsActive: true } && !message.IsActive))
            {
                target.Overtake(message);
            }

            return true;
        }

        KeepOffset(SequenceOf(old));
        target.Add(message, streamTimeMs: Math.Max(message.PublishedMs, target.Messages.LastOrDefault()?.PublishedMs ?? 0));
        return true;
    }

    private void KeepOffset(ulong sequence)
    {
        if (entry.IsOfWholeQueue && entry.Source.Layers.Declaration.Type == QueueType.Stream
            && target is { Settings.IsStream: true, Messages: [] } && target.Name == entry.Name)
        {
            target.NextSequence = Math.Max(target.NextSequence, sequence);
        }
    }
}
