namespace RaftMQ.Simulation.Cluster;

/// <summary>The delays, losses and duplicates of the network.</summary>
internal sealed record NetworkConditions
{
    /// <summary>The conditions between two healthy nodes that are connected to the same switch.</summary>
    public static readonly NetworkConditions Healthy = new() { MinDelayUs = 50, MeanDelayUs = 150 };

    /// <summary>The minimum delay of a message, in microseconds.</summary>
    public required long MinDelayUs { get; init; }

    /// <summary>The mean of an additional, exponentially distributed delay, in microseconds.</summary>
    public required long MeanDelayUs { get; init; }

    /// <summary>Whether a message can overtake an earlier message.</summary>
    public bool Reorders { get; init; }

    /// <summary>How many messages in a million are lost.</summary>
    public int LossPerMillion { get; init; }

    /// <summary>
    /// How many messages in a million are refused, because the queue of the link is full. The sender sees the refusal.
    /// </summary>
    public int RefusedPerMillion { get; init; }

    /// <summary>How many messages in a million arrive twice.</summary>
    public int DuplicatesPerMillion { get; init; }

    /// <summary>The bandwidth of each link; null if it is unlimited.</summary>
    public int? BytesPerMs { get; init; }

    /// <summary>The node whose links are 20 times slower; 0 if there is none.</summary>
    public int SlowNode { get; init; }
}
