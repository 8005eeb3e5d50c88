namespace RaftMQ.Queues.VirtualHosts;

/// <summary>A virtual host. Its queues and exchanges are isolated from those of other virtual hosts.</summary>
/// <param name="Id">0 for the default virtual host.</param>
public readonly record struct VirtualHostInfo(uint Id, Utf8Text Name)
{
    /// <summary>The maximum size of <see cref="Description"/>, in bytes.</summary>
    public const int MaxDescriptionBytes = 1_000;

    /// <summary>What the virtual host is for. The text has no effect.</summary>
    public string Description { get => field ?? ""; init; } = "";

    /// <summary>Labels for operators, separated by commas; at most 255 bytes. The tags have no effect.</summary>
    public string Tags { get => field ?? ""; init; } = "";

    /// <summary>Whether the virtual host cannot be deleted.</summary>
    public bool IsProtected { get; init; }

    /// <summary>The limits that an operator has set for the virtual host.</summary>
    public ResourceLimits Limits { get => field ?? ResourceLimits.None; init; } = ResourceLimits.None;

    /// <summary>The type of a queue that is created without a type; null for the default in the node's configuration.</summary>
    public QueueType? DefaultQueueType { get; init; }

    /// <summary>
    /// Whether the virtual host is being deleted. It then accepts nothing new, and disappears when it is empty.
    /// </summary>
    public bool IsDeleted { get; init; }

    /// <summary>
    /// A counter that keeps pipelined publishes in order. A publish may carry the current value as its
    /// <see cref="Entries.Request.Epoch"/>. If such a publish is refused for lack of space, the counter increases by one, so
    /// later publishes with the old value are refused too. The value may wrap.
    /// </summary>
    public uint Epoch { get; init; }

    /// <summary>The fences that an invalid message has broken. The set is emptied by raising the <see cref="Epoch"/>.</summary>
    public FenceSet BrokenFences { get; init; }

    /// <inheritdoc cref="MuteWarnings.Warnings"/>
    public uint MutedOfDefaultExchange { get; init; }

    /// <summary>Whether a request with this epoch and fence would overtake an earlier request that was refused.</summary>
    internal bool IsStale(uint epoch, uint fence) => epoch != Epoch || BrokenFences.Contains(fence);

    /// <summary>Reads the number of a type plus one, or 0 for none.</summary>
    internal static QueueType? ReadQueueType(ref Entries.PayloadReader reader) =>
        reader.Number((long)QueueType.Stream + 1) is > 0 and var number ? (QueueType)(number - 1) : null;
}
