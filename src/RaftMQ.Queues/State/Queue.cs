namespace RaftMQ.Queues.State;

internal sealed partial class Queue(
    EngineMemory memory, VirtualHostState host, uint id, QueueName name, ulong owner, SettingLayers layers)
{
    /// <summary>
    /// The maximum number of dead letters that are retried at the same time. Further dead letters wait without an attempt to send
    /// them, as in RabbitMQ.
    /// </summary>
    private const int MaxRetried = 32;

    private QueueCounters _counters;

    public uint Id => id;

    public QueueName Name => name;

    public VirtualHostState Host { get; } = host;

    /// <summary>
    /// The session that owns an exclusive queue, or has claimed the queue; otherwise 0. Change it only with
    /// <see cref="QueueTable.SetOwner"/>.
    /// </summary>
    public ulong Owner { get; set; } = owner;

    public QueueRole Role
    {
        get;
        init
        {
            field = value;
            if (Traits.IndexesExpiries)
            {
                Messages.IndexExpiries();
            }
        }
    }

    public QueueTraits Traits => QueueTraits.Of(Role, name.IsOfExchange, Settings.Type);

    /// <summary>Null unless the role is <see cref="QueueRole.Session"/>.</summary>
    public Claim? Claim { get; set; }

    public Qos0Run Qos0Run { get; set; }

    /// <summary>They count towards the memory of the virtual host.</summary>
    public OpenPacketIds PacketIds
    {
        get;
        set
        {
            long added = value.Values.Count - field.Values.Count;
            Host.CountSize(added * Footprint.PacketId, added * SnapshotSize.PacketId);
            field = value;
        }
    } = OpenPacketIds.None;

    /// <summary>They count towards the memory of the virtual host.</summary>
    public RetainedScans Scans
    {
        get;
        set
        {
            Host.CountSize(value.MemoryBytes - field.MemoryBytes, value.SnapshotBytes - field.SnapshotBytes);
            field = value;
        }
    } = RetainedScans.None;

    /// <summary>
    /// Whether the next packed message has found no memory. Until a message leaves its state or a timer ends, the queue delivers
    /// and dead-letters no ready message.
    /// </summary>
    public bool AwaitsMemory => Messages.UnpackRetryAtMs != 0;

    /// <summary>
    /// Whether the clients of the queue hold all the memory that optional work may use. Until a message leaves its state or a
    /// timer ends, only consumers that hold nothing get a message.
    /// </summary>
    public bool YieldsMemory => Messages.YieldsUntilMs != 0;

    /// <summary>Whether receives hold a block's worth of messages. A receive without a lease has a cancelled consumer.</summary>
    public bool HasBusyReceivers => Messages.Leased + Consumers.Count - Consumers.Subscribed >= memory.BlockPositions;

    /// <summary>The consumer that gets the next ready message; 0 for none.</summary>
    public ulong NextConsumer => Consumers.Next(this, idle: YieldsMemory);

    /// <summary>Whether ready messages may expire or be evicted now. A message that is only dropped needs no memory.</summary>
    public bool MayGiveUp => !AwaitsMemory || Settings.DeadLetters is null;

    /// <summary>Whether a ready message may leave. In a session, newer messages wait for the retained ones.</summary>
    public bool HasDeliverable => Messages.Ready > 0 && !AwaitsMemory && (Claim is null || Scans.First is not { } scan
        || (Messages.TryGetHead(out StoredMessage head) && Position.SequenceOf(head.Position) < scan.NextSequence));

    /// <summary>The bindings of an MQTT session by their <see cref="SessionFilter.Text"/>; derived.</summary>
    public Dictionary<Utf8Text, Binding> Filters => field ??= [];

    /// <inheritdoc cref="DeclareQueue.OwningUser"/>
    public ulong OwningUser { get; init; }

    public SettingLayers Layers { get; private set; } = layers;

    /// <summary>The effective settings; derived from the <see cref="Layers"/>.</summary>
    public QueueSettings Settings { get; private set; } = layers.ToSettings(memory.Features);

    /// <summary>The bindings whose target is this queue; derived.</summary>
    public HashSet<Binding> Bindings => field ??= [];

    public ulong NextSequence { get; set; } = 1;

    public OffsetGaps Gaps { get; set; } = OffsetGaps.None;

    /// <summary>
    /// The highest <see cref="Consumer.Turn"/> of any consumer that got a message while the queue had several subscribed
    /// consumers.
    /// </summary>
    public ulong LastServed { get; set; }

    /// <summary>The highest <see cref="Consumer.Turn"/> that was assigned.</summary>
    public ulong LastTurn { get; set; }

    /// <summary>
    /// The consumer that is served if the queue has a single active consumer; null if no consumer is subscribed.
    /// </summary>
    public Consumer? Active { get; set; }

    /// <summary>
    /// The log time until which an auto-delete queue is protected from deletion, in milliseconds. The protection applies only if
    /// the queue loses its consumers because their node's run ends, or their connection breaks. The time is set when a client
    /// declares the existing queue, because that client may be about to subscribe. 0 if there was no declaration after the last
    /// subscription.
    /// </summary>
    public long KeptUntilMs { get; set; }

    /// <summary>
    /// The log time of the last use, in milliseconds. A use is a declaration, a receive request, the end of a consumer, the end
    /// of a hold by a receive request, or a change of the queue's expiry setting.
    /// </summary>
    public long UsedAtMs { get; set; }

    /// <summary>
    /// The log time at which the waiting dead letters are retried, in milliseconds. With 0, they are retried the next time the
    /// queue is served. With <see cref="long.MaxValue"/>, they are retried when their headers arrive.
    /// </summary>
    public long DeadLettersDueMs { get; set; }

    /// <summary>Whether a consumer has subscribed since the queue was created.</summary>
    public bool HadConsumer { get; set; }

    /// <summary>Whether the queue delivers nothing, as if no consumer were free.</summary>
    public bool IsPaused { get; set; }

    /// <summary>The cached last capture; null if the queue has changed since.</summary>
    public CapturedQueue? Captured { get; set; }

    /// <summary>The queue's part of the state hash, as of the last time that the hash was read.</summary>
    public ulong Hash { get; set; }

    public bool IsHashed { get; set; }

    /// <summary>Whether the queue will be served after the current request.</summary>
    public bool IsChanged { get; set; }

    /// <summary>Whether an auto-delete queue has lost its last consumer in the current request, and must be deleted.</summary>
    public bool IsAbandoned { get; set; }

    /// <summary>
    /// Whether the queue was deleted. The current request or <see cref="QueueTable.PendingCleanup"/> may still refer to it.
    /// </summary>
    public bool IsDeleted { get; set; }

    /// <summary>See <see cref="MuteWarnings"/>.</summary>
    public uint Muted { get; set; }

    public ref QueueCounters Counters => ref _counters;

    public QueueActivity Activity { get; } = new();

    /// <summary>Not replicated.</summary>
    public DeliveryCounters Deliveries { get; private set; }

    /// <summary>
    /// The last entry that has offered a message to consumers by anything but a plain publish, or has changed the settings. If
    /// a crash loses that entry, the same thing may happen again. Not replicated: a restored state has only
    /// committed entries.
    /// </summary>
    public ulong LastRepeatableEntry { get; set; }

    /// <inheritdoc cref="QueueStatistics.Refused"/>
    public long Refused { get; set; }

    /// <inheritdoc cref="QueueStatistics.HasIgnoredOptions"/>
    public bool HasIgnoredOptions { get; set; }

    /// <inheritdoc cref="QueueStatistics.HasIgnoredGroups"/>
    public bool HasIgnoredGroups { get; set; }

    /// <summary>Only <see cref="Trashing.TakeAll"/> replaces the messages.</summary>
    public QueueMessages Messages { get; set; } = new(memory, host, id, name.IsOfExchange);

    public QueueConsumers Consumers { get; } = new(memory, host);

    /// <summary>The values under which the indexes of <see cref="QueueTable"/> currently list this queue; derived.</summary>
    public QueueIndexEntry Indexed { get; set; } = QueueIndexEntry.Nothing;

    public KeyTable Ids { get; } = new(memory.MessageIds, HashSeeds.Of(HashSeeds.Ids, id), Resource.DeduplicationIds);

    /// <summary>The offsets of the named readers of a stream. They count towards the limits of the virtual host.</summary>
    public StoredOffsets Offsets
    {
        get;
        set
        {
            Host.Count(Resource.Offsets, value.ByName.Count - field.ByName.Count);
            Host.CountSize(value.MemoryBytes - field.MemoryBytes, value.SnapshotBytes - field.SnapshotBytes);
            field = value;
        }
    } = StoredOffsets.None;

    public bool IsStream => Settings.IsStream;

    /// <summary>
    /// Whether a single node may deliver from the queue while it syncs (src/RaftMQ.Replica/README.md#early-delivery).
    /// </summary>
    public bool AllowsEarlyDeliveries => Settings is { Type: QueueType.Classic, MaxPerGroup: 0 };

    /// <summary>Whether the queue ends with its client: it is exclusive, auto-delete, or transient with an expiry.</summary>
    public bool IsTemporary => Owner != 0 || Traits.IsTemporary || Settings.AutoDelete
        || (Settings.ExpiresUnusedMs > 0 && !Layers.Declaration.Durable);

    /// <summary>Whether the queue is temporary, and no other client can use it or knows its name.</summary>
    public bool IsOfOneClient =>
        Owner != 0 || Traits.IsOfOneClient || (IsTemporary && QueueName.LooksGenerated(Name.Utf8.Span));

    /// <summary>Whether the queue is meant to come and go with its clients, so that its changes are routine.</summary>
    public bool IsShortLived => IsOfOneClient || Traits.IsTemporary || (IsTemporary && !Layers.Declaration.Durable);

    /// <inheritdoc cref="QueueName.IsOfExchange"/>
    public bool IsDelayQueue => name.IsOfExchange;

    /// <summary>Whether the queue stores the groups of new messages. A delay queue keeps them for the final queues.</summary>
    public bool StoresGroups => Settings.MaxPerGroup > 0 || Traits.AlwaysStoresGroups;

    /// <summary>Whether the queue refuses messages when it is full, instead of evicting older messages.</summary>
    public bool Rejects => Settings.Overflow is QueueOverflow.Reject or QueueOverflow.RejectAndDeadLetter;

    /// <summary>The messages that RabbitMQ's tools see as ready: the ready, isolated and blocked messages.</summary>
    public (long Messages, long BodyBytes) Backlog => (
        Messages.Ready + Messages.Isolated + Messages.Blocked,
        Messages.BodyBytesOf(0) + Messages.BodyBytesOf(Holder.Isolated) + Messages.BodyBytesOf(Holder.Blocked));

    /// <summary>The messages and body bytes that count towards the limits.</summary>
    public (long Messages, long Bytes) Load
    {
        get
        {
            (long count, long bytes) = Backlog;
            if (!Rejects)
            {
                // This queue evicts messages when it is full. Do not count delayed messages and dead letters here, because they
                // must never cause the eviction of ready messages.
                return (count, bytes);
            }

            (count, bytes) = (count + Messages.Delayed, bytes + Messages.BodyBytesOf(Holder.Delayed));
            return Settings.DeadLetterStrategy != DeadLetterStrategy.AtLeastOnce ? (count, bytes) : (
                count + Messages.DeadLetters + Messages.Retried,
                bytes + Messages.BodyBytesOf(Holder.DeadLetter) + Messages.BodyBytesOf(Holder.Retried));
        }
    }

    /// <summary>Whether the queue is over a limit and must evict ready or blocked messages.</summary>
    public bool IsOverfull =>
        TryGetQos0Victim(out _)
        || (!Rejects && Messages.Ready + Messages.Blocked > 0 && ExceededLimit(0, 0) != QueueSetting.None && !IsHandingOver
            && (Claim is null || TryGetVictim(out _)));

    /// <summary>
    /// Whether a quorum queue is changing its single active consumer, because the channel of the current consumer is closing. As
    /// in RabbitMQ, the next consumer then gets the returned messages before the length limits can evict them. A consumer that
    /// only lacks credit is not closing.
    /// </summary>
    public bool IsHandingOver =>
        Settings is { Type: QueueType.Quorum, SingleActiveConsumer: true } && Active is { Prefetch: 0, IsMetered: false };

    /// <summary>Whether the queue would refuse another message of the mean size of the waiting messages.</summary>
    public bool IsFull => Rejects && IsAtLimit;

    /// <summary>Like <see cref="IsFull"/>, but also for a queue that would evict a message instead.</summary>
    public bool IsAtLimit => ExceededLimit(1, Math.Max(1, Load.Bytes / Math.Max(1, Load.Messages))) != QueueSetting.None;

    /// <summary>Whether the queue has too many parked messages and must drop one.</summary>
    public bool HasTooManyParked => Messages.Parked > 0 && ExceedsParkedLimit(0, 0);

    /// <summary>Whether a new dead letter must wait behind other dead letters.</summary>
    public bool HasDeadLetterBacklog => Messages.DeadLetters > 0 || Messages.Retried >= MaxRetried;

    /// <summary>
    /// The log time of the next attempt to send a waiting dead letter. Null if no dead letter waits, or if
    /// <see cref="MaxRetried"/> dead letters are already being retried. In a delay queue, retries block no other message.
    /// </summary>
    public long? NextDeadLetterMs =>
        Messages.DeadLetters > 0 && (Messages.Retried < MaxRetried || !Traits.RetriesBlockOthers) ? DeadLettersDueMs : null;

    /// <summary>
    /// The time to live that the queue applies to its stored messages, in milliseconds. Null for classic and quorum queues,
    /// because they copy their time to live into each message when the message arrives.
    /// </summary>
    public long? StoredTimeToLiveMs => Traits.HasRetention ? Settings.TimeToLiveMs : null;

    /// <summary>Whether serving the queue would change something.</summary>
    public bool HasWork => Consumers.FirstEnded != 0 || Consumers.FirstCalled != 0
        || (Messages.Isolated > 0 && Consumers.Next(this, idle: true) != 0)
        || (HasDeliverable && NextConsumer != 0)
        || ((IsOverfull || (Settings.Type == QueueType.Classic && HeadCannotWait)) && MayGiveUp)
        || NextDeadLetterMs == 0 || HasTooManyParked || NextWaiter is not null;

    /// <summary>The first message on the waiting list of this queue, if the queue has space for it.</summary>
    public Waiter? NextWaiter => memory.WaitingLists.TryGetFirst(id, out Waiter first, out long bodyLength)
        && RefusingLimit(bodyLength, planned: default) == QueueSetting.None
        && !(Traits.RefusesOversized && bodyLength > Settings.MaxBytes) ? first : null;

    /// <summary>Whether the head has a time to live of 0. Such a message expires unless it is delivered on arrival.</summary>
    public bool HeadCannotWait =>
        Messages.Ready > 0 && Messages.TryGetHead(out StoredMessage head) && head.Message.TimeToLiveMs == 0;

    /// <summary>The limit that <see cref="Load"/> would exceed with the additional messages and bytes, or none.</summary>
    public QueueSetting ExceededLimit(long messages, long bytes) =>
        Settings.MaxMessages is { } maxMessages && Load.Messages + messages > maxMessages ? QueueSetting.MaxMessages
        : Settings.MaxBytes is { } maxBytes && Load.Bytes + bytes > maxBytes ? QueueSetting.MaxBytes
        : QueueSetting.None;

    /// <summary>Whether the queue would have too many parked messages with the additional messages and body bytes.</summary>
    public bool ExceedsParkedLimit(long messages, long bytes) => Messages.Parked + messages > Settings.MaxParked
        || (Settings.LimitsApplyToParked && (Messages.Parked + messages > Settings.MaxMessages
            || Messages.BodyBytesOf(Holder.Parked) + bytes > Settings.MaxBytes));

    /// <summary>The limit because of which the queue refuses a message, or none.</summary>
    /// <param name="planned">What a transaction will add before this message.</param>
    public QueueSetting RefusingLimit(long bodyLength, (long Messages, long Bytes) planned) =>
        !Rejects ? QueueSetting.None

        // A quorum queue refuses messages only when it is over its limit already.
        : Settings.Type == QueueType.Quorum ? ExceededLimit(planned.Messages, planned.Bytes)
        : ExceededLimit(planned.Messages + 1, planned.Bytes + bodyLength);

    /// <summary>
    /// Replaces the layers. If the expiry of the queue changes, the queue counts as used now. Otherwise the new setting could
    /// delete an idle queue at once.
    /// </summary>
    public void Change(SettingLayers changed, QueueSettings settings, long nowMs)
    {
        long formerExpiryMs = Settings.ExpiresUnusedMs;
        (Layers, Settings) = (changed, settings);
        UsedAtMs = Settings.ExpiresUnusedMs == formerExpiryMs ? UsedAtMs : nowMs;
    }

    /// <summary>Finds the message that a queue over its limit evicts next.</summary>
    public bool TryGetVictim(out StoredMessage victim) =>
        TryGetQos0Victim(out victim) || Messages.TryGetReadyOrBlocked(Claim?.UnsentFrom ?? 0, out victim);

    private bool TryGetQos0Victim(out StoredMessage victim)
    {
        victim = default;
        return Qos0Run.End != 0 && Settings.MaxMessages is null && Backlog.Messages > MqttQueues.MaxQos0Messages
            && Messages.TryGetReadyOrBlocked(Math.Max(Position.Of(0, Qos0Run.From), Claim?.UnsentFrom ?? 0), out victim)
            && Position.SequenceOf(victim.Position) < Qos0Run.End;
    }

    /// <summary>Adds a detached message to the waiting dead letters.</summary>
    public void AddDeadLetter(ulong position, in Message message, DeathReason reason)
    {
        DeadLettersDueMs = Messages.DeadLetters == 0 ? 0 : DeadLettersDueMs;
        Messages.AddHeld(position, message.DeadOf(reason), Holder.DeadLetter, long.MaxValue);
    }

    /// <summary>Whether the queue is exclusive to another session, or is a queue of MQTT, which has its own operations.</summary>
    /// <param name="session">The id of the session within the run; 0 for no session.</param>
    public bool IsLockedFor(uint run, uint session) =>
        !Traits.IsAddressable || (Owner != 0 && Owner != Holder.Of(run, session));

    /// <summary>Whether a lasting queue has a consumer, but has never got a message. Only the diagnosis reads this.</summary>
    public bool AwaitsFirstMessage =>
        Counters.Published == 0 && Consumers.Subscribed > 0 && Role == QueueRole.Ordinary && !IsShortLived;

    /// <summary>The log time at which the queue is deleted if nobody uses it, in milliseconds.</summary>
    public long UnusedAtMs => Math.Min(
        Settings.ExpiresUnusedMs > 0 && !IsInUse ? UsedAtMs + Settings.ExpiresUnusedMs : long.MaxValue,
        KeptUntilMs > 0 && Settings.AutoDelete && Consumers.Subscribed == 0 ? KeptUntilMs : long.MaxValue);

    /// <summary>
    /// Whether the queue is in use, so that it cannot expire. As in RabbitMQ, unacknowledged messages do not keep a classic queue
    /// in use, unless they have a lease: a lease promises its holder the time to finish. A shared subscription has members.
    /// </summary>
    private bool IsInUse => Messages.DeadLetters > 0 || Traits.EndsWithLastMember
        || (Settings.Type == QueueType.Classic ? Consumers.Subscribed + Messages.Leased : Consumers.Count + Messages.Held) > 0;

    /// <summary>
    /// The log time of the queue's earliest deadline, in milliseconds: the end of a hold, the retry of a dead letter or of a
    /// packed head, or the expiry of a message or of the queue.
    /// </summary>
    public long NextDeadlineMs
    {
        get
        {
            long due = Math.Min(UnusedAtMs, NextDeadLetterMs ?? long.MaxValue);
            if (Messages.TryGetFirstDeadline(out StoredMessage held))
            {
                due = Math.Min(due, held.UntilMs);
            }

            due = AwaitsMemory ? Math.Min(due, Messages.UnpackRetryAtMs) : due;
            due = YieldsMemory ? Math.Min(due, Messages.YieldsUntilMs) : due;

            // A message has expired when log time is after its deadline.
            return MayGiveUp && Messages.TryGetNextToExpire(out StoredMessage next)
                && next.Message.DeadlineMs(StoredTimeToLiveMs) is < long.MaxValue and var expiry
                ? Math.Min(due, expiry + 1)
                : due;
        }
    }

    public MessageCounts Counts => new()
    {
        Queues = Traits.IsListed ? 1 : 0,
        FullQueues = IsFull ? 1 : 0,
        Consumers = Consumers.Subscribed,
        Ready = Messages.Ready + Messages.Isolated,
        InStreams = IsStream ? Messages.Ready : 0,
        Held = Messages.Held,
        Delayed = Messages.Delayed + Messages.DeadLetters + Messages.Retried,
        DeadLetters = Messages.DeadLetters + Messages.Retried,
        Blocked = Messages.Blocked,
        Parked = Messages.Parked,
        Bytes = Messages.Bytes,
        Delivered = Deliveries.Total,
        Redelivered = Deliveries.Redelivered,
        Counters = Counters,
    };

    public Delivery DeliveryTo(ulong holder, ulong position, in Message message, in RedeliveryWatermark watermark) =>
        new(holder, id, position, message)
        {
            IsRedelivered = message.IsRedelivered || (AllowsEarlyDeliveries && watermark.Covers(message)),
            Origin = Messages.OriginOf(position, message),
            QueueType = Settings.Type,
            HidesFailures = Settings.HidesFailures,
            Group = Messages.Groups?.Find(position) is { } member ? Math.Max(1, (uint)member.Group.GetHashCode()) : 0,
        };

    public QueueInfo ToInfo() => new(id, name, Settings, Owner, NextSequence, Consumers.Count)
    {
        Ready = Messages.Ready,
        Held = Messages.Held,
        Delayed = Messages.Delayed + Messages.DeadLetters + Messages.Retried,
        Isolated = Messages.Isolated,
        IsPaused = IsPaused,
        Blocked = Messages.Blocked,
        Parked = Messages.Parked,
        Bytes = Messages.Bytes,
        Counters = Counters,
        Layers = Layers,
        Subscribed = Consumers.Subscribed,
        OwningUser = OwningUser,
        Role = Role,
        Offsets = IsStream ? (new StreamView(this, nowMs: 0).FirstOffset, (long)NextSequence - 1) : null,
    };
}
