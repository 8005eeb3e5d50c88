namespace RaftMQ.Contracts;

/// <summary>An AMQP connection.</summary>
/// <param name="Id">The id for closing the connection.</param>
/// <param name="Session">The session id, which the list of consumers refers to.</param>
/// <param name="Node">The node that the client is connected to.</param>
/// <param name="Name">The name of the connection: the addresses of the client and the node.</param>
/// <param name="ClientName">The name that the client has given the connection.</param>
/// <param name="Product">The name of the client library.</param>
/// <param name="User">The user that has logged in.</param>
/// <param name="Vhost">The virtual host of the connection.</param>
/// <param name="Tls">Whether the connection is encrypted.</param>
/// <param name="ConnectedMs">When the client connected, in milliseconds since 1970.</param>
/// <param name="ChannelCount">The number of open channels.</param>
/// <param name="Channels">The ids of the first 100 channels.</param>
/// <param name="Consumers">The number of subscribed consumers.</param>
/// <param name="Held">The number of unsettled messages. They return to their queues when the connection closes.</param>
/// <param name="WithoutConfirms">Whether the client has published with neither a confirm nor a transaction.</param>
/// <param name="PublishRate">The messages that the client has published per second, in the last 5 to 10 seconds.</param>
/// <param name="DeliveryRate">The messages that the client has received per second, in the same time.</param>
/// <param name="Queues">The first 10 queues that the client consumes from.</param>
/// <param name="Person">Who has logged in, if a group of the OpenID Connect provider has chosen the user.</param>
/// <param name="Address">The address and the port of the client.</param>
/// <param name="Uncommitted">The messages that the client has published in open transactions. No queue has them yet.</param>
public sealed record ConnectionReport(
    string Id, string Session, uint Node, string Name, string? ClientName, string? Product, string User, string Vhost, bool Tls,
    long ConnectedMs, int ChannelCount, int[] Channels, int Consumers, int Held, bool WithoutConfirms = false,
    double PublishRate = 0, double DeliveryRate = 0, string[]? Queues = null, string? Person = null, string? Address = null,
    int Uncommitted = 0);

/// <summary>One page of the AMQP connections of all nodes.</summary>
/// <param name="Connections">The connections. Unless the request names a field, they are ordered by node and name.</param>
/// <param name="Total">The number of connections that match the search.</param>
/// <param name="Unreachable">The nodes that have not responded.</param>
public sealed record ConnectionList(IReadOnlyList<ConnectionReport> Connections, int Total, IReadOnlyList<uint> Unreachable)
{
    /// <summary>The maximum value of offset plus limit in a request for this list.</summary>
    public const int MaxListed = 1_000;
}
