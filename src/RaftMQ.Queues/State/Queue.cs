using RaftMQ.Queues.Snapshots;

namespace RaftMQ.Queues.State;

/// <summary>A queue with all that belongs to it.</summary>
internal sealed class Queue(EngineMemory memory, VirtualHostState host, uint id, QueueName name, ulong owner)
{
    /// <summary>How many refused dead letters a queue retries before further ones wait untried, as in RabbitMQ.</summary>
    private const int MaxRetried = 32;

    /// <summary>A quorum queue delivers so many messages of high priority for each normal one.</summary>
    private const int HighPriorityTurns = 2;

    public uint Id => id;

    public QueueName Name => name;

    public VirtualHostState Host { get; } = host;

    /// <summary>The session that has it alone, or 0.</summary>
    public ulong Owner => owner;

    /// <summary>Its type and arguments, with later changes.</summary>
    public required QueueDeclaration Declaration { get; set; }

    /// <summary>The settings in force: those declared, and those of its policy; derived.</summary>
    public required QueueSettings Settings { get; set; }

    /// <summary>The policy that holds for it; derived.</summary>
    public Policy? Policy { get; set; }

    /// <summary>The operator policy that holds for it; derived.</summary>
    public Policy? OperatorPolicy { get; set; }

    /// <summary>The bindings that lead to it; derived.</summary>
    public HashSet<Binding> Bindings => field ??= [];

    public ulong NextSequence { get; set; } = 1;

    /// <summary>The highest <see cref="Consumer.Turn"/> at which a consumer got a message while it had rivals.</summary>
    public ulong LastServed { get; set; }

    /// <summary>The highest <see cref="Consumer.Turn"/> that was given out.</summary>
    public ulong LastTurn { get; set; }

    /// <summary>The subscribed consumer that is served if the queue has a single active one; null if none subscribes.</summary>
    public Consumer? Active { get; set; }

    /// <summary>
    /// Until when an auto-delete queue outlives consumers that end with their node, in milliseconds of log time. A client has
    /// declared the queue again, and may be about to subscribe. 0 if none has since the last subscription.
    /// </summary>
    public long KeptUntilMs { get; set; }

    /// <summary>
    /// When it was used last, in milliseconds of log time: a declaration, a take, the end of a
    /// consumer or of the hold of a take, or a change of its expiry.
    /// </summary>
    public long UsedAtMs { get; set; }

    /// <summary>
    /// When its waiting dead letters are tried again, in milliseconds of log time. 0 means when the queue is served, and
    /// <see cref="long.MaxValue"/> when their headers come.
    /// </summary>
    public long DeadLettersDueMs { get; set; }

    /// <summary>How many new messages have left a quorum queue, modulo 3. At 2, a normal message has its turn.</summary>
    public byte PriorityTurn { get; set; }

    /// <summary>Whether a consumer has subscribed since it was declared.</summary>
    public bool HadConsumer { get; set; }

    /// <summary>How it was captured last, if it has not changed since.</summary>
    public CapturedQueue? Captured { get; set; }

    /// <summary>Its part of the hash of the state, when that was read last.</summary>
    public ulong Hash { get; set; }

    /// <summary>Whether it has not changed since then.</summary>
    public bool IsHashed { get; set; }

    /// <summary>Whether it is served after this request.</summary>
    public bool IsChanged { get; set; }

    /// <summary>
    /// Whether its last consumer has gone in this request, and its settings say that it goes with
    /// it.
    /// </summary>
    public bool IsAbandoned { get; set; }

    /// <summary>Whether it was deleted. A request may still know it, or it may be among the remains.</summary>
    public bool IsDeleted { get; set; }

    public QueueCounters Counters { get; set; }

    /// <inheritdoc cref="MessageCounts.Delivered"/>
    public long Delivered { get; set; }

    public QueueMessages Messages { get; } = new(memory, host, id);

    public QueueConsumers Consumers { get; } = new(memory, host);

    /// <summary>What <see cref="QueueTable"/> has in its indexes for this queue; derived.</summary>
    public QueueIndexEntry Indexed { get; set; } = QueueIndexEntry.Nothing;

    /// <summary>The ids of published messages.</summary>
    public KeyTable Ids { get; } = new(memory.MessageIds, Identity.Of(Identity.Ids, id), Resource.DeduplicationIds);

    /// <summary>Whether it follows our own rules, and not those of one of RabbitMQ's types.</summary>
    public bool IsNative => Settings.Type == QueueType.Native;

