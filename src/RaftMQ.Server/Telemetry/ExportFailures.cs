using System.Diagnostics.Tracing;

namespace RaftMQ.Server.Telemetry;

/// <summary>Logs a failed export. The SDK reports the failure only as an event.</summary>
internal sealed partial class ExportFailures(ILogger logger) : EventListener
{
    private readonly RateLimit _limiter = new(1, TimeSpan.FromMinutes(10), TimeProvider.System);

    protected override void OnEventSourceCreated(EventSource eventSource)
    {
        if (eventSource.Name == "OpenTelemetry-Exporter-OpenTelemetryProtocol")
        {
            EnableEvents(eventSource, EventLevel.Warning);
        }
    }

    /// <summary>
    /// Logs an event of the exporter. Only the name of the event is logged, because its values may hold secrets.
    /// </summary>
    protected override void OnEventWritten(EventWrittenEventArgs eventData)
    {
        if (_limiter.TryTake(out int suppressed))
        {
            LogFailed(logger, eventData.EventName, suppressed);
        }
    }

    [LoggerMessage(
        Level = LogLevel.Warning, EventName = "ExportFailed",
        Message = "an OTLP export has failed ({Cause}); check the collector, OTEL_EXPORTER_OTLP_ENDPOINT and "
            + "OTEL_EXPORTER_OTLP_PROTOCOL ({Suppressed} similar lines were left out before this one)")]
    private static partial void LogFailed(ILogger logger, string? cause, int suppressed);
}
