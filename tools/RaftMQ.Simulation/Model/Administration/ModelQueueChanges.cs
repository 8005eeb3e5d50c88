using RaftMQ.Queues;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Messages;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.State;
using RaftMQ.Queues.Statistics;
using RaftMQ.Queues.Streams;
using RaftMQ.Queues.Trash;

namespace RaftMQ.Simulation.Model;

/// <summary>
/// Declares, changes, deletes, purges and redrives queues. Each method starts with its checks, in the order in which the engine
/// makes them.
/// </summary>
internal sealed class ModelQueueChanges(ModelEngine engine)
{
    private uint _lastQueue;

    /// <summary>The summed counters of deleted queues.</summary>
    public QueueCounters Deleted { get; private set; }

    /// <summary>
    /// The messages of deleted queues that still wait for cleanup, ordered by queue id and position. The messages of a deleted
    /// queue are added only if at least one of them shared its body with another queue.
    /// </summary>
    public List<(ModelQueue Queue, ModelMessage Message)> Remains { get; private set; } = [];

    public RequestResult Do(DeclareQueue declare)
    {
        ulong owner = engine.SessionOf(declare.Owner);
        ModelQueue? queue = engine.Find(declare.Queue);
        (QueueDeclaration? current, QueueDeclaration received) = (queue?.Layers.Declaration, declare.Declaration);
        Refusal refusal = current switch
        {
            _ when !declare.Queue.IsValid => Refusal.InvalidName,
            _ when !engine.Exchanges.HasVirtualHost(declare.Queue.VirtualHost) => Refusal.NoSuchVirtualHost,
            null when $"{declare.Queue}" == MqttQueues.Retained => Refusal.Locked,
            null => declare.MustExist ? Refusal.NoSuchQueue : Refusal.None,
            _ when declare.MustBeNew => Refusal.QueueExists,
            _ when queue!.Owner != owner || queue.Role != QueueRole.Ordinary => Refusal.Locked,
            _ when current.Type != received.Type => Refusal.SettingsDiffer,
            _ => received.HasPresets || current.Difference(received, comparesOwn: false) is null
                ? Refusal.None : Refusal.SettingsDiffer,
        };
        if (refusal != Refusal.None)
        {
            return new RequestResult { Refusal = refusal };
        }

        if (queue?.Layers.Overrides.ApplyTo(queue.Settings with { MaxRetryDelayMs = queue.LongestRetryDelayMs }) is { } present
            && FirstDifference(present, declare.Overrides.ApplyTo(present)) is not QueueSetting.None and var different)
        {
            return new RequestResult { Refusal = Refusal.SettingsDiffer, Setting = different, Limit = present[different] ?? -1 };
        }

        bool isNew = queue is null;
        if (isNew && engine.Shared.Check(declare.Queue.VirtualHost, Resource.Queues, 1) is { Refusal: not Refusal.None } refused)
        {
            return refused;
        }

        queue ??= Add(declare, owner);
        if (!isNew && !declare.MustExist && engine.Features.RedeclaresOwnArguments
            && queue.Layers.After(received, out SettingChanges changes) is var layers && !changes.IsEmpty)
        {
            engine.Record("changes an own argument");
            Change(queue, layers);
        }

        if (queue is { HadSubscriber: true, Settings.AutoDelete: true })
        {
            queue.KeptUntilMs = engine.NowMs + EngineLimits.SubscribeGraceMs;
        }

        queue.UsedMs = engine.NowMs;
        engine.MarkChanged(queue);
        return new RequestResult { Declared = new(queue.Id, isNew) };
    }

    public ModelQueue Add(DeclareQueue declare, ulong owner) => Add(New(declare, QueueRole.Ordinary, owner));

    /// <summary>A queue that has the next id, and is not added yet.</summary>
    public ModelQueue New(DeclareQueue declare, QueueRole role, ulong owner = 0) =>
        new(engine, _lastQueue + 1, declare, owner) { Role = role, Claim = role == QueueRole.Session ? new() : null };

    public ModelQueue Add(ModelQueue queue)
    {
        _lastQueue = queue.Id;
        engine.Queues.Add(queue);
        return queue;
    }

    public RequestResult Do(ChangeQueue change)
    {
        (ModelQueue? queue, Refusal refusal) = engine.Find(change.Queue, change.Session);
        if (refusal != Refusal.None)
        {
            return new RequestResult { Refusal = refusal };
        }

        Change(queue!, queue!.Layers.With(change.Changes, change.Removed));
        queue.UsedMs = change.IsEmpty ? engine.NowMs : queue.UsedMs;
        engine.MarkChanged(queue);
        return new RequestResult { Declared = new(queue.Id, IsNew: false) };
    }

