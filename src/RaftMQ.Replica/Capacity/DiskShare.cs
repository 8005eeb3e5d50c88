using RaftMQ.Queues;

namespace RaftMQ.Replica.Capacity;

/// <summary>
/// How the virtual hosts share the disk of one node (docs/decisions/0033). The node checks this before a publish goes into the
/// log, because a publish that is refused later has used the disk already.
/// </summary>
/// <param name="UnusedBytes">The space that is left on the disk; null if the rule does not hold on this node now.</param>
public readonly record struct DiskShare(long? UnusedBytes)
{
    /// <summary>About what a message takes in the log and in two snapshots, besides its payload.</summary>
    private const int BytesPerMessage = 64;

    /// <summary>About how many bytes of each disk a virtual host uses.</summary>
    public static long UsedBy(QueueEngine queues, uint virtualHost) =>
        queues.Used(virtualHost, Resource.Bytes) + (queues.Used(virtualHost, Resource.Messages) * BytesPerMessage);

    /// <summary>The limit in bytes for a virtual host with the given usage.</summary>
    public long MostFor(long usedBytes) => UnusedBytes is { } unused ? SharedLimit.ShareOf(usedBytes + unused, 0) : long.MaxValue;

    /// <summary>Whether a virtual host may add the given bytes.</summary>
    public bool Allows(QueueEngine queues, uint virtualHost, long bytes) =>
        UnusedBytes is null || (UsedBy(queues, virtualHost) is var used && used + bytes <= MostFor(used));
}
