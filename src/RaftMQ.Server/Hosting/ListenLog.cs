using System.Net;

namespace RaftMQ.Server.Hosting;

/// <summary>The log lines that say where clients find a node.</summary>
internal static partial class ListenLog
{
    /// <summary>Logs the addresses for HTTP clients.</summary>
    public static void Http(ILogger logger, NodePlan plan)
    {
        LogListening(logger, ProgramVersion.Number, plan.Node.Node.Value, plan.Scheme, plan.ClientUrl);
        if (plan.PlainClients is not null)
        {
            LogPlain(logger, "http", plan.PlainClients);
        }

        if (plan.ListenWarning is { } warning)
        {
            LogListenWarning(logger, warning);
        }
    }

    /// <summary>Logs the addresses for the clients of RabbitMQ.</summary>
    public static void Amqp(ILogger logger, NodePlan plan)
    {
        if (plan.Amqp is not null)
        {
            LogAmqp(logger, plan.Certificates is null ? "amqp" : "amqps", plan.Amqp);
        }

        if (plan.PlainAmqp is not null)
        {
            LogPlain(logger, "amqp", plan.PlainAmqp);
        }

        if (plan.Management is not null)
        {
            LogManagement(logger, plan.Scheme, plan.Management);
        }
    }

    [LoggerMessage(
        Level = LogLevel.Information, EventName = "Listening",
        Message = "raftmq {Version}, node {Node}: clients at {Scheme}://{Address}")]
    private static partial void LogListening(ILogger logger, string version, uint node, string scheme, string address);

    [LoggerMessage(Level = LogLevel.Information, EventName = "AmqpListening", Message = "AMQP clients at {Scheme}://{Address}")]
    private static partial void LogAmqp(ILogger logger, string scheme, IPEndPoint address);

    [LoggerMessage(
        Level = LogLevel.Information, EventName = "PlainListening", Message = "clients without TLS at {Scheme}://{Address}")]
    private static partial void LogPlain(ILogger logger, string scheme, IPEndPoint address);

    [LoggerMessage(
        Level = LogLevel.Information, EventName = "ManagementListening", Message = "management API at {Scheme}://{Address}/api")]
    private static partial void LogManagement(ILogger logger, string scheme, IPEndPoint address);

    [LoggerMessage(Level = LogLevel.Warning, EventName = "ListenWarning", Message = "{Text}")]
    private static partial void LogListenWarning(ILogger logger, string text);
}
