using System.Collections.Immutable;
using RaftMQ.Queues;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.DeadLetters;
using RaftMQ.Queues.Messages;
using RaftMQ.Queues.Policies;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.State;
using RaftMQ.Queues.Statistics;

namespace RaftMQ.Simulation.Model;

/// <summary>
/// One queue. Each rule in the README of the engine is a query over messages and consumers. This part delivers messages.
/// </summary>
internal sealed partial class ModelQueue(ModelEngine engine, uint id, DeclareQueue declaration, ulong owner)
{
    private (ImmutableList<Policy> Policies, QueueSettings Settings)? _settings;
    private QueueCounters _counters;

    public uint Id { get; } = id;

    public bool IsPaused { get; set; }

    public uint Muted { get; set; }

    public QueueName Name { get; } = declaration.Queue;

    public ulong Owner { get; set; } = owner;

    public ulong OwningUser { get; } = declaration.OwningUser;

    public QueueRole Role { get; init; }

    /// <summary>Null unless the queue is an MQTT session.</summary>
    public ModelClaim? Claim { get; init; }

    /// <summary>The declaration and the overrides, without the policies.</summary>
    public SettingLayers Layers { get; set => (field, _settings) = (value, null); } =
        new SettingLayers(declaration.Declaration).With(declaration.Overrides);

    /// <summary>The effective settings, including policies. They are cached, because rules read them for every message.</summary>
    public QueueSettings Settings
    {
        get
        {
            if (_settings is not { } known || !ReferenceEquals(known.Policies, engine.Policies.All))
            {
                _settings = known = (engine.Policies.All, engine.Policies.SettingsOf(this));
            }

            return known.Settings;
        }
    }

    /// <summary>The messages, in order of position.</summary>
    public List<ModelMessage> Messages { get; } = [];

    /// <summary>The consumers, oldest first.</summary>
    public List<ModelConsumer> Consumers { get; } = [];

    public ulong NextSequence { get; set; } = 1;

    /// <summary>The stored offsets of a stream, by the names of their readers.</summary>
    public Dictionary<Utf8Text, long> Offsets { get; } = [];

    /// <summary>The sequence number at which each gap of a stream ends, by the number at which it begins.</summary>
    public Dictionary<ulong, ulong> GapEnds { get; } = [];

    public long UsedMs { get; set; }

    /// <summary>Whether the queue has ever had a subscribed consumer.</summary>
    public bool HadSubscriber { get; set; }

    public ref QueueCounters Counters => ref _counters;

    /// <summary>The consumers by highest priority, then by highest initial prefetch, then oldest first.</summary>
    public IEnumerable<ModelConsumer> InOrder => Consumers
        .OrderByDescending(consumer => consumer.Priority).ThenByDescending(consumer => consumer.FirstPrefetch)
        .ThenBy(consumer => consumer.Since);

    private IEnumerable<ModelMessage> Ready => Messages.Where(message => message.Holder == 0);

    private IEnumerable<ModelMessage> Evictable =>
        Messages.Where(message => message.Holder is 0 or Holder.Blocked && !(message.Position <= Claim?.LastReturned));

    private IEnumerable<ModelMessage> Isolated => Messages.Where(message => message.Holder == Holder.Isolated);

    /// <summary>The messages that wait for delivery: ready, delayed, isolated or blocked.</summary>
    public IEnumerable<ModelMessage> Waiting =>
        Messages.Where(message => message.Holder is 0 or Holder.Delayed or Holder.Isolated or Holder.Blocked);

    public bool Rejects => Settings.Overflow is QueueOverflow.Reject or QueueOverflow.RejectAndDeadLetter;

    /// <summary>The messages that count towards the limits of the queue.</summary>
    public IEnumerable<ModelMessage> Counted => Messages.Where(message => message.Holder switch
    {
        0 or Holder.Isolated or Holder.Blocked => true,
        Holder.Delayed => Rejects,
        Holder.DeadLetter or Holder.Retried => Rejects && Settings.DeadLetterStrategy == DeadLetterStrategy.AtLeastOnce,
        _ => false,
    });

    /// <summary>The ready message that leaves next, or null.</summary>
    private ModelMessage? Head => Ready.FirstOrDefault();

    /// <summary>Whether the queue is over its limits, and must drop or dead-letter ready messages.</summary>
    private bool IsOverfull => !Rejects && Evictable.Any() && !IsWithinLimits(Counted)
        && !(Settings.Type == QueueType.Quorum && Settings.SingleActiveConsumer
            && _singleActive is { Prefetch: 0, IsMetered: false });

    private bool HasTooManyParked => HeldBy(Holder.Parked).Count() > Settings.MaxParked
        || (Settings.LimitsApplyToParked && !IsWithinLimits(HeldBy(Holder.Parked)));

    /// <summary>Whether the queue stays within its limits with this message added.</summary>
    public bool HasSpaceFor(ModelMessage message) =>
        IsWithinLimits([.. Counted.Where(other => !ReferenceEquals(other, message)), message]);

