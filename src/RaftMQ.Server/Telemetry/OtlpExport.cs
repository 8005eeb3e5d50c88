using OpenTelemetry;
using OpenTelemetry.Metrics;
using OpenTelemetry.Resources;
using OpenTelemetry.Trace;
using RaftMQ.Node.Telemetry;

namespace RaftMQ.Server.Telemetry;

/// <summary>
/// Sends metrics and spans to a collector. The SDK of OpenTelemetry reads its own variables, and sends from its own threads.
/// </summary>
internal sealed partial class OtlpExport : IDisposable
{
    /// <summary>How long a stopping node waits for its last export to the collector.</summary>
    private const int LastExportMs = 500;

    private readonly ExportFailures _failures;
    private readonly OpenTelemetrySdk _sdk;

    private OtlpExport(OtlpSettings settings, NodeId node, ILogger logger)
    {
        _failures = new ExportFailures(logger);
        _sdk = OpenTelemetrySdk.Create(builder =>
        {
            // The detector for environment variables is added last, so that the variables override the service name and the other
            // attributes.
            builder.ConfigureResource(resource => resource
                .AddService("raftmq", serviceVersion: ProgramVersion.Number, serviceInstanceId: $"{node.Value}")
                .AddEnvironmentVariableDetector());
            builder.WithMetrics(metrics => metrics.AddMeter(settings.Metrics ? [Signals.Name] : []));
            builder.WithTracing(traces => traces.AddSource(settings.Traces ? [Signals.Name] : []));
            builder.UseOtlpExporter();
        });
        LogExporting(logger, !settings.Traces ? "metrics" : !settings.Metrics ? "traces" : "metrics and traces");
    }

    /// <summary>
    /// Starts the export. This method is not inlined, because inlining would load the SDK as soon as the caller is compiled.
    /// </summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    public static IDisposable Start(OtlpSettings settings, NodeId node, ILogger logger) => new OtlpExport(settings, node, logger);

    public void Dispose()
    {
        // Call Shutdown with a timeout before Dispose. Dispose alone would wait for seconds if the collector does not respond.
        _sdk.TracerProvider.Shutdown(LastExportMs);
        _sdk.MeterProvider.Shutdown(LastExportMs);
        _sdk.Dispose();
        _failures.Dispose();
    }

    [LoggerMessage(Level = LogLevel.Information, EventName = "Exporting", Message = "exporting {Signals} with OTLP")]
    private static partial void LogExporting(ILogger logger, string signals);
}
