namespace RaftMQ.Server.Configuration;

/// <summary>What the clients of a port speak.</summary>
internal enum Protocol
{
    Http,
    Amqp,
    Mqtt,

    /// <summary>MQTT over WebSocket.</summary>
    WebMqtt,

    /// <summary>HTTP in clear text and without a login, only for the metrics.</summary>
    Metrics,
}

internal static class ProtocolNames
{
    /// <summary>The name in logs and client errors.</summary>
    public static string Name(this Protocol protocol) =>
        protocol == Protocol.WebMqtt ? "mqtt" : protocol.ToString().ToLowerInvariant();

    /// <summary>The scheme of a URL, for example <c>amqps</c>.</summary>
    public static string Scheme(this Protocol protocol, bool usesTls) =>
        (protocol == Protocol.WebMqtt ? "ws" : protocol.Name()) + (usesTls ? "s" : "");

    /// <summary>The name in a TLS handshake (RFC 7301). It matters only for clients that use ALPN.</summary>
    public static SslApplicationProtocol Alpn(this Protocol protocol) =>
        protocol is Protocol.Amqp or Protocol.Mqtt ? new(protocol.Name()) : SslApplicationProtocol.Http11;
}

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

    public static ListenerKind Amqp { get; } = new("amqpListen", Protocol.Amqp, 5672);

    public static ListenerKind Mqtt { get; } = new("mqttListen", Protocol.Mqtt, 1883);

    public static ListenerKind WebMqtt { get; } = new("webMqttListen", Protocol.WebMqtt, 15675);

    /// <summary>A second HTTP port, where clients of RabbitMQ's management API expect that API.</summary>
    public static ListenerKind Management { get; } = new("managementListen", Protocol.Http, 15672);

    public static ListenerKind Metrics { get; } = new("metricsListen", Protocol.Metrics, 15692);

    public static ListenerKind PlainClient { get; } = new("plainClientListen", Protocol.Http, 8080, IsPlain: true);

    public static ListenerKind PlainAmqp { get; } = new("plainAmqpListen", Protocol.Amqp, 5672, IsPlain: true);

    public static ListenerKind PlainMqtt { get; } = new("plainMqttListen", Protocol.Mqtt, 1883, IsPlain: true);

    public static ListenerKind PlainWebMqtt { get; } = new("plainWebMqttListen", Protocol.WebMqtt, 15675, IsPlain: true);

    /// <summary>All kinds except <see cref="Client"/>. A node opens these ports only if they are configured.</summary>
    public static IReadOnlyList<ListenerKind> Optional { get; } =
        [Amqp, Mqtt, WebMqtt, Management, Metrics, PlainClient, PlainAmqp, PlainMqtt, PlainWebMqtt];
}
