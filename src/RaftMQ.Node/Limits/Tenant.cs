namespace RaftMQ.Node.Limits;

/// <summary>
/// Who gets one share of the <see cref="ByteBudget"/>. An AMQP connection belongs to its virtual host. An HTTP connection can
/// reach many virtual hosts, so it belongs to its user. The default value stands for all clients that have not logged in.
/// </summary>
public readonly record struct Tenant(uint? VirtualHost = null, string? User = null);

/// <summary>What a connection holds memory for. The use decides what happens when the memory runs out.</summary>
public enum MemoryUse
{
    /// <summary>Allocated already, such as unsent replies and delivery tags. Beyond the share, a connection is evicted.</summary>
    Buffered,

    /// <summary>Publishes that wait until the broker has space. Like <see cref="Buffered"/>, but at most a quarter.</summary>
    Paused,

    /// <summary>Transactions, request bodies, and uploads that cannot wait. Beyond the share, they are refused.</summary>
    Incoming,

    /// <summary>A large frame or body while it arrives. Beyond half of the share, it waits in its socket, like a grant.</summary>
    Uploading,

    /// <summary>
    /// Received messages, at most half of the limit. Each tenant is guaranteed a sixteenth of the limit, or one reservation of
    /// any size. So a client can always drain its queues.
    /// </summary>
    Consuming,

    /// <summary>The bodies of settlements. Their guarantee is like that of <see cref="Consuming"/>, but separate.</summary>
    Settling,

    /// <summary>Lent for a short time, to load payloads or to build a list. Beyond half of the share, the caller waits.</summary>
    Granted,

    /// <summary>
    /// The objects and socket buffers of a connection and its channels. The limits on their numbers bound this memory, so it does
    /// not count against the share. It does count when the node must shed its largest connection.
    /// </summary>
    Fixed,
}

/// <summary>The bytes of each use: of one connection, one tenant, or the whole node.</summary>
internal sealed class MemoryUsage
{
    public static readonly MemoryUse[] Uses = Enum.GetValues<MemoryUse>();

    private readonly long[] _bytes = new long[Uses.Length];

    /// <summary>The memory that only the client can free.</summary>
    public long Held => this[MemoryUse.Buffered] + this[MemoryUse.Paused] + this[MemoryUse.Incoming]
        + this[MemoryUse.Uploading] + this[MemoryUse.Consuming] + this[MemoryUse.Settling];

    public long Total => Held + this[MemoryUse.Granted];

    public long WithFixed => Total + this[MemoryUse.Fixed];

    public ref long this[MemoryUse use] => ref _bytes[(int)use];

    public void Add(MemoryUsage other, int sign)
    {
        foreach (MemoryUse use in Uses)
        {
            this[use] += sign * other[use];
        }
    }
}
