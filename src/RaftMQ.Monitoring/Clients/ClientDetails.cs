namespace RaftMQ.Monitoring.Clients;

public enum ClientDepth
{
    /// <summary>Connections, without their client properties.</summary>
    Summaries,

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

    public string? Connection { get; init; }

    public int? Channel { get; init; }

    /// <summary>The name of a queue. Only its consumers are listed, with their channels and connections.</summary>
    public string? Queue { get; init; }

    /// <summary>A substring of the id, the names, the user, the person or the virtual host of a connection.</summary>
    public string? Search { get; init; }

    /// <summary>The most connections of each node. Only for <see cref="ClientDepth.Summaries"/>.</summary>
    public int? Limit { get; init; }

    /// <summary>Which connections are the first, for <see cref="Limit"/>; null for the order of their names.</summary>
    public ClientOrder? Order { get; init; }
}

public enum ClientSort
{
    /// <summary>The name that the client has given its connection, or else the name of its library.</summary>
    Name,
    User,
    Consumers,
    Held,

    /// <summary>The messages published and delivered per second.</summary>
    Rate,
}

public sealed record ClientOrder(ClientSort By, bool IsDescending)
{
    /// <summary>Equal connections keep their order.</summary>
    public IEnumerable<ConnectionDetails> Sort(IEnumerable<ConnectionDetails> connections) => By switch
    {
        ClientSort.Name => Sort(connections, each => each.ClientName ?? each.Product, StringComparer.OrdinalIgnoreCase),
        ClientSort.User => Sort(connections, each => $"{each.User} {each.Person}", StringComparer.OrdinalIgnoreCase),
        ClientSort.Consumers => Sort(connections, each => each.Consumers),
        ClientSort.Held => Sort(connections, each => each.Unsettled),
        ClientSort.Rate => Sort(connections, each => each.PublishRate + each.DeliveryRate),
        _ => throw new System.Diagnostics.UnreachableException(),
    };

    private IEnumerable<ConnectionDetails> Sort<T>(
        IEnumerable<ConnectionDetails> connections, Func<ConnectionDetails, T> keyOf, IComparer<T>? comparer = null) =>
        IsDescending ? connections.OrderByDescending(keyOf, comparer) : connections.OrderBy(keyOf, comparer);
}

/// <param name="Connections">Ordered by node and name. A connection, and one of its channels, may be there several times, each
/// time with other channels or consumers.</param>
/// <param name="Warnings">Names each node whose clients are missing.</param>
public sealed record ClientList(IReadOnlyList<ConnectionDetails> Connections, IReadOnlyList<string> Warnings)
{
    /// <summary>How many connections match the query, including those beyond its limit.</summary>
    public int Total { get; init; }

    public IReadOnlyList<uint> Unreachable { get; init; } = [];
}

/// <summary>An AMQP connection. <see cref="IListedClient"/> explains the fields.</summary>
/// <param name="Properties">The client properties, as a field table. Only for <see cref="ClientDepth.Connections"/>.</param>
public sealed record ConnectionDetails(
    uint Node, string Name, string VirtualHost, string User, string Mechanism, bool IsEncrypted, string Host, int Port,
    string PeerHost, int PeerPort, long ConnectedMs, int HeartbeatSeconds, int MaxFrameBytes, int ChannelCount,
    ReadOnlyMemory<byte> Properties, List<ChannelDetails> Channels)
{
    public uint Session { get; init; }

    /// <inheritdoc cref="Login.Person"/>
    public string? Person { get; init; }

    /// <summary>The name that the client has given its connection; null for none.</summary>
    public string? ClientName { get; init; }

    public string? Product { get; init; }

    /// <summary>The first 100 channels. Only for <see cref="ClientDepth.Summaries"/>, like the two counts.</summary>
    public int[] FirstChannels { get; init; } = [];

    public int Consumers { get; init; }

    public int Unsettled { get; init; }

    public bool WithoutConfirms { get; init; }

    public double PublishRate { get; init; }

    public double DeliveryRate { get; init; }

    /// <summary>The first queues that it consumes from. Only for <see cref="ClientDepth.Summaries"/>.</summary>
    public string[] Queues { get; init; } = [];

    public ConnectionReport ToReport() => new(
        RemoteClients.IdOf(Node, Session, ConnectedMs), $"{Node}-{Session}", Node, Name, ClientName, Product, User, VirtualHost,
        IsEncrypted, ConnectedMs, ChannelCount, FirstChannels, Consumers, Unsettled, WithoutConfirms, PublishRate, DeliveryRate,
        Queues, Person);
}

/// <summary>The numbers of AMQP connections and channels, on one node or on several.</summary>
/// <param name="Churn">How many were opened and closed in all virtual hosts.</param>
public sealed record ClientTotals(long Connections, long Channels, ChurnCount[] Churn);

/// <param name="Rate">Per second; null if unknown.</param>
public sealed record ChurnCount(Figure Figure, long Count, double? Rate);

/// <param name="From">Where the page begins; null for the first page.</param>
internal sealed record ClientPageRequest(ClientQuery Query, ClientPosition? From);

/// <param name="Next">Where the next page begins; null after the last page.</param>
/// <param name="Bytes">An estimate of the page's size, in a peer message and in memory.</param>
/// <param name="Total">The matching connections of the node, including those beyond the limit.</param>
internal sealed record ClientPage(List<ConnectionDetails> Connections, ClientPosition? Next, int Bytes, int Total);

/// <summary>A place in the order of a node's clients. The place stays valid while clients come and go.</summary>
internal sealed record ClientPosition(string Connection, int Channel, uint Consumer);