    /// <param name="isDeadLetter">Whether the message is parked only because it is dying.</param>
    public void Drop(ModelMessage message, Departure why, bool isDeadLetter = false)
    {
        engine.Record("drops");
        ModelMessage dropped = message.Holder == Holder.Parked && !isDeadLetter ? message : message with { Holder = 0 };
        ModelTrashEntry? ofChange = why is Departure.OverLimit or Departure.Retention ? engine.Trash.FindOpen(this) : null;
        engine.Trash.Take(ofChange, [dropped]);
        if (isDeadLetter && ofChange is null)
        {
            engine.Trash.TakeUndeliverable(this, message);
        }

        Messages.Remove(message);
        Counters[why]++;
    }

    public IEnumerable<ModelMessage> HeldBy(ulong holder) => Messages.Where(message => message.Holder == holder);

    public ModelMessage? Find(ulong position) => Messages.Find(message => message.Position == position);

    /// <summary>Adds a message at the next position of its priority.</summary>
    /// <param name="streamTimeMs">The time that a stream gives to the message; null for now.</param>
    public void Add(ModelMessage message, DeathReason reason = default, long? streamTimeMs = null)
    {
        message = Role == QueueRole.Retained ? engine.Retained.OnArrival(this, message) : message;
        Counters.Published++;
        engine.Work += engine.Limits.WorkPerMessage;
        engine.MarkChanged(this);
        if (Settings is { Type: QueueType.Classic, TimeToLiveMs: 0, DeadLetters: null } && message.Holder == 0
            && Next(idle: false) is null)
        {
            Counters[Departure.Expired]++;
            return;
        }

        int priority = Settings.Type == QueueType.Quorum ? Math.Min((int?)message.Priority ?? 4, 31)
            : Math.Min(message.Priority ?? 0, Settings.MaxPriority);
        message = message with { Position = Position.Of(priority, NextSequence++) };
        message = Settings.MaxPerGroup > 0 || Name.IsOfExchange ? message : message with { Group = null };
        if (Settings.IsStream)
        {
            engine.Record("appends to a stream");
            ModelOrigin? origin = message.Origin is { Deaths.Count: > 0 } or { HasMoreKeys: true } or { WasDelayed: true }
                or { Notes.IsEmpty: false } ? message.Origin : null;
            message = message with { Origin = origin, ExpiresMs = 0, Holder = 0, UntilMs = 0 };
            (message.PublishedMs, message.Failures, message.IsRedelivered) = (streamTimeMs ?? engine.NowMs, 0, false);
        }
        else if ((message.Origin?.Retention == Retention.Copy ? engine.NowMs : message.PublishedMs) + Settings.TimeToLiveMs
            is { } expiresMs)
        {
            message.ExpiresMs = message.ExpiresMs == 0 ? expiresMs : Math.Min(message.ExpiresMs, expiresMs);
        }

        _reasons[message.Position] = reason;
        if (message.Holder == Holder.DeadLetter)
        {
            engine.Record("makes a dead letter of a refused message");
            Postpone(message, DeathReason.QueueFull);
        }

        Messages.Insert(Messages.Count(other => other.Position < message.Position), message);
        if (message.Holder == 0)
        {
            Join(message);
        }
        else if (message.Holder == Holder.Retried)
        {
            engine.WaitingLists.Add(this, message, engine.Queues.Find(target => target.Id == message.Origin!.RetryTarget));
        }
    }

    /// <summary>Adds a message from the trash at the position that it has.</summary>
    public void PutBack(ModelMessage message)
    {
        Counters.Published++;
        engine.Work += engine.Limits.WorkPerMessage;
        Messages.Insert(Messages.Count(other => other.Position < message.Position), message);
        if (message.Holder == 0)
        {
            Join(message);
        }
    }

    public bool HasDeliverable =>
        Head is { } head && !(Position.SequenceOf(head.Position) >= Claim?.Scans.FirstOrDefault()?.NextSequence);

    /// <summary>How many more messages the consumer of a session would take.</summary>
    public int FreePrefetch => IsPaused || _singleActive is not { } owner ? 0 : owner.Prefetch - HeldBy(owner.Id).Count();

    public bool IsAboutToDeliver => HasDeliverable && Next(idle: false) is not null;

    public bool HasWork => NextEnded is not null || FirstCalled is not null
        || (Isolated.Any() && Next(idle: true) is not null) || IsAboutToDeliver
        || IsOverfull || NextDeadLetterMs == 0 || HasTooManyParked || CannotWait(Head) || engine.WaitingLists.HasWorkFor(this);

    /// <summary>
    /// Whether a message is in a classic queue and has a time to live of 0. Such a message is delivered at most once, and only on
    /// arrival.
    /// </summary>
    private bool CannotWait(ModelMessage? message) =>
        Settings.Type == QueueType.Classic && message is not null && message.ExpiresMs == message.PublishedMs;

