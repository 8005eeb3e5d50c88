using RaftMQ.Queues.Snapshots;

namespace RaftMQ.Queues.State;

/// <summary>A queue with all that belongs to it.</summary>
internal sealed class Queue(EngineMemory memory, VirtualHostState host, uint number, QueueName name, ulong owner)
{
    public uint Number => number;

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

    /// <summary>
    /// The age (<see cref="Consumer.Since"/>) of the consumer that got the last message.
    /// </summary>
    public ulong LastServed { get; set; }

    /// <summary>
    /// When it was used last, in milliseconds of log time: a declaration, a take, the end of a
    /// consumer or of the hold of a take, or a change of its expiry.
    /// </summary>
    public long UsedAtMs { get; set; }

    /// <summary>When its waiting dead letters are tried again, in milliseconds of log time.</summary>
    public long DeadLettersDueMs { get; set; }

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

    public QueueMessages Messages { get; } = new(memory, host, number);

    public QueueConsumers Consumers { get; } = new(memory, host);

    /// <summary>What <see cref="QueueTable"/> has in its indexes for this queue; derived.</summary>
    public QueueIndexEntry Indexed { get; set; } = QueueIndexEntry.Nothing;

    /// <summary>The ids of published messages.</summary>
    public KeyTable Ids { get; } = new(memory.MessageIds, Identity.Of(Identity.Ids, number), Resource.DeduplicationIds);

    /// <summary>Whether it has to give up ready messages.</summary>
    public bool IsOverfull => Settings.Overflow != QueueOverflow.Reject
        && Messages.Ready > 0
        && (Messages.Waiting > Settings.MaxMessages || Messages.WaitingBytes > Settings.MaxBytes);

    /// <summary>Whether it refuses a further message of the mean size of those that wait.</summary>
    public bool IsFull => Settings.Overflow == QueueOverflow.Reject
        && (Messages.Waiting >= Settings.MaxMessages
            || (Settings.MaxBytes is { } most
                && Messages.WaitingBytes + Math.Max(1, Messages.WaitingBytes / Math.Max(1, Messages.Waiting)) > most));

    /// <summary>Whether serving it would change something.</summary>
    public bool HasWork => Consumers.FirstEnded != 0
        || (Messages.Isolated > 0 && Consumers.Next(this, idle: true) != 0)
        || (Messages.Ready > 0 && Consumers.Next(this, idle: false) != 0)
        || IsOverfull;

    /// <summary>Whether it belongs to another session than this one.</summary>
    /// <param name="run">The run of the session.</param>
    /// <param name="session">Its number in the run; 0 for no session.</param>
    public bool IsLockedFor(uint run, uint session) => owner != 0 && owner != Holder.Of(run, session);

    /// <summary>The log time at which it is deleted if nobody uses it, in milliseconds.</summary>
    public long UnusedAtMs => Settings.ExpiresUnusedMs > 0 && Consumers.Count == 0 && Messages.Held + Messages.DeadLetters == 0
        ? UsedAtMs + Settings.ExpiresUnusedMs
        : long.MaxValue;

    /// <summary>The log time at which something is due, in milliseconds.</summary>
    public long NextDeadlineMs
    {
        get
        {
            long due = Math.Min(UnusedAtMs, Messages.DeadLetters > 0 ? DeadLettersDueMs : long.MaxValue);
            if (Messages.TryGetFirstDeadline(out StoredMessage held))
            {
                due = Math.Min(due, held.UntilMs);
            }

            // A message has expired when log time is after its deadline.
            return
                Messages.TryGetFirstReady(out StoredMessage ready)
                && ready.Message.DeadlineMs(Settings.TimeToLiveMs) is < long.MaxValue and var expiry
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
        Delayed = Messages.Delayed + Messages.DeadLetters,
        Parked = Messages.Parked,
        Bytes = Messages.Bytes,
        Delivered = Delivered,
        Counters = Counters,
    };

    public QueueInfo ToInfo() => new(number, name, Settings, owner, NextSequence, Consumers.Count)
    {
        Ready = Messages.Ready,
        Held = Messages.Held,
        Delayed = Messages.Delayed + Messages.DeadLetters,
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
