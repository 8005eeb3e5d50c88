namespace RaftMQ.Server.Ports;

/// <summary>A port for clients: its protocol, its address, and whether it uses TLS.</summary>
internal sealed record Listener(ListenerKind Kind, IPEndPoint Address, bool UsesTls = false)
{
    /// <summary>The scheme of the port's URL, for example <c>amqps</c>.</summary>
    public string Scheme => Kind.Protocol.Scheme(UsesTls);
}

/// <summary>The log lines that say where clients find a node.</summary>
internal static partial class ListenLog
{
    public static void Write(ILogger logger, NodePlan plan, Listener listener)
    {
        if (listener.Kind == ListenerKind.Client)
        {
            LogListening(logger, ProgramVersion.Number, plan.Node.Node.Value, listener.Scheme, plan.ClientUrl);
            foreach (string warning in plan.ListenWarnings)
            {
                LogListenWarning(logger, warning);
            }
        }
        else if (listener.Kind is { IsPlain: false, Protocol: { HasConnectedClients: true } protocol })
        {
            string name = protocol.Name.ToUpperInvariant();
            LogProtocol(logger, name, listener.Scheme, listener.Address, protocol.WebSocket?.Paths[0] ?? "");
        }
        else if (listener.Kind == ListenerKind.Management)
        {
            LogManagement(logger, listener.Scheme, listener.Address);
        }
        else if (listener.Kind == ListenerKind.Metrics)
        {
            LogMetrics(logger, listener.Address);
        }
        else if (listener.Kind.IsPlain)
        {
            LogPlain(logger, listener.Scheme, listener.Address);
        }
    }

    [LoggerMessage(
        Level = LogLevel.Information, EventName = "Listening",
        Message = "raftmq {Version}, node {Node}: clients at {Scheme}://{Address}")]
    private static partial void LogListening(ILogger logger, string version, uint node, string scheme, string address);

    [LoggerMessage(
        Level = LogLevel.Information, EventName = "ProtocolListening",
        Message = "{Protocol} clients at {Scheme}://{Address}{Path}")]
    private static partial void LogProtocol(ILogger logger, string protocol, string scheme, IPEndPoint address, string path);

    [LoggerMessage(
        Level = LogLevel.Information, EventName = "PlainListening", Message = "clients without TLS at {Scheme}://{Address}")]
    private static partial void LogPlain(ILogger logger, string scheme, IPEndPoint address);

    [LoggerMessage(
        Level = LogLevel.Information, EventName = "ManagementListening", Message = "management API at {Scheme}://{Address}/api")]
    private static partial void LogManagement(ILogger logger, string scheme, IPEndPoint address);

    [LoggerMessage(
        Level = LogLevel.Information, EventName = "MetricsListening",
        Message = "metrics at http://{Address}/metrics, without a login and in clear text; they show the names of queues and "
            + "virtual hosts; metricsListen=off closes this port")]
    private static partial void LogMetrics(ILogger logger, IPEndPoint address);

    [LoggerMessage(Level = LogLevel.Warning, EventName = "ListenWarning", Message = "{Text}")]
    private static partial void LogListenWarning(ILogger logger, string text);
}
