using RaftMQ.Connections.Listening;

namespace RaftMQ.Server.Ports;

/// <summary>
/// What the clients of a port speak. This file is the one place where a protocol is registered: its ports, its keys in the
/// configuration, its TLS and its limits all follow from its row.
/// </summary>
internal sealed class Protocol
{
    private const long DayMs = 24 * 3_600_000;

    public static Protocol Http { get; } = new()
    {
        Key = "http",
        Name = "http",
        Use = PortUse.Http,
        UsualPorts = (8080, 8080),
        CreateHandler = null,
    };

    /// <summary>HTTP in clear text and without a login, only for the metrics.</summary>
    public static Protocol Metrics { get; } = new()
    {
        Key = "metrics",
        Name = "metrics",
        Use = PortUse.Metrics,
        UsualPorts = (15692, 15691),
        CreateHandler = null,
    };

    public static Protocol Amqp { get; } = new()
    {
        Key = "amqp",
        Name = "amqp",
        Use = PortUse.Amqp,
        UsualPorts = (5672, 5671),
        CreateHandler = (plan, broker, room, logs) => Amqp10Handler.AddTo(new AmqpHandler(
            broker, plan.Amqp(MemoryShares.AmqpOf(plan.Node) with { MaxConnections = plan.Http.MaxConnections, Room = room }),
            logs.CreateLogger("RaftMQ.Amqp"))),
    };

    public static Protocol Mqtt { get; } = new()
    {
        Key = "mqtt",
        Name = "mqtt",
        Use = PortUse.Mqtt,
        UsualPorts = (1883, 8883),
        ServesDevices = true,
        ClosesWithoutReply = true,
        CreateHandler = (plan, broker, room, logs) => new MqttHandler(
            broker, plan.Mqtt with { MaxConnections = plan.Http.MaxConnections, Room = room, Version = ProgramVersion.Number },
            logs.CreateLogger("RaftMQ.Mqtt")),
        Settings =
        [
            new NumberSetting(
                "mqtt.maxSessionExpiryMs", 0, 3_650 * DayMs, c => c.Mqtt.Mqtt3SessionExpiryMs,
                (c, v) => c with { Mqtt = c.Mqtt with { MaxSessionExpiryMs = v } }),
            new NumberSetting(
                "mqtt.maxQueuedMessages", 0, 1_000_000_000, c => c.Mqtt.MaxQueuedMessages,
                (c, v) => c with { Mqtt = c.Mqtt with { MaxQueuedMessages = v } }),
            new TextSetting("mqtt.vhost", (c, v) => c with { Mqtt = c.Mqtt with { VirtualHost = VirtualHostName(v) } }),
        ],
    };

    /// <summary>MQTT over WebSocket. The handler of <see cref="Mqtt"/> serves its clients.</summary>
    public static Protocol WebMqtt { get; } = new()
    {
        Key = "webMqtt",
        Name = Mqtt.Name,
        Use = PortUse.WebMqtt,
        UsualPorts = (15675, 15676),
        ServesDevices = true,
        CreateHandler = null,

        // The first path is RabbitMQ's, the second is the default of most clients, and the third is that of MQTT.js.
        WebSocket = new(Paths: ["/ws", "/mqtt", "/"], Subprotocols: ["mqtt", "mqttv3.1"]),
    };

    /// <summary>All protocols, in the order of the documentation.</summary>
    public static IReadOnlyList<Protocol> All { get; } = [Amqp, Http, Mqtt, WebMqtt, Metrics];

    /// <summary>The protocol's part in keys of the configuration, as in <c>webMqttListen</c>.</summary>
    public required string Key { get; init; }

    /// <summary>The name in logs, metrics and client errors. The ports with one name share a handler.</summary>
    public required string Name { get; init; }

    public required PortUse Use { get; init; }

    /// <summary>RabbitMQ's ports for the protocol.</summary>
    public required (int Plain, int Tls) UsualPorts { get; init; }

    /// <summary>Null if the web server handles the requests, or if the handler belongs to another row.</summary>
    public required HandlerFactory? CreateHandler { get; init; }

    /// <summary>Null unless the protocol runs over a WebSocket.</summary>
    public WebSocketRoute? WebSocket { get; init; }

    /// <summary>Whether the clients are very many and mostly idle. The node then allows more connections by default.</summary>
    public bool ServesDevices { get; init; }

    /// <summary>Whether a client closes its socket right after its last packet. See <see cref="ReadAhead"/>.</summary>
    public bool ClosesWithoutReply { get; init; }

    public IReadOnlyList<Setting> Settings { get; init; } = [];

    /// <summary>Whether the clients stay connected, and so have a <see cref="ProtocolHandler"/>.</summary>
    public bool HasConnectedClients => CreateHandler is not null || WebSocket is not null;

    /// <summary>The port of a protocol with connected clients. It uses TLS if the node has certificates.</summary>
    public ListenerKind Listener => new($"{Key}Listen", this, UsualPorts.Plain);

    /// <summary>The same in clear text, beside the port with TLS.</summary>
    public ListenerKind PlainListener =>
        new($"plain{char.ToUpperInvariant(Key[0])}{Key[1..]}Listen", this, UsualPorts.Plain, IsPlain: true);

    /// <summary>The name in a TLS handshake (RFC 7301). It matters only for clients that use ALPN.</summary>
    public SslApplicationProtocol Alpn => CreateHandler is null ? SslApplicationProtocol.Http11 : new(Name);

    /// <summary>The scheme of a URL, for example <c>amqps</c>.</summary>
    public string Scheme(bool usesTls) => (WebSocket is null ? Name : "ws") + (usesTls ? "s" : "");

    public override string ToString() => Key;

    private static string VirtualHostName(string text) => QueueName.Of(text).IsValid ? text
        : throw new FormatException($"the name is not allowed; use 1 to {QueueName.MaxBytes} bytes without control characters");
}

/// <param name="room">See <see cref="Connections.ConnectionOptions.Room"/>.</param>
internal delegate ProtocolHandler HandlerFactory(NodePlan plan, MessageBroker broker, Func<int> room, ILoggerFactory logs);

/// <summary>What a client must ask for in its upgrade to a WebSocket. The first of each is the usual one.</summary>
internal sealed record WebSocketRoute(string[] Paths, string[] Subprotocols);
