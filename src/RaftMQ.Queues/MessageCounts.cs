namespace RaftMQ.Queues;

/// <summary>The numbers of one queue, or the sums over several.</summary>
public readonly record struct MessageCounts
{
    /// <summary>How many queues are counted.</summary>
    public int Queues { get; init; }

    /// <summary>How many of them refuse a further message of their mean size.</summary>
    public int FullQueues { get; init; }

    /// <summary>Consumers that wait for messages.</summary>
    public int Consumers { get; init; }

    /// <summary>Messages that can be received, also those that are handed out alone.</summary>
    public long Ready { get; init; }

    /// <summary>Messages that a consumer or a take holds.</summary>
    public long Held { get; init; }

    /// <summary>Messages that wait for their time.</summary>
    public long Delayed { get; init; }

    /// <summary>Messages that wait for a redrive.</summary>
    public long Parked { get; init; }

    /// <summary>The bytes of all these messages.</summary>
    public long Bytes { get; init; }

    /// <summary>
    /// The deliveries in the whole cluster since this engine was created or restored. Snapshots and
    /// the state hash do not contain it, so nodes agree only on how fast it grows.
    /// </summary>
    public long Delivered { get; init; }

    /// <summary>What has happened to the messages.</summary>
    public QueueCounters Counters { get; init; }

    /// <summary>The sums of these numbers and others.</summary>
    public MessageCounts Plus(in MessageCounts other) => new()
    {
        Queues = Queues + other.Queues,
        FullQueues = FullQueues + other.FullQueues,
        Consumers = Consumers + other.Consumers,
        Ready = Ready + other.Ready,
        Held = Held + other.Held,
        Delayed = Delayed + other.Delayed,
        Parked = Parked + other.Parked,
        Bytes = Bytes + other.Bytes,
        Delivered = Delivered + other.Delivered,
        Counters = Counters.Plus(other.Counters),
    };
}
