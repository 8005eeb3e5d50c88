namespace RaftMQ.Server.Startup;

// The warnings about permissions that an older release has stored.
internal sealed partial class NodeStartup
{
    private const int MaxPatternWarnings = 100;

    private void ReportChangedPatterns(MessageBroker broker)
    {
        int count = 0;
        foreach (ChangedPattern each in ChangedPatterns.In(broker))
        {
            if (++count <= MaxPatternWarnings)
            {
                LogChangedPattern(logger, each.Pattern, each.Use, each.User, each.VirtualHostName, each.Change);
            }
        }

        if (count > MaxPatternWarnings)
        {
            LogMorePatterns(logger, count - MaxPatternWarnings);
        }
    }

    [LoggerMessage(
        Level = LogLevel.Warning, EventName = "PatternChanged",
        Message = "the pattern {Pattern} for {Use} of the user \"{User}\" in the virtual host \"{VirtualHost}\" {Change}")]
    private static partial void LogChangedPattern(
        ILogger logger, string pattern, string use, string user, string virtualHost, string change);

    [LoggerMessage(
        Level = LogLevel.Warning, EventName = "MorePatternsChanged",
        Message = "{Count} more patterns of permissions have changed their meaning; `raftmq definitions export` shows them all")]
    private static partial void LogMorePatterns(ILogger logger, int count);
}
