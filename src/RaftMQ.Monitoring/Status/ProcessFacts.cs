namespace RaftMQ.Monitoring.Status;

/// <summary>What the process of a node uses of its machine.</summary>
public sealed record ProcessFacts
{
    /// <summary>The process id.</summary>
    public int Pid { get; init; }

    /// <summary>How long the process has run.</summary>
    public long UptimeMs { get; init; }

    /// <summary>The number of processors that the process may use.</summary>
    public int Processors { get; init; }

    /// <summary>Whether the node sends its clients away because it is about to stop.</summary>
    public bool IsStopping { get; init; }

    /// <summary>The resident memory in bytes, and the most that the runtime may use.</summary>
    public Usage Memory { get; init; }

    /// <summary>The bytes of the replicated state in memory.</summary>
    public long StateBytes { get; init; }

    /// <summary>The open files, sockets included.</summary>
    public Usage Files { get; init; }

    /// <summary>The client connections of all protocols.</summary>
    public Usage Sockets { get; init; }

    /// <summary>The threads of the thread pool.</summary>
    public Usage Threads { get; init; }

    /// <summary>The work items that wait for a thread of the pool.</summary>
    public long WaitingWork { get; init; }

    /// <summary>The space that is left for publishes, without the reserve.</summary>
    public long DiskFreeBytes { get; init; }

    /// <summary>Whether the node refuses publishes because its disk is full.</summary>
    public bool IsDiskFull { get; init; }

    /// <summary>The ports that are open now.</summary>
    public IReadOnlyList<OpenPort> Ports { get; init; } = [];
}

/// <summary>How much of a resource is in use.</summary>
/// <param name="Limit">Null if the limit is unknown.</param>
public readonly record struct Usage(long Used, long? Limit);

/// <summary>What a port is for.</summary>
public enum PortUse
{
    /// <summary>AMQP clients.</summary>
    Amqp,

    /// <summary>The HTTP port on which RabbitMQ's tools expect the management API.</summary>
    Management,

    /// <summary>Any other HTTP port.</summary>
    Http,

    /// <summary>The other nodes.</summary>
    Peers,
}

/// <summary>A port on which a node listens.</summary>
/// <param name="Address">The IP address.</param>
public sealed record OpenPort(PortUse Use, string Address, int Port, bool UsesTls);
