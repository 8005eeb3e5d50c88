using RaftMQ.Queues;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Exchanges;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Messages;
using RaftMQ.Queues.Mqtt;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.State;
using RaftMQ.Queues.Trash;
using RaftMQ.Queues.VirtualHosts;

namespace RaftMQ.Simulation.Model;

/// <param name="Below">The bound of a purge; otherwise 0.</param>
internal sealed record ModelTrashEntry(uint Id, TrashCause Cause, ModelQueue Source, long AtMs, ulong Below)
{
    /// <summary>The name of the source. Its virtual host changes when a deleted virtual host is restored.</summary>
    public QueueName Name { get; set; } = Source.Name;

    /// <summary>See <see cref="Removal.DeletedHost"/>.</summary>
    public uint? DeletedHost => Cause == TrashCause.VirtualHostDeleted && Source.Id == 0 ? (uint)Below : null;

    public Utf8Text User { get; init; }

    public TrashState State { get; set; }

    public bool IsOpen { get; set; } = true;

    public long Lost { get; set; }

    public long Restored { get; set; }

    public List<ModelMessage> Messages { get; } = [];

    public List<BindingInfo> Bindings { get; } = [];

    /// <summary>The next sequence number of the source when the entry was opened.</summary>
    public ulong NextSequence { get; } = Source.NextSequence;

    public bool IsOfWholeQueue =>
        Cause is TrashCause.QueueDeleted or TrashCause.QueueExpired or TrashCause.QueueEnded or TrashCause.VirtualHostDeleted;

    public bool IsRoutine => Cause is TrashCause.Undeliverable or TrashCause.QueueEnded or TrashCause.Refused;
}

/// <summary>The trash. The model counts no memory and no disk space, so the engine tells it which entries find no room.</summary>
internal sealed class ModelTrash(ModelEngine engine)
{
    private uint _lastId;

    /// <summary>The oldest first.</summary>
    public List<ModelTrashEntry> Entries { get; } = [];

    public uint NextId => _lastId + 1;

    public static object LimitsOf(QueueSettings settings) => (
        settings.MaxMessages, settings.MaxBytes, settings.MaxParked, settings.IsStream ? settings.TimeToLiveMs : null,
        settings.Overflow, settings.LimitsApplyToParked);

    public ModelTrashEntry? FindOpen(ModelQueue queue, ulong below = 0) =>
        Entries.Find(entry => entry.IsOpen && entry.Source == queue && entry.Below == below
            && entry.Cause is not (TrashCause.Undeliverable or TrashCause.Refused));

    /// <summary>Opens an entry if the messages of the queue go to the trash; otherwise returns null.</summary>
    public ModelTrashEntry? OpenIfTaken(ModelQueue queue, TrashCause cause, ulong below = 0) =>
        Takes(queue) ? Open(queue, cause, below) : null;

    /// <summary>Called while the queue has its bindings and its messages.</summary>
    public ModelTrashEntry? OnDeleting(ModelQueue queue, TrashCause cause, bool isPermanent)
    {
        Entries.FindAll(each => each is { IsOpen: true, IsRoutine: true } && each.Source == queue).ForEach(Close);
        Close(FindOpen(queue));
        bool isDeclared = queue is { Role: QueueRole.Ordinary, Name.IsOfExchange: false };
        if (isPermanent)
        {
            EraseEarlier(queue.Name);
        }

        bool goesWithHost = !engine.Exchanges.HasVirtualHost(queue.Name.VirtualHost);
        bool needsEntry = queue.Messages.Count > 0 || (isDeclared && (!goesWithHost || queue.Settings.IsStream));
        needsEntry &= queue.Layers.Declaration.Durable || goesWithHost
            || (queue.Messages.Count > 0 && cause != TrashCause.QueueExpired);
        ModelTrashEntry? entry =
            isPermanent || !needsEntry ? null : OpenIfTaken(queue, goesWithHost ? TrashCause.VirtualHostDeleted : cause);
        if (entry is { State: TrashState.Kept } && isDeclared)
        {
            entry.Bindings.AddRange(engine.Exchanges.Bindings.Where(binding =>
                !binding.ToExchange && new QueueName(binding.Target.Bytes, binding.VirtualHost) == queue.Name));
        }

        bool isUnasked = queue.Role == QueueRole.SharedSubscription
            || (queue.Role == QueueRole.Session && (cause == TrashCause.QueueExpired || goesWithHost))
            || (!queue.Name.IsOfExchange && queue.Messages.Exists(each => each.Holder is Holder.DeadLetter or Holder.Retried));
        return entry
            ?? (isUnasked && !isPermanent && queue.Messages.Count > 0 ? OpenRoutine(queue, TrashCause.QueueEnded) : null);
    }

