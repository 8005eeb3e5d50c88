namespace RaftMQ.Server.Logging;

/// <summary>The logs of the program. They go to standard error, because standard output is for the result of a command.</summary>
internal static class Logs
{
    public const string LevelKey = "log.level";
    public const string LevelNames = "debug, info, warning, error, critical or none";

    /// <summary>The lowest level that is logged. It is set later, because reading the configuration needs a log.</summary>
    public static LogLevel Level { get; set; } = LogLevel.Information;

    /// <summary>Reads a level. RabbitMQ's further names mean the nearest one.</summary>
    /// <exception cref="FormatException">The name is unknown.</exception>
    public static LogLevel LevelNamed(string name) => name switch
    {
        "debug" => LogLevel.Debug,
        "info" or "notice" => LogLevel.Information,
        "warning" or "warn" => LogLevel.Warning,
        "error" => LogLevel.Error,
        "critical" or "alert" or "emergency" => LogLevel.Critical,
        "none" => LogLevel.None,
        _ => throw new FormatException($"the level is {LevelNames}"),
    };

    /// <summary>
    /// Creates the loggers of this process. After this call, the process never waits for the reader of standard error.
    /// </summary>
    public static ILoggerFactory Create(LogFormat format)
    {
        ConsoleFormatter formatter = format == LogFormat.Json ? new JsonLineFormatter() : new TextLineFormatter();
        OutputQueue.ReplaceStandardError(sentence => Warning(formatter, sentence));
        return LoggerFactory.Create(logging => Configure(logging, formatter.Name));
    }

    private static void Configure(ILoggingBuilder logging, string formatter)
    {
        logging.AddFilter(level => level >= Level);

        // A quiet log must not end the audit log, or hide that the node is set up in an unsafe way.
        logging.AddFilter(
            AuditLog.Category, level => Level != LogLevel.None && (level >= Level || level >= LogLevel.Information));
        logging.AddFilter("RaftMQ.Server", level => level >= Level || level >= LogLevel.Warning);
        logging.AddFilter("Microsoft", level => level >= Level && level >= LogLevel.Warning);

        // Disable this category, or the framework would create an activity for every request.
        logging.AddFilter("Microsoft.AspNetCore.Hosting.Diagnostics", LogLevel.None);

        // Silence the host's error about a listener that cannot start. The caller reports that failure in one line.
        logging.AddFilter("Microsoft.Extensions.Hosting", LogLevel.None);
        logging.AddConsole(console =>
        {
            console.FormatterName = formatter;
            console.LogToStandardErrorThreshold = LogLevel.Trace;
        });
        logging.Services.AddSingleton<ConsoleFormatter, TextLineFormatter>().AddSingleton<ConsoleFormatter, JsonLineFormatter>();
    }

    private static string Warning(ConsoleFormatter formatter, string sentence)
    {
        using var line = new StringWriter();
        var entry = new LogEntry<string>(
            LogLevel.Warning, "RaftMQ.Server", new EventId(0, "LinesLost"), sentence, null, (text, _) => text);
        formatter.Write(entry, null, line);
        return line.ToString();
    }
}
