namespace RaftMQ.Broker.Cluster;

/// <summary>How deep a list of clients goes.</summary>
public enum ClientDepth
{
    /// <summary>Connections, without their channels.</summary>
    Connections,

    /// <summary>Connections with their channels.</summary>
    Channels,

    /// <summary>Connections with their channels and consumers.</summary>
    Consumers,
}

/// <summary>Selects AMQP clients. A filter that is null selects everything.</summary>
public sealed record ClientQuery(ClientDepth Depth)
{
    /// <summary>The ids of virtual hosts.</summary>
    public uint[]? VirtualHosts { get; init; }

    /// <summary>The name of a connection.</summary>
    public string? Connection { get; init; }

    /// <summary>The number of a channel.</summary>
    public int? Channel { get; init; }

    /// <summary>The name of a queue. Only its consumers are listed, with their channels and connections.</summary>
    public string? Queue { get; init; }
}

/// <summary>The AMQP clients of several nodes.</summary>
/// <param name="Connections">Ordered by node and name. A connection, and one of its channels, may be there several times, each
/// time with other channels or consumers.</param>
/// <param name="Warnings">Names each node whose clients are missing.</param>
public sealed record ClientList(IReadOnlyList<ConnectionDetails> Connections, IReadOnlyList<string> Warnings);

/// <summary>An AMQP connection. <see cref="IListedClient"/> explains the fields.</summary>
/// <param name="Properties">The client properties, as an encoded field table. Empty in a list of channels or consumers.</param>
public sealed record ConnectionDetails(
    uint Node, string Name, string VirtualHost, string User, string Mechanism, bool IsEncrypted, string Host, int Port,
    string PeerHost, int PeerPort, long ConnectedMs, int HeartbeatSeconds, int MaxFrameBytes, int ChannelCount,
    ReadOnlyMemory<byte> Properties, List<ChannelDetails> Channels)
{
    /// <summary>The name that the client has given its connection; null for none.</summary>
    public string? ClientName { get; init; }
}

/// <summary>An AMQP channel.</summary>
/// <param name="Prefetch">The prefetch count for each consumer; 0 for none.</param>
/// <param name="SharedPrefetch">The prefetch count for all consumers together; 0 for none.</param>
/// <param name="Unsettled">The messages that were sent to the client and are not settled.</param>
public sealed record ChannelDetails(
    int Number, bool HasConfirms, bool IsTransactional, int Prefetch, int SharedPrefetch, int Unsettled, int ConsumerCount,
    List<ConsumerDetails> Consumers);

/// <summary>An AMQP consumer.</summary>
/// <param name="Id">The id of the consumer within the run of its node.</param>
/// <param name="Queue">The name of its queue.</param>
/// <param name="Prefetch">The prefetch count that the client has set; 0 for none.</param>
/// <param name="Arguments">An encoded field table.</param>
public sealed record ConsumerDetails(
    uint Id, string Tag, string Queue, bool AutoAck, bool IsExclusive, int Prefetch, ReadOnlyMemory<byte> Arguments)
{
    /// <summary>Whether this is the single active consumer of its queue; null if the queue serves all consumers.</summary>
    public bool? IsSingleActive { get; init; }

    /// <summary>How long the consumer may hold a message, in milliseconds; null for no limit.</summary>
    public long? TimeoutMs { get; init; }
}

/// <summary>The numbers of AMQP connections and channels, on one node or on several.</summary>
/// <param name="Churn">How many were opened and closed in all virtual hosts.</param>
public sealed record ClientTotals(long Connections, long Channels, ChurnCount[] Churn);

/// <summary>A counter of opened or closed connections or channels.</summary>
/// <param name="Rate">Per second; null if unknown.</param>
public sealed record ChurnCount(Figure Figure, long Count, double? Rate);

/// <summary>Asks a node for its next page of clients.</summary>
/// <param name="From">Where the page begins; null for the first page.</param>
internal sealed record ClientPageQuestion(ClientQuery Query, ClientPosition? From);

/// <param name="Next">Where the next page begins; null after the last page.</param>
/// <param name="Bytes">An estimate of the page's size, in a peer message and in memory.</param>
internal sealed record ClientPage(List<ConnectionDetails> Connections, ClientPosition? Next, int Bytes);

/// <summary>A place in the order of a node's clients. The place stays valid while clients come and go.</summary>
internal sealed record ClientPosition(string Connection, int Channel, uint Consumer);