    public void EraseEarlier(QueueName name, uint? purged = null) => Entries.RemoveAll(each =>
        engine.Features.ErasesEarlierEntries && each.Name == name && each.DeletedHost is null
        && (purged is null || each.Source.Id == purged || each.User == engine.User));

    /// <summary>Called before the virtual host is marked as deleted. The model does not keep the definitions.</summary>
    public void OnDeleting(VirtualHostInfo host)
    {
        ModelTrashEntry? entry = OpenForDefinitions(TrashCause.VirtualHostDeleted, new QueueName(host.Name.Bytes), host.Id);
        if (entry is not { State: TrashState.Kept })
        {
            Close(entry);
            Do(EraseTrash.AllOf(host.Id));
        }
    }

    public void OnEnded(uint host) => Close(Entries.Find(each => each.DeletedHost == host));

    /// <param name="firstId">The id that an entry with the delayed messages of the exchange would have.</param>
    public void OnDeleted(ModelExchange exchange, uint firstId)
    {
        if (NextId == firstId && exchange.Settings is not { AutoDelete: true, Durable: not true })
        {
            Close(OpenForDefinitions(TrashCause.QueueDeleted, exchange.DelayQueue, below: 0));
        }
    }

    public RequestResult GiveToSuccessor(ModelTrashEntry entry, RestoreTrash restore)
    {
        int at = engine.Exchanges.VirtualHosts.FindIndex(host => host.Name == new Utf8Text(entry.Name.Utf8) && !host.IsDeleted);
        if (!restore.Target.IsEmpty || at < 0)
        {
            return new RequestResult { Refusal = restore.Target.IsEmpty ? Refusal.NoSuchVirtualHost : Refusal.InvalidTarget };
        }

        uint successor = engine.Exchanges.VirtualHosts[at].Id;
        foreach (ModelTrashEntry moved in OfHost(entry.DeletedHost!.Value).ToList())
        {
            engine.Record("gives an entry of the trash to a new virtual host");
            moved.Name = moved.Name with { VirtualHost = successor };
            BindingInfo[] bindings = [.. moved.Bindings.Select(each => each with { VirtualHost = successor })];
            moved.Bindings.Clear();
            moved.Bindings.AddRange(bindings);
        }

        return new RequestResult { Restored = new(0, IsComplete: true) };
    }

    /// <summary>Takes a message that the engine drops unasked.</summary>
    public void TakeUndeliverable(ModelQueue queue, ModelMessage message)
    {
        ModelMessage dropped = message with
        {
            Holder = queue.Name.IsOfExchange ? Holder.Delayed : 0,
            UntilMs = queue.Name.IsOfExchange ? engine.NowMs : 0,
            Origin = message.Origin is null ? null : message.Origin with { RetryTarget = 0 },
        };
        Take(MqttQueues.HasWills(queue.Name) ? null : SharedEntry(queue, TrashCause.Undeliverable), [dropped]);
    }

