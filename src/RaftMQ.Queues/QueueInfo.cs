namespace RaftMQ.Queues;

/// <summary>A queue at one moment.</summary>
/// <param name="Id">Its number. A queue that is deleted and declared again has another.</param>
/// <param name="Name">Its name.</param>
/// <param name="Settings">The settings in force.</param>
/// <param name="Owner">The session that has it alone, or 0.</param>
/// <param name="NextSequence">The sequence number of the next message; the first is 1.</param>
/// <param name="Consumers">How many consumers it has, also cancelled ones that still hold
/// messages.</param>
public sealed record QueueInfo(
    uint Id,
    QueueName Name,
    QueueSettings Settings,
    ulong Owner,
    ulong NextSequence,
    int Consumers)
{
    /// <summary>Its type and arguments, with later changes.</summary>
    public QueueDeclaration Declaration { get; init; } = QueueDeclaration.Default;

    /// <summary>The settings that it would have without policies.</summary>
    public QueueSettings Declared => Declaration.Settings;

    /// <summary>The name of the policy that holds for it; null for none.</summary>
    public Utf8Text? Policy { get; init; }

    /// <summary>The name of the operator policy that holds for it; null for none.</summary>
    public Utf8Text? OperatorPolicy { get; init; }

    /// <summary>How many consumers wait for messages.</summary>
    public int Subscribed { get; init; }

    /// <summary>Messages that the next consumer gets.</summary>
    public long Ready { get; init; }

    /// <summary>Messages that a consumer or a take holds.</summary>
    public long Held { get; init; }

    /// <summary>Messages that wait for their time.</summary>
    public long Delayed { get; init; }

    /// <summary>Messages that have failed often and wait for an idle consumer.</summary>
    public long Isolated { get; init; }

    /// <summary>Messages that have failed too often and wait for a redrive.</summary>
    public long Parked { get; init; }

    /// <summary>Bytes of all its messages, wherever they are.</summary>
    public long Bytes { get; init; }

    /// <summary>What has happened to its messages since it was declared.</summary>
    public QueueCounters Counters { get; init; }
}
