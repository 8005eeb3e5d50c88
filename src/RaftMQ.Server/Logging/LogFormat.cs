namespace RaftMQ.Server.Logging;

internal enum LogFormat
{
    /// <summary>Time, level and message.</summary>
    Text,

    /// <summary>One JSON object in each line.</summary>
    Json,
}