    /// <summary>Whether it refuses messages when it is full, instead of giving up older ones.</summary>
    public bool Rejects => Settings.Overflow is QueueOverflow.Reject or QueueOverflow.RejectAndDeadLetter;

    /// <summary>The messages and bytes that count towards its limits. The types of RabbitMQ count only bodies.</summary>
    public (long Messages, long Bytes) Load
    {
        get
        {
            if (IsNative)
            {
                return (Messages.Waiting, Messages.WaitingBytes);
            }

            (long count, long bytes) = (Messages.Ready, Messages.BodyBytesOf(0));
            (count, bytes) = (count + Messages.Isolated, bytes + Messages.BodyBytesOf(Holder.Isolated));
            if (!Rejects)
            {
                // Delayed messages and dead letters may keep new messages out, but they never push ready ones out.
                return (count, bytes);
            }

            (count, bytes) = (count + Messages.Delayed, bytes + Messages.BodyBytesOf(Holder.Delayed));
            return Settings.DeadLetterStrategy != DeadLetterStrategy.AtLeastOnce ? (count, bytes) : (
                count + Messages.DeadLetters + Messages.Retried,
                bytes + Messages.BodyBytesOf(Holder.DeadLetter) + Messages.BodyBytesOf(Holder.Retried));
        }
    }

    /// <summary>Whether it has to give up ready messages.</summary>
    public bool IsOverfull => !Rejects && Messages.Ready > 0 && ExceededLimit(0, 0) != QueueSetting.None && !IsHandingOver;

    /// <summary>
    /// Whether the channel of a quorum queue's single active consumer is closing. The next consumer gets the returned messages
    /// before the limits apply, as on RabbitMQ.
    /// </summary>
    public bool IsHandingOver => Settings is { Type: QueueType.Quorum, SingleActiveConsumer: true } && Active is { Prefetch: 0 };

    /// <summary>Whether it refuses a further message of the mean size of those that wait.</summary>
    public bool IsFull =>
        Rejects && ExceededLimit(1, Math.Max(1, Load.Bytes / Math.Max(1, Load.Messages))) != QueueSetting.None;

    /// <summary>Whether it has to drop a parked message. In the types of RabbitMQ, the limits bound those, too.</summary>
    public bool HasTooManyParked => Messages.Parked > 0 && (Messages.Parked > Settings.MaxParked
        || (!IsNative && (Messages.Parked > Settings.MaxMessages || Messages.BodyBytesOf(Holder.Parked) > Settings.MaxBytes)));

    /// <summary>Whether a message that dies now has to wait behind others.</summary>
    public bool HasDeadLetterBacklog => Messages.DeadLetters > 0 || Messages.Retried >= MaxRetried;

    /// <summary><see cref="DeadLettersDueMs"/>, or null if no waiting dead letter may be tried.</summary>
    public long? NextDeadLetterMs => Messages.DeadLetters > 0 && Messages.Retried < MaxRetried ? DeadLettersDueMs : null;

    /// <summary>The time to live for stored messages. The types of RabbitMQ give it only to a message that arrives.</summary>
    public long? StoredTimeToLiveMs => IsNative ? Settings.TimeToLiveMs : null;

    /// <summary>Whether serving it would change something.</summary>
    public bool HasWork => Consumers.FirstEnded != 0
        || (Messages.Isolated > 0 && Consumers.Next(this, idle: true) != 0)
        || (Messages.Ready > 0 && Consumers.Next(this, idle: false) != 0)
        || IsOverfull || NextDeadLetterMs == 0 || HasTooManyParked || (Settings.Type == QueueType.Classic && HeadCannotWait);

    /// <summary>Whether the next message has a time to live of 0. It expires unless a consumer takes it on arrival.</summary>
    public bool HeadCannotWait => Messages.Ready > 0 && TryGetHead(out StoredMessage head) && head.Message.TimeToLiveMs == 0;

    /// <summary>What a message of these lengths counts towards <see cref="QueueSettings.MaxBytes"/>.</summary>
    public long SizeOf(long length, long bodyLength) => IsNative ? length : bodyLength;

    /// <summary>The limit that its <see cref="Load"/> would exceed with so much more, or none.</summary>
    public QueueSetting ExceededLimit(long messages, long bytes) =>
        Settings.MaxMessages is { } maxMessages && Load.Messages + messages > maxMessages ? QueueSetting.MaxMessages
        : Settings.MaxBytes is { } maxBytes && Load.Bytes + bytes > maxBytes ? QueueSetting.MaxBytes
        : QueueSetting.None;

