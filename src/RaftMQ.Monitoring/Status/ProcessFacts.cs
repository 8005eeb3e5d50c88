namespace RaftMQ.Monitoring.Status;

public sealed record ProcessFacts
{
    public int Pid { get; init; }

    public long UptimeMs { get; init; }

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

    public Usage Threads { get; init; }

    /// <summary>The work items that wait for a thread of the pool.</summary>
    public long WaitingWork { get; init; }

    /// <summary>The space that is left for publishes, without the reserve.</summary>
    public long DiskFreeBytes { get; init; }

    /// <summary>Whether the node refuses publishes because its disk is full.</summary>
    public bool IsDiskFull { get; init; }

    public IReadOnlyList<OpenPort> Ports { get; init; } = [];
}

/// <param name="Limit">Null if the limit is unknown.</param>
public readonly record struct Usage(long Used, long? Limit);

public enum PortUse
{
    Amqp,

    /// <summary>The HTTP port on which RabbitMQ's tools expect the management API.</summary>
    Management,

    /// <summary>Any other HTTP port.</summary>
    Http,

    Peers,

    Metrics,

    Mqtt,

    /// <summary>MQTT over WebSocket.</summary>
    WebMqtt,
}

public sealed record OpenPort(PortUse Use, string Address, int Port, bool UsesTls)
{
    /// <summary>Whether the clients of the port stay connected. Such ports share one limit of connections.</summary>
    internal bool IsForConnectedClients => Use is PortUse.Amqp or PortUse.Mqtt or PortUse.WebMqtt;
}