    public void TakeRefused(ModelQueue session, ModelMessage message)
    {
        if (SharedEntry(session, TrashCause.Refused) is { } entry)
        {
            Take(entry, [message with { Position = Position.Of(0, session.NextSequence++) }]);
            engine.MarkChanged(session);
        }
    }

    /// <param name="formerLimits">The result of <see cref="LimitsOf"/> before the change.</param>
    public void OnChanged(ModelQueue queue, object formerLimits, TrashCause cause)
    {
        if (engine.Features.HasTrash && queue.Owner == 0 && engine.Exchanges.HasVirtualHost(queue.Name.VirtualHost)
            && !formerLimits.Equals(LimitsOf(queue.Settings)) && queue.IsDropping)
        {
            Close(FindOpen(queue));
            Open(queue, cause, below: 0);
        }
    }

    public void Take(ModelTrashEntry? entry, IEnumerable<ModelMessage> messages)
    {
        foreach (ModelMessage message in entry is null ? [] : messages)
        {
            engine.Record($"trashes: {entry!.Cause}, {entry.State}");
            entry.Messages.AddRange(entry.State == TrashState.Kept ? [message with { }] : []);
            entry.Lost += entry.State == TrashState.Kept ? 0 : 1;
        }
    }

    public void Close(ModelTrashEntry? entry)
    {
        entry?.IsOpen = false;
        if (entry is { IsOfWholeQueue: false, Lost: 0, Restored: 0, Messages: [] })
        {
            Entries.Remove(entry);
        }
    }

    /// <summary>A change of settings is over when its queue is within its limits again.</summary>
    public void EndRequest() => Entries
        .FindAll(entry => entry is { IsOpen: true, Cause: TrashCause.SettingsChanged or TrashCause.PolicyChanged }
            && !entry.Source.IsDropping)
        .ForEach(Close);

    public void Tidy()
    {
        foreach (ModelTrashEntry entry in engine.EvictedTrash.SelectMany(id => Entries.FindAll(each => each.Id == id)).ToList())
        {
            // The model knows no sizes. In version 3, and among routine drops, the oldest entry of a virtual host goes first.
            ModelTrashEntry? oldest = OfHost(entry.Name.VirtualHost)
                .FirstOrDefault(each => each.State == TrashState.Kept && each.IsRoutine == entry.IsRoutine);
            Consensus.Invariant.Require(
                (entry == oldest || (engine.Features.EvictsByGain && entry is { IsRoutine: false, State: TrashState.Kept }))
                    && (engine.Limits.TrashMs == 0 || MayLackRoom),
                "the trash evicts only for a reason, and in its order");
            engine.Record("evicts from the trash");
            if (entry.IsRoutine)
            {
                Entries.Remove(entry);
                continue;
            }

            entry.State = engine.Limits.TrashMs == 0 ? TrashState.NotTaken : TrashState.Evicted;
            entry.Lost += entry.Messages.Count + RemoveBehind(entry);
            entry.Messages.Clear();
            entry.Bindings.Clear();
            LimitNotices(entry);
        }

        long lifetimeMs = engine.Limits.TrashMs == 0 ? 3_600_000 : engine.Limits.TrashMs;
        int work = engine.Limits.WorkPerAdvance / 2;
        for (; work > 0 && Entries.FirstOrDefault()?.AtMs + lifetimeMs <= engine.NowMs; work--)
        {
            engine.Record("ends an entry of the trash");
            ModelTrashEntry entry = Entries[0];
            Entries.Remove(entry);
            RemoveBehind(entry);
        }
    }

    public RequestResult Do(EraseTrash erase)
    {
        ModelTrashEntry[] named = erase.Id == 0 ? [.. OfHost(erase.Source.VirtualHost)]
            : [.. Entries.Where(entry => entry.Id == erase.Id && entry.Name == erase.Source)];
        long messages = named.Sum(entry => entry.Messages.Count);
        if ((erase.Id != 0 && named is []) || (erase.IfEmpty && messages > 0))
        {
            return new RequestResult { Refusal = named is [] ? Refusal.NoSuchTrash : Refusal.NotEmpty };
        }

        Entries.RemoveAll(named.Contains);
        return new RequestResult { Erased = new(named.Length, messages + named.Sum(RemoveBehind)) };
    }

