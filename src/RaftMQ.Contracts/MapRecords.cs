namespace RaftMQ.Contracts;

/// <summary>How messages flow through a virtual host: from publishers through exchanges and queues to consumers.</summary>
/// <param name="OmittedNodes">How many nodes are over the limit. Nodes with a warning are left out last.</param>
/// <param name="OmittedEdges">How many edges are over the limit, or belong to omitted nodes.</param>
/// <param name="Unreachable">The cluster members that do not respond. Their consumers are missing.</param>
public sealed record MapResponse(
    IReadOnlyList<MapNode> Nodes, IReadOnlyList<MapEdge> Edges, int OmittedNodes, int OmittedEdges,
    IReadOnlyList<uint> Unreachable);

/// <summary>An exchange, a queue, or a service. A service that publishes and consumes has one node for each role.</summary>
/// <param name="Name">The name of a service is the connection_name of its clients, or else their user name.</param>
public sealed record MapNode([property: AllowedValues("publisher", "exchange", "queue", "consumer")] string Kind, string Name)
{
    /// <summary>The type of an exchange, or stream for a stream.</summary>
    public string? Type { get; init; }

    /// <summary>The state of the most severe finding that is not muted.</summary>
    public string? State { get; init; }

    /// <summary>The severity of that finding: warning or notice. Missing if the state is normal.</summary>
    public string? Severity { get; init; }

    /// <summary>The messages per second that enter a queue, or that clients publish directly to an exchange.</summary>
    public double? Rate { get; init; }

    /// <summary>The messages per second that a queue delivers.</summary>
    public double? DeliveryRate { get; init; }

    /// <summary>The messages in a queue, in all states.</summary>
    public long? Messages { get; init; }

    /// <summary>Only for the one node that stands for all MQTT sessions: their number.</summary>
    public int? Sessions { get; init; }

    /// <summary>True for a queue that exists only for one client, such as a reply queue.</summary>
    public bool? Temporary { get; init; }

    /// <summary>True if the queue or exchange does not exist, but messages are sent there or were lost there.</summary>
    public bool? Missing { get; init; }
}

/// <summary>A way that messages take. All bindings between the same two nodes are one edge.</summary>
/// <param name="From">An index into the nodes.</param>
/// <param name="To">An index into the nodes.</param>
public sealed record MapEdge(
    [property: AllowedValues("publish", "binding", "alternate", "dead-letter", "consume")] string Kind, int From, int To)
{
    /// <summary>The number of bindings or of consumers, or of the dead letters since the queue was created.</summary>
    public long? Count { get; init; }

    /// <summary>The routing key of the first binding.</summary>
    public string? RoutingKey { get; init; }

    /// <summary>The messages per second of a publisher.</summary>
    public double? Rate { get; init; }

    /// <summary>True if one of the consumers receives without acks.</summary>
    public bool? AutoAck { get; init; }
}