    /// <summary>Executes one unit of work.</summary>
    public void Serve()
    {
        engine.Pools.MarkCalledQueues();
        if (NextEnded is { } ended)
        {
            ReturnFromEnded(HeldBy(ended.Id).First());
        }
        else if (Isolated.Any() && Next(idle: true) is { } idle)
        {
            Deliver(Isolated.First(), idle, isAlone: true);
        }
        else if (HasDeliverable && Next(idle: false) is { } free
            && !(Settings.Type == QueueType.Classic && IsOverfull && Head!.IsRedelivered))
        {
            Deliver(Head!, free, isAlone: false);
        }
        else if (!IsAboutToDeliver && FirstCalled is { } called)
        {
            PassTurn(called);
        }
        else if (IsOverfull)
        {
            GiveUpOldest();
        }
        else if (CannotWait(Head))
        {
            engine.DeadLetters.Die(this, Head!, DeathReason.Expired);
        }
        else if (NextDeadLetterMs == 0)
        {
            SendNextDeadLetter();
        }
        else if (HasTooManyParked)
        {
            engine.Record("drops a parked message");
            ModelMessage parked = HeldBy(Holder.Parked).First();
            Drop(parked, Departure.OverLimit);
            LeaveGroup(parked);
        }
        else
        {
            engine.WaitingLists.Fetch(this);
        }

        RemoveConsumersWithoutMessages();
        DeleteIfAbandoned();
        engine.Pools.MarkCalledQueues();
    }

    /// <summary>Delivers messages to a receive request. Returns the number of delivered messages.</summary>
    public int Deliver(Receive receive, ulong holder)
    {
        long untilMs = receive.LeaseMs > 0 ? engine.NowMs + receive.LeaseMs
            : receive.RemoveAtDeadline ? engine.NowMs + engine.Limits.IdempotencyKeyWindowMs : long.MaxValue;
        var received = new List<ModelMessage>();
        int work = IsPaused ? 0 : engine.Limits.WorkPerRequest + receive.MaxMessages;
        for (bool isAlone = true; work > 0 && received.Count < receive.MaxMessages; work--)
        {
            isAlone &= Isolated.Any();
            ModelMessage? next = isAlone ? Isolated.First() : Head;
            long bytes = received.Sum(message => message.Length) + (next?.Length ?? 0);
            if (next is null || (received.Count > 0 && receive.MaxBytes > 0 && bytes > receive.MaxBytes))
            {
                return received.Count;
            }

            if (Deliver(next, holder, untilMs, isAlone, receive.RemoveAtDeadline))
            {
                received.Add(next);
            }

            if (next.IsAlone)
            {
                return received.Count;
            }
        }

        for (; work > 0 && Settings.Type == QueueType.Classic && Head is { } head && IsExpired(head); work--)
        {
            engine.DeadLetters.Die(this, head, DeathReason.Expired);
        }

        return received.Count;
    }

    private bool IsWithinLimits(IEnumerable<ModelMessage> messages) =>
        !(messages.Count() > Settings.MaxMessages || messages.Sum(message => message.BodyLength) > Settings.MaxBytes);

    /// <summary>Drops or dead-letters the first ready or blocked message of a queue that is over its limits.</summary>
    private void GiveUpOldest()
    {
        ModelMessage oldest = Evictable.First();
        engine.Record(oldest.Holder == Holder.Blocked ? "evicts a blocked message" : "evicts a ready message");
        if (Settings.DeadLetters is not null)
        {
            engine.DeadLetters.Die(this, oldest, DeathReason.QueueFull);
            return;
        }

        Drop(oldest, Settings.IsStream ? Departure.Retention : Departure.OverLimit);
        LeaveGroup(oldest);
    }

    private void Deliver(ModelMessage message, ModelConsumer consumer, bool isAlone)
    {
        if (consumer.Pool is { } pool && (pool.IsFull || (pool.Waiting.Any() && !consumer.IsCalled)))
        {
            engine.Record("waits in a pool");
            consumer.IsWaiting = true;
        }
        else if (Deliver(message, consumer.Id, long.MaxValue, isAlone, isRemovedAtDeadline: false))
        {
            OnServed(consumer);
        }
    }

    private bool Deliver(ModelMessage message, ulong holder, long untilMs, bool isAlone, bool isRemovedAtDeadline)
    {
        if (IsExpired(message) || (message.IsRedelivered && CannotWait(message)))
        {
            engine.DeadLetters.Die(this, message, DeathReason.Expired);
            return false;
        }

        message.DeliveryCount++;
        (message.Holder, message.UntilMs) = (holder, untilMs);
        (message.IsAlone, message.IsRemovedAtDeadline, message.IsReceiptClosed) = (isAlone, isRemovedAtDeadline, false);
        engine.Results.Deliveries.Add(new ModelDelivery(Id, message.AsDelivered()));
        return true;
    }

    /// <summary>The next ended consumer whose messages must be returned to the queue, or null.</summary>
    private ModelConsumer? NextEnded => InOrder.FirstOrDefault(consumer => consumer.HasEnded);
}
