namespace RaftMQ.Amqp.Connections;

internal static partial class Log
{
    [LoggerMessage(
        LogLevel.Warning,
        "the AMQP client at {Remote} (user {User}) publishes without confirms, so it can lose messages without an error when a "
        + "node crashes; turn on publisher confirms in the client, for example confirm_publish in Celery or "
        + "confirm_delivery() in pika ({Suppressed} similar lines were left out before this one)")]
    public static partial void WithoutConfirms(ILogger logger, EndPoint remote, string user, int suppressed);
}
