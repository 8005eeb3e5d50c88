namespace RaftMQ.Queues.Administration;

/// <summary>The state of a queue at one moment.</summary>
/// <param name="Id">The id of the queue. A queue that is deleted and declared again gets a new id.</param>
/// <param name="Settings">The effective settings.</param>
/// <param name="Owner">The session that owns an exclusive queue, or the connection of an MQTT session; otherwise 0.</param>
/// <param name="NextSequence">The sequence number of the next message; the first is 1.</param>
/// <param name="Consumers">How many consumers the queue has, including cancelled consumers that still hold messages.</param>
public sealed record QueueInfo(
    uint Id,
    QueueName Name,
    QueueSettings Settings,
    ulong Owner,
    ulong NextSequence,
    int Consumers)
{
    public SettingLayers Layers { get; init; } = new(QueueDeclaration.WithPresets(QueueType.Classic));

    public QueueDeclaration Declaration => Layers.Declaration;

    /// <inheritdoc cref="DeclareQueue.OwningUser"/>
    public ulong OwningUser { get; init; }

    public QueueRole Role { get; init; }

    /// <summary>See <see cref="PauseQueue"/>.</summary>
    public bool IsPaused { get; init; }

    /// <summary>The name of the policy that applies to the queue; null for none.</summary>
    public Utf8Text? Policy => Layers.Policy?.Name;

    /// <summary>The name of the operator policy that applies to the queue; null for none.</summary>
    public Utf8Text? OperatorPolicy => Layers.OperatorPolicy?.Name;

    public int Subscribed { get; init; }

    /// <summary>Messages that wait for the next consumer.</summary>
    public long Ready { get; init; }

    /// <summary>Messages that a consumer or a receive request holds.</summary>
    public long Held { get; init; }

    /// <summary>Messages whose delay has not ended.</summary>
    public long Delayed { get; init; }

    /// <summary>Messages that have failed often and wait for an idle consumer.</summary>
    public long Isolated { get; init; }

    /// <summary>Messages that wait for other messages of their group.</summary>
    public long Blocked { get; init; }

    /// <summary>Messages that have failed too often and wait for a redrive.</summary>
    public long Parked { get; init; }

    /// <summary>The offsets of the oldest stored message and of the next message; null unless the queue is a stream.</summary>
    public (long First, long Next)? Offsets { get; init; }

    public long Bytes { get; init; }

    /// <summary>The numbers of messages that were published, accepted, expired and so on since the queue was declared.</summary>
    public QueueCounters Counters { get; init; }
}