    /// <summary>
    /// Finds the ready message that leaves next: the first one, except in a quorum queue. There an older message of normal
    /// priority has every third turn, and returned messages come before new ones.
    /// </summary>
    public bool TryGetHead(out StoredMessage head)
    {
        bool found = Messages.TryGetFirstReady(out head);
        if (found && Settings.Type == QueueType.Quorum && Position.PriorityOf(head.Position) > 0
            && Messages.TryGetReadyFrom(Position.Of(0, 0), out StoredMessage normal))
        {
            (bool isHighNew, bool isNormalNew) = (head.Message.DeliveryCount == 0, normal.Message.DeliveryCount == 0);
            bool isOlder = Position.SequenceOf(normal.Position) < Position.SequenceOf(head.Position);
            bool hasTurn = isNormalNew ? isHighNew && isOlder && PriorityTurn == HighPriorityTurns : isHighNew || isOlder;
            head = hasTurn ? normal : head;
        }

        return found;
    }

    /// <summary>A message leaves its place.</summary>
    public void CountTurn(in StoredMessage stored)
    {
        if (Settings.Type == QueueType.Quorum && stored is { Holder: 0, Message.DeliveryCount: 0 })
        {
            PriorityTurn = (byte)((PriorityTurn + 1) % (HighPriorityTurns + 1));
        }
    }

    /// <summary>Keeps a detached message as a dead letter behind the others.</summary>
    public void AddDeadLetter(ulong position, in Message message, DeathReason reason)
    {
        DeadLettersDueMs = Messages.DeadLetters == 0 ? 0 : DeadLettersDueMs;
        Messages.AddHeld(position, message.DeadOf(reason), Holder.DeadLetter, long.MaxValue);
    }

    /// <summary>Whether it belongs to another session than this one.</summary>
    /// <param name="run">The run of the session.</param>
    /// <param name="session">Its number in the run; 0 for no session.</param>
    public bool IsLockedFor(uint run, uint session) => owner != 0 && owner != Holder.Of(run, session);

    /// <summary>The log time at which it is deleted if nobody uses it, in milliseconds.</summary>
    public long UnusedAtMs => Math.Min(
        Settings.ExpiresUnusedMs > 0 && !IsInUse ? UsedAtMs + Settings.ExpiresUnusedMs : long.MaxValue,
        KeptUntilMs > 0 && Settings.AutoDelete && Consumers.Subscribed == 0 ? KeptUntilMs : long.MaxValue);

    /// <summary>A classic queue of RabbitMQ expires with its unacknowledged messages.</summary>
    private bool IsInUse => Messages.DeadLetters > 0
        || (Settings.Type == QueueType.Classic ? Consumers.Subscribed : Consumers.Count + Messages.Held) > 0;

    /// <summary>The log time at which something is due, in milliseconds.</summary>
    public long NextDeadlineMs
    {
        get
        {
            long due = Math.Min(UnusedAtMs, NextDeadLetterMs ?? long.MaxValue);
            if (Messages.TryGetFirstDeadline(out StoredMessage held))
            {
                due = Math.Min(due, held.UntilMs);
            }

            // A message has expired when log time is after its deadline.
            return TryGetHead(out StoredMessage head)
                && head.Message.DeadlineMs(StoredTimeToLiveMs) is < long.MaxValue and var expiry
                ? Math.Min(due, expiry + 1)
                : due;
        }
    }

    public MessageCounts Counts => new()
    {
        Queues = 1,
        FullQueues = IsFull ? 1 : 0,
        Consumers = Consumers.Subscribed,
        Ready = Messages.Ready + Messages.Isolated,
        Held = Messages.Held,
        Delayed = Messages.Delayed + Messages.DeadLetters + Messages.Retried,
        Parked = Messages.Parked,
        Bytes = Messages.Bytes,
        Delivered = Delivered,
        Counters = Counters,
    };

    public QueueInfo ToInfo() => new(id, name, Settings, owner, NextSequence, Consumers.Count)
    {
        Ready = Messages.Ready,
        Held = Messages.Held,
        Delayed = Messages.Delayed + Messages.DeadLetters + Messages.Retried,
        Isolated = Messages.Isolated,
        Parked = Messages.Parked,
        Bytes = Messages.Bytes,
        Counters = Counters,
        Declaration = Declaration,
        OperatorPolicy = OperatorPolicy?.Name,
        Policy = Policy?.Name,
        Subscribed = Consumers.Subscribed,
    };
}
