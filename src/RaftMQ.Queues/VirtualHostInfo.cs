namespace RaftMQ.Queues;

/// <summary>A virtual host. Queues and exchanges of different ones never meet.</summary>
/// <param name="Id">Its number; 0 for the default one.</param>
/// <param name="Name">Its name.</param>
public readonly record struct VirtualHostInfo(uint Id, Utf8Text Name)
{
    /// <summary>The limits that an operator has set for it.</summary>
    public ResourceLimits Limits { get => field ?? ResourceLimits.None; init; } = ResourceLimits.None;

    /// <summary>The type of a queue that a client of RabbitMQ declares without one. Classic unless it is set.</summary>
    public QueueType DefaultQueueType { get; init; } = QueueType.Classic;

    /// <summary>Whether it is being deleted. It accepts nothing new, and disappears with the last of its contents.</summary>
    public bool IsDeleted { get; init; }

    /// <summary>Rises by one when a publish with this <see cref="Entries.Request.Epoch"/> finds no space. It may wrap.</summary>
    public uint Epoch { get; init; }
}