    public RequestResult Do(DeleteQueue delete)
    {
        (ModelQueue? queue, Refusal refusal) = FindToRemove(delete.Queue, delete.Session);
        refusal = refusal != Refusal.None ? refusal
            : queue!.Role == QueueRole.SharedSubscription ? Refusal.InUse
            : delete.IfDormant && !engine.Sessions.IsDormant(queue) ? Refusal.InUse
            : delete.IfUnused && queue.Consumers.Any(consumer => consumer.IsActive) ? Refusal.InUse
            : delete.IfEmpty && queue!.Messages.Exists(each => !delete.IgnoresDelivered || Holder.IsQueue(each.Holder))
                ? Refusal.NotEmpty
            : Refusal.None;
        if (refusal != Refusal.None)
        {
            return new RequestResult { Refusal = refusal };
        }

        int count = delete.IgnoresDelivered ? queue!.Waiting.Count() : queue!.Messages.Count;
        Delete(queue, delete.IfDormant ? TrashCause.QueueExpired : TrashCause.QueueDeleted, delete.IsPermanent);
        return new RequestResult { QueueDeleted = new(queue.Id, count) };
    }

    public RequestResult Do(PurgeQueue purge)
    {
        (ModelQueue? queue, Refusal refusal) = FindToRemove(purge.Queue, purge.Session);
        if (refusal != Refusal.None || (purge.QueueId != 0 && purge.QueueId != queue!.Id))
        {
            return refusal == Refusal.None ? new RequestResult { Purged = default } : new RequestResult { Refusal = refusal };
        }

        ulong below = purge.Below == 0 ? queue!.NextSequence : purge.Below;
        if (purge is { IsPermanent: true, Below: 0 })
        {
            engine.Trash.EraseEarlier(queue!.Name, queue.Id);
        }

        (int count, bool isMoreLeft) = queue!.Purge(below, purge.IncludesParked, purge.IsPermanent);
        engine.MarkChanged(queue);
        return new RequestResult { Purged = new(queue.Id, count, isMoreLeft ? below : 0) };
    }

    public RequestResult Do(RedriveQueue redrive)
    {
        (ModelQueue? queue, Refusal refusal) = engine.Find(redrive.Queue, redrive.Session);
        refusal = refusal == Refusal.None && queue!.Settings.IsStream ? Refusal.IsStream : refusal;
        if (refusal != Refusal.None || (redrive.QueueId != 0 && redrive.QueueId != queue!.Id))
        {
            return refusal == Refusal.None ? new RequestResult { Purged = default } : new RequestResult { Refusal = refusal };
        }

        ulong below = redrive.Below == 0 ? queue!.NextSequence : redrive.Below;
        engine.MarkChanged(queue!);
        (int count, ulong next) = redrive.ToSource
            ? queue!.RedriveToSource(redrive.From, below)
            : queue!.Redrive(redrive.From, below);
        return new RequestResult { Purged = new(queue.Id, count, next == 0 ? 0 : below, next) };
    }

    /// <summary>Only for queues.</summary>
    public RequestResult Do(MuteWarnings mute)
    {
        if (engine.Find(mute.Subject) is not { } queue)
        {
            return new RequestResult { Refusal = Refusal.NoSuchQueue };
        }

        queue.Muted = mute.IsMuted ? queue.Muted | mute.Warnings : queue.Muted & ~mute.Warnings;
        engine.MarkChanged(queue);
        return new RequestResult { Declared = new(queue.Id, false) };
    }

    public RequestResult Do(PauseQueue pause)
    {
        (ModelQueue? queue, Refusal refusal) = engine.Find(pause.Queue, 0);
        if (refusal != Refusal.None || queue!.Settings.IsStream)
        {
            return new RequestResult { Refusal = refusal == Refusal.None ? Refusal.IsStream : refusal };
        }

        queue.IsPaused = pause.IsPaused;
        engine.MarkChanged(queue);
        return new RequestResult { Declared = new(queue.Id, false) };
    }

    public RequestResult Do(ChangeMessage change)
    {
        (ModelQueue? queue, Refusal refusal) =
            change.Action == MessageAction.Delete ? FindToRemove(change.Queue, 0) : engine.Find(change.Queue, 0);
        (ModelQueue? target, Refusal ofTarget) = engine.Find(new QueueName(change.Target.Bytes, change.Queue.VirtualHost), 0);
        ModelMessage? message = queue?.Id == change.Handle.QueueId ? queue.Find(change.Handle.Position) : null;
        refusal = change.Action switch
        {
            _ when refusal != Refusal.None => refusal,
            _ when queue!.Settings.IsStream => Refusal.IsStream,
            _ when message is null => Refusal.NoSuchMessage,
            _ when !Holder.IsQueue(message.Holder) => Refusal.MessageHeld,
            MessageAction.Move when queue.Name.IsOfExchange => Refusal.InvalidTarget,
            MessageAction.Redrive when queue.TryRetryNow(message) => Refusal.None,
            MessageAction.Redrive when message.Holder != Holder.Parked => Refusal.NotParked,
            MessageAction.Redrive when !queue.TryRedrive(message) => Refusal.TargetFull,
            MessageAction.Move when ofTarget != Refusal.None || target!.Settings.IsStream => Refusal.InvalidTarget,
            MessageAction.Move when target.Settings.TimeToLiveMs == 0 => Refusal.InvalidTarget,

            // The copy needs space beside the original, also within one queue.
            MessageAction.Move when !target.HasSpaceFor(message with { }) => Refusal.TargetFull,
            MessageAction.Move when !engine.Exchanges.HasVirtualHost(change.Queue.VirtualHost) => Refusal.NoSuchVirtualHost,
            _ => Refusal.None,
        };
        if (refusal != Refusal.None)
        {
            return new RequestResult { Refusal = refusal };
        }

        if (change.Action == MessageAction.Move)
        {
            engine.DeadLetters.Move(queue!, message!, target!);
        }
        else if (change.Action == MessageAction.Delete)
        {
            ModelTrashEntry? entry = engine.Trash.OpenIfTaken(queue!, TrashCause.MessageDeleted);
            engine.Trash.Take(entry, [message!]);
            entry?.IsOpen = false;
            queue!.Purge([message!], Departure.Deleted);
        }

        engine.Record($"does {change.Action}");
        engine.MarkChanged(queue!);
        return new RequestResult { Purged = new(queue!.Id, 1) };
    }

