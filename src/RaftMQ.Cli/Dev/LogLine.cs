namespace RaftMQ.Cli.Dev;

/// <summary>Parses a text log line of a node: time, level, message (<see cref="Server.Logging.TextLineFormatter"/>).</summary>
internal static class LogLine
{
    private const int LevelAt = 9;
    private const int MessageColumn = LevelAt + 6;

    /// <summary>Whether the line is a warning, an error, or not a log line.</summary>
    public static bool IsNoteworthy(string line) =>
        !HasTime(line) || !(HasLevel(line, "info") || HasLevel(line, "debug") || HasLevel(line, "trace"));

    /// <summary>Whether the line reports the progress of a starting node, which reads or replays its log.</summary>
    public static bool IsProgress(string line) => HasTime(line) && line.Length > MessageColumn
        && (line.AsSpan(MessageColumn).StartsWith(StartProgress.Reading, StringComparison.Ordinal)
            || line.AsSpan(MessageColumn).StartsWith(StartProgress.Replaying, StringComparison.Ordinal));

    public static bool IsCutOff(string line) => line.Contains("this node is cut off: no leader", StringComparison.Ordinal);

    public static bool IsEndOfCutOff(string line) =>
        line.Contains("this node reaches a majority again", StringComparison.Ordinal);

    public static string MessageOf(string line) => line[MessageColumn..];

    public static string WithoutTime(string line) => HasTime(line) ? line[LevelAt..] : line;

    private static bool HasTime(string line) =>
        line.Length > LevelAt && line[2] == ':' && line[5] == ':' && line[LevelAt - 1] == ' ';

    private static bool HasLevel(string line, string level) => line.AsSpan(LevelAt).StartsWith(level, StringComparison.Ordinal);
}
