namespace RaftMQ.Queues.Statistics;

/// <summary>The counts of one queue, or the sums over several queues.</summary>
public readonly record struct MessageCounts
{
    public int Queues { get; init; }

    /// <summary>
    /// How many of the queues are full. A queue counts as full if it would refuse one more message of average size.
    /// </summary>
    public int FullQueues { get; init; }

    /// <summary>Consumers that wait for messages.</summary>
    public int Consumers { get; init; }

    /// <summary>Messages that can be received, including isolated messages.</summary>
    public long Ready { get; init; }

    /// <summary>
    /// The part of <see cref="Ready"/> that is in streams. These messages are no backlog, because they stay after they are read.
    /// </summary>
    public long InStreams { get; init; }

    /// <summary>Messages that a consumer or a receive request holds.</summary>
    public long Held { get; init; }

    /// <summary>Messages whose delay has not ended.</summary>
    public long Delayed { get; init; }

    /// <summary>The part of <see cref="Delayed"/> that consists of dead letters that wait for their target.</summary>
    public long DeadLetters { get; init; }

    /// <summary>Messages that wait for other messages of their group.</summary>
    public long Blocked { get; init; }

    /// <summary>Messages that wait for a redrive.</summary>
    public long Parked { get; init; }

    /// <summary>The messages in all states.</summary>
    public long Total => Ready + Held + Delayed + Blocked + Parked;

    /// <summary>The messages as RabbitMQ's tools see them: blocked messages are ready.</summary>
    public Depth Depth => new(Ready + Blocked, Held, Parked)
    {
        Blocked = Blocked,
        InStreams = InStreams,
        Delayed = Delayed,
        DeadLetters = DeadLetters,
    };

    /// <summary>The bytes of the messages in all states.</summary>
    public long Bytes { get; init; }

    /// <summary>
    /// The number of deliveries in the whole cluster since this engine was created or restored. Snapshots and the state hash do
    /// not include this counter. So its value differs between nodes, but it grows at the same rate on all nodes.
    /// </summary>
    public long Delivered { get; init; }

    /// <summary>The part of <see cref="Delivered"/> that had the redelivered flag.</summary>
    public long Redelivered { get; init; }

    /// <summary>The total numbers of messages that were published, accepted, expired and so on.</summary>
    public QueueCounters Counters { get; init; }

    public MessageCounts Plus(in MessageCounts other) => new()
    {
        Queues = Queues + other.Queues,
        FullQueues = FullQueues + other.FullQueues,
        Consumers = Consumers + other.Consumers,
        Ready = Ready + other.Ready,
        InStreams = InStreams + other.InStreams,
        Held = Held + other.Held,
        Delayed = Delayed + other.Delayed,
        DeadLetters = DeadLetters + other.DeadLetters,
        Blocked = Blocked + other.Blocked,
        Parked = Parked + other.Parked,
        Bytes = Bytes + other.Bytes,
        Delivered = Delivered + other.Delivered,
        Redelivered = Redelivered + other.Redelivered,
        Counters = Counters.Plus(other.Counters),
    };
}
