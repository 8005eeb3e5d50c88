namespace RaftMQ.Connections;

internal static partial class Log
{
    [LoggerMessage(LogLevel.Error, "An {Protocol} connection was closed because of an internal error")]
    public static partial void InternalError(ILogger logger, string protocol, Exception error);

    [LoggerMessage(
        LogLevel.Warning,
        "the {Protocol} port {Address} cannot be opened again: {Reason}; stop the process that uses it; this node keeps trying")]
    public static partial void CannotListenAgain(ILogger logger, string protocol, EndPoint address, string reason);
}
