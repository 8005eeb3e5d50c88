using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace RaftMQ.Embedded;

/// <summary>
/// The loggers of one node. The category of a line names the node, for example <c>RaftMQ.Node2.Amqp</c>. The lines of the web
/// server are dropped unless they are errors.
/// </summary>
/// <param name="host">The logger factory of the test, or null.</param>
internal sealed class NodeLogs(ILoggerFactory? host, int node) : ILoggerFactory
{
    private const string Prefix = "RaftMQ.";
    private const int MaxErrors = 20;

    private readonly ConcurrentQueue<string> _errors = [];

    /// <summary>The first errors. They explain a failed start even if the test has no logger.</summary>
    public IEnumerable<string> Errors => _errors;

    public ILogger CreateLogger(string categoryName)
    {
        bool isOwn = categoryName.StartsWith(Prefix, StringComparison.Ordinal);
        string category = isOwn ? $"{Prefix}Node{node}.{categoryName[Prefix.Length..]}" : categoryName;
        return new Logger(host?.CreateLogger(category) ?? NullLogger.Instance, isOwn, _errors);
    }

    public void AddProvider(ILoggerProvider provider) => throw new NotSupportedException("The providers belong to the host.");

    public void Dispose()
    {
    }

    private sealed class Logger(ILogger host, bool isOwn, ConcurrentQueue<string> errors) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Error || (isOwn && host.IsEnabled(logLevel));

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            if (logLevel >= LogLevel.Error && errors.Count < MaxErrors)
            {
                errors.Enqueue(formatter(state, exception));
            }

            if (IsEnabled(logLevel))
            {
                host.Log(logLevel, eventId, state, exception, formatter);
            }
        }
    }
}