    public RequestResult Do(StoreOffset store)
    {
        ModelQueue? queue = engine.Find(store.Queue);
        RequestResult refused =
            queue is null || (store.QueueId != 0 && store.QueueId != queue.Id) ? new() { Refusal = Refusal.NoSuchQueue }
            : !queue.Settings.IsStream ? new() { Refusal = Refusal.NotStream }
            : store.Offset > (long)queue.NextSequence - 1
                ? new() { Refusal = Refusal.OffsetAfterEnd, Limit = (long)queue.NextSequence - 1 }
            : queue.Offsets.ContainsKey(store.Reader) ? default
            : store.Offset is null ? new() { Refusal = Refusal.NoSuchOffset }
            : engine.Shared.Check(store.Queue.VirtualHost, Resource.Offsets, 1);
        if (refused.Refusal != Refusal.None)
        {
            return refused;
        }

        bool isNew = !queue!.Offsets.Remove(store.Reader);
        if (store.Offset is { } offset)
        {
            queue.Offsets.Add(store.Reader, offset);
        }

        engine.MarkChanged(queue);
        return new RequestResult { Declared = new(queue.Id, isNew) };
    }

    /// <summary>Deletes a queue with its messages, consumers and bindings.</summary>
    public void Delete(ModelQueue queue, TrashCause cause = TrashCause.QueueDeleted, bool isPermanent = false)
    {
        if (!engine.Queues.Remove(queue))
        {
            return;
        }

        engine.Record("deletes");
        engine.Results.EndedConsumers.AddRange(queue.InOrder.Where(consumer => consumer.IsActive)
            .Select(consumer => new ConsumerEnd(consumer.Id, queue.Id)));
        QueueCounters counters = queue.Counters;
        counters[Departure.Deleted] += queue.Messages.Count;
        Deleted = Deleted.Plus(counters);
        ModelTrashEntry? entry = engine.Trash.OnDeleting(queue, cause, isPermanent);
        engine.Exchanges.RemoveBindingsTo(queue);
        engine.Publishing.Ids.RemoveAll($"{queue.Id} ");
        if (queue.Messages.Exists(message => message.IsShared) || engine.WaitingLists.HasMessagesOf(queue))
        {
            engine.Record("leaves remains");
            Remains = [.. Remains.Concat(queue.Messages.Select(message => (Queue: queue, message)))
                .OrderBy(each => each.Queue.Id)];
        }
        else
        {
            engine.Trash.Take(entry, queue.Messages);
            engine.Trash.Close(entry);
        }

        queue.Messages.Clear();
        queue.Consumers.Clear();
        engine.Sessions.RemoveForbiddenWill(queue);
        engine.Sessions.MakeWillDue(queue, engine.NowMs);
    }

    private void Change(ModelQueue queue, SettingLayers layers)
    {
        QueueSettings before = queue.Settings;
        queue.Layers = layers;
        engine.Trash.OnChanged(queue, ModelTrash.LimitsOf(before), TrashCause.SettingsChanged);
        queue.UsedMs = queue.Settings.ExpiresUnusedMs != before.ExpiresUnusedMs ? engine.NowMs : queue.UsedMs;
    }

    /// <summary>A request without a session may also remove the messages of MQTT.</summary>
    private (ModelQueue? Queue, Refusal Refusal) FindToRemove(QueueName name, uint session) =>
        session == 0 && engine.Find(name) is { Role: not QueueRole.Ordinary } queue ? (queue, Refusal.None)
            : engine.Find(name, session);

    private static QueueSetting FirstDifference(QueueSettings one, QueueSettings other) =>
        Enum.GetValues<QueueSetting>().Skip(1)
            .FirstOrDefault(setting => setting == QueueSetting.DeadLetters
                ? one.DeadLetters != other.DeadLetters : one[setting] != other[setting]);
}
