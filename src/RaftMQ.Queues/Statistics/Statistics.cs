namespace RaftMQ.Queues.Statistics;

// The counters in this file are not in snapshots or in the state hash, and no rule reads them. They count the whole cluster, but
// only from QueueEngine.CountedSince. So their values may differ between nodes, but they grow equally on all nodes.

/// <summary>Counts the deliveries of a queue or a virtual host.</summary>
/// <param name="Pushed">Deliveries to subscribed consumers that acknowledge.</param>
/// <param name="PushedAutoAck">Deliveries to subscribed consumers that do not acknowledge.</param>
/// <param name="Pulled">Deliveries to receive requests whose clients acknowledge.</param>
/// <param name="PulledAutoAck">Deliveries to receive requests whose clients do not acknowledge.</param>
/// <param name="Redelivered">Deliveries of any kind that had the redelivered flag.</param>
/// <param name="AutoAccepted">Messages that a node accepted for a client that does not acknowledge.</param>
public readonly record struct DeliveryCounters(
    long Pushed, long PushedAutoAck, long Pulled, long PulledAutoAck, long Redelivered, long AutoAccepted)
{
    public long Total => Pushed + PushedAutoAck + Pulled + PulledAutoAck;

    internal DeliveryCounters Plus(in DeliveryCounters other) => new(
        Pushed + other.Pushed, PushedAutoAck + other.PushedAutoAck, Pulled + other.Pulled, PulledAutoAck + other.PulledAutoAck,
        Redelivered + other.Redelivered, AutoAccepted + other.AutoAccepted);
}

/// <summary>The counters and sizes of a queue at one moment.</summary>
/// <param name="CountedSince">See <see cref="QueueEngine.CountedSince"/>.</param>
public readonly record struct QueueStatistics(uint Id, uint VirtualHost, ulong CountedSince)
{
    public Depth Messages { get; init; }

    /// <summary>The sizes of the message bodies, in bytes.</summary>
    public Depth BodyBytes { get; init; }

    /// <summary>See <see cref="QueueCounters.Published"/>. This counter is replicated.</summary>
    public long Enqueued { get; init; }

    /// <summary>See <see cref="QueueCounters.Accepted"/>. This counter is replicated.</summary>
    public long Accepted { get; init; }

    /// <summary>See <see cref="QueueCounters.Dropped"/>. This counter is replicated.</summary>
    public long Dropped { get; init; }

    public DeliveryCounters Deliveries { get; init; }

    /// <summary>The accounted memory of the queue with its messages and consumers, in bytes. Bodies are on disk.</summary>
    public long MemoryBytes { get; init; }

    /// <summary>The log time of the last declaration or receive request, in milliseconds.</summary>
    public long UsedAtMs { get; init; }

    /// <summary>Whether a consumer would get a new message at once.</summary>
    public bool HasFreeConsumer { get; init; }

    /// <summary>Whether one more message of average size would be refused, or would evict a message.</summary>
    public bool IsAtLimit { get; init; }

    /// <summary>The publishes that the queue's own limits have refused. Not replicated.</summary>
    public long Refused { get; init; }

    /// <summary>
    /// Whether a queue without priorities has got a message with a priority, or a stream has got a message with a delay or a time
    /// to live. Not replicated.
    /// </summary>
    public bool HasIgnoredOptions { get; init; }

    /// <summary>Whether a message with a group was published to a queue without groups. Not replicated.</summary>
    public bool HasIgnoredGroups { get; init; }
}

/// <summary>An amount for each state of messages, as RabbitMQ counts them.</summary>
/// <param name="Ready">The amount for messages that can be received, including isolated messages.</param>
/// <param name="Held">The amount for messages that a client holds.</param>
/// <param name="Parked">The amount for messages that wait for a redrive.</param>
public readonly record struct Depth(long Ready, long Held, long Parked)
{
    /// <summary>The part of <see cref="Ready"/> that waits for its group. Only set for numbers of messages.</summary>
    public long Blocked { get; init; }

    /// <summary>The part of <see cref="Ready"/> that streams store. Only set for numbers of messages.</summary>
    public long InStreams { get; init; }

    /// <summary>The delayed messages, including <see cref="DeadLetters"/>. Only set for numbers of messages.</summary>
    public long Delayed { get; init; }

    /// <summary>The amount for dead letters that wait for their target.</summary>
    public long DeadLetters { get; init; }

    /// <summary>The sum of the three states and the waiting dead letters. Other delayed messages do not count.</summary>
    public long Total => Ready + Held + Parked + DeadLetters;

    public Depth Plus(in Depth other) => new(Ready + other.Ready, Held + other.Held, Parked + other.Parked)
    {
        Blocked = Blocked + other.Blocked,
        InStreams = InStreams + other.InStreams,
        Delayed = Delayed + other.Delayed,
        DeadLetters = DeadLetters + other.DeadLetters,
    };
}

/// <summary>The counters of an exchange that clients have published to.</summary>
/// <param name="Id">The id of the exchange; 0 for a default exchange.</param>
/// <param name="Name">Empty for a default exchange.</param>
/// <param name="CountedSince">See <see cref="QueueEngine.CountedSince"/>.</param>
public readonly record struct ExchangeStatistics(
    uint Id, uint VirtualHost, Utf8Text Name, ExchangeCounters Counters, ulong CountedSince);

/// <summary>What has become of the messages that clients have published to an exchange. Dead letters do not count.</summary>
public record struct ExchangeCounters
{
    /// <summary>Refused messages do not count.</summary>
    public long Published { get; internal set; }

    /// <summary>The copies of the messages in queues.</summary>
    public long Enqueued { get; internal set; }

    /// <summary>Messages that matched no queue and were dropped.</summary>
    public long Unroutable { get; internal set; }

    /// <summary>Messages that matched no queue and went back to their publisher.</summary>
    public long Returned { get; internal set; }

    /// <summary>Messages that matched a queue, or wait in a delayed exchange.</summary>
    public readonly long Routed => Math.Max(0, Published - Unroutable - Returned);

    /// <inheritdoc cref="ExchangeView.Unroutable"/>
    internal Streak RecentlyUnroutable { get; set; }

    /// <inheritdoc cref="ExchangeView.Unheard"/>
    internal Streak RecentlyUnheard { get; set; }
}

/// <summary>The counters of a virtual host. They include its deleted queues, so they never decrease.</summary>
public record struct HostCounters
{
    /// <summary>Messages that clients have published, each once. Unroutable messages count; refused messages do not.</summary>
    public long Published { get; internal set; }

    /// <summary>Messages that entered a queue. A message counts once for each of its queues.</summary>
    public long Enqueued { get; internal set; }

    /// <summary>Messages that matched no queue and were dropped.</summary>
    public long Unroutable { get; internal set; }

    /// <inheritdoc cref="QueueCounters.Dropped"/>
    public long Dropped { get; internal set; }

    /// <summary>Messages that matched no queue and went back to their publisher.</summary>
    public long Returned { get; internal set; }

    /// <summary>Messages that a consumer accepted.</summary>
    public long Accepted { get; internal set; }

    public DeliveryCounters Deliveries { get; internal set; }

    public long QueuesCreated { get; internal set; }

    public long QueuesDeleted { get; internal set; }
}