    private bool MayLackRoom => engine.HasMemoryLimit || engine.Limits.MemoryCeilingBytes < EngineLimits.Highest
        || engine.Limits.MaxTrashBytes < EngineLimits.Highest;

    private IEnumerable<ModelTrashEntry> OfHost(uint host) => Entries.Where(entry => entry.Name.VirtualHost == host);

    private long RemoveBehind(ModelTrashEntry entry) =>
        entry.DeletedHost is { } host ? Do(EraseTrash.AllOf(host)).Erased.Messages : 0;

    private ModelTrashEntry? OpenForDefinitions(TrashCause cause, QueueName name, ulong below) =>
        engine.Features.TrashesDefinitions && engine.Limits.TrashMs > 0 && engine.Exchanges.HasVirtualHost(name.VirtualHost)
            ? Open(new ModelQueue(engine, id: 0, new DeclareQueue(name, QueueSettings.Default), owner: 0), cause, below)
            : null;

    private bool TakesHost(uint host) => engine.Features.HasTrash && engine.Limits.TrashMs > 0
        && (engine.Exchanges.HasVirtualHost(host)
            || Entries.Exists(each => each.DeletedHost == host && each.State == TrashState.Kept));

    private bool Takes(ModelQueue queue) => TakesHost(queue.Name.VirtualHost)
        && queue is { Role: QueueRole.Ordinary or QueueRole.Retained, Owner: 0, Settings.AutoDelete: false }
        && (queue.Layers.Declaration.Durable || engine.Features.TrashesTransientQueues)
        && !(queue.Name.IsOfExchange && new Utf8Text(queue.Name.Utf8) == MqttTopics.Exchange);

    private ModelTrashEntry? SharedEntry(ModelQueue queue, TrashCause cause)
    {
        ModelTrashEntry? open = Entries.Find(entry => entry.IsOpen && entry.Source == queue && entry.Cause == cause);
        if (open is not null && engine.NowMs - open.AtMs <= engine.Limits.TrashMs / 24
            && open.Messages.Sum(each => each.Length) < engine.Limits.MaxTrashBytes / 8)
        {
            return open;
        }

        Close(open);
        return OpenRoutine(queue, cause);
    }

    private ModelTrashEntry? OpenRoutine(ModelQueue queue, TrashCause cause)
    {
        if (!engine.Features.TrashesDrops || !TakesHost(queue.Name.VirtualHost) || (!engine.NextTrashRoom() && MayLackRoom))
        {
            return null;
        }

        Entries.Add(new ModelTrashEntry(++_lastId, cause, queue, engine.NowMs, Below: 0) { State = TrashState.Kept });
        return Entries[^1];
    }

    private ModelTrashEntry Open(ModelQueue queue, TrashCause cause, ulong below)
    {
        var entry = new ModelTrashEntry(++_lastId, cause, queue, engine.NowMs, below) { User = engine.User };
        entry.State = queue.Id != 0 && !Takes(queue) ? TrashState.NotTaken
            : MayLackRoom && engine.EvictedTrash.Contains(entry.Id) ? TrashState.Evicted
            : TrashState.Kept;
        Entries.Add(entry);
        LimitNotices(entry);
        return entry;
    }

    private void LimitNotices(ModelTrashEntry added)
    {
        ModelTrashEntry[] notices = [.. OfHost(added.Name.VirtualHost).Where(entry => entry.State != TrashState.Kept)];
        if (notices.Length > Math.Max(16, 2_048 / Entries.DistinctBy(entry => entry.Name.VirtualHost).Count()))
        {
            Entries.Remove(notices.First(entry => entry != added));
        }
    }
}
