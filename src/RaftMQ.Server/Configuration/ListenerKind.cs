namespace RaftMQ.Server.Configuration;

/// <summary>
/// A key of the configuration that opens a port for clients. The settings, their rules and the lookup of addresses all iterate
/// over <see cref="Optional"/>.
/// </summary>
/// <param name="ExamplePort">The port that the error message for an invalid address shows as an example.</param>
/// <param name="IsPlain">Whether the port uses clear text although the node has certificates.</param>
internal sealed record ListenerKind(string Key, Protocol Protocol, int ExamplePort, bool IsPlain = false)
{
    /// <summary>The HTTP port that every node has. Its default is the client address of the member.</summary>
    public static ListenerKind Client { get; } = new("clientListen", Protocol.Http, 8080);

    /// <summary>A second HTTP port, where clients of RabbitMQ's management API expect that API.</summary>
    public static ListenerKind Management { get; } = new("managementListen", Protocol.Http, 15672);

    public static ListenerKind Metrics { get; } = new("metricsListen", Protocol.Metrics, 15692);

    public static ListenerKind PlainClient { get; } = new("plainClientListen", Protocol.Http, 8080, IsPlain: true);

    /// <summary>All kinds except <see cref="Client"/>. A node opens these ports only if they are configured.</summary>
    public static IReadOnlyList<ListenerKind> Optional { get; } =
    [
        .. Protocol.All.Where(protocol => protocol.HasConnectedClients).Select(protocol => protocol.Listener),
        Management, Metrics, PlainClient,
        .. Protocol.All.Where(protocol => protocol.HasConnectedClients).Select(protocol => protocol.PlainListener),
    ];
}
