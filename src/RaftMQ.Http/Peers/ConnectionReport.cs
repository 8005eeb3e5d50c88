namespace RaftMQ.Http.Peers;

/// <summary>An AMQP connection. <c>docs/reference/overview.md</c> describes the fields.</summary>
internal sealed record ConnectionReport(
    string Id, string Session, uint Node, string Name, string? ClientName, string? Product, string User, string Vhost, bool Tls,
    long ConnectedMs, int ChannelCount, int[] Channels, int Consumers, int Held, bool WithoutConfirms = false);

/// <summary>Asks for the first connections of a node that contain a text.</summary>
internal sealed record ConnectionSearch(string Text, int Limit);

/// <summary>Some connections, and how many were found.</summary>
internal sealed record ConnectionPage(ConnectionReport[] Connections, int Total);

/// <summary>Asks a node to close a connection or one of its channels, with this reason.</summary>
internal sealed record ConnectionClose(string Id, string Reason, int? Channel = null);
