namespace RaftMQ.Replica.Capacity;

/// <summary>
/// The rule that divides the disk of one node among the virtual hosts (docs/decisions/0033). The node checks the rule before a
/// publish goes into the log. A later check would not help, because the log entry already occupies disk space.
/// </summary>
/// <param name="UnusedBytes">The space that is left on the disk; null if the rule is not in force on this node now.</param>
public readonly record struct DiskShare(long? UnusedBytes)
{
    /// <summary>The approximate overhead of a message in the log and in two snapshots, without its payload.</summary>
    private const int BytesPerMessage = 64;

    /// <summary>Estimates how many bytes a virtual host uses on the disk of each node.</summary>
    public static long UsedBy(QueueEngine queues, uint virtualHost) =>
        queues.Used(virtualHost, Resource.Bytes) + (queues.Used(virtualHost, Resource.Messages) * BytesPerMessage);

    /// <summary>The limit in bytes for a virtual host with the given usage.</summary>
    public long MostFor(long usedBytes) => UnusedBytes is { } unused ? SharedLimit.ShareOf(usedBytes + unused, 0) : long.MaxValue;

    /// <summary>Whether a virtual host may add the given bytes.</summary>
    public bool Allows(QueueEngine queues, uint virtualHost, long bytes) =>
        UnusedBytes is null || (UsedBy(queues, virtualHost) is var used && used + bytes <= MostFor(used));
}
