namespace RaftMQ.Server.Telemetry;

/// <summary>
/// The signals that a node exports, according to OpenTelemetry's standard environment variables. This record uses no type of the
/// SDK, so that a node without an endpoint never loads the SDK.
/// </summary>
internal sealed record OtlpSettings(bool Metrics, bool Traces)
{
    /// <summary>Reads the variables; null if nothing is exported.</summary>
    /// <param name="hasMetrics">The setting <c>metrics.enabled</c>.</param>
    /// <exception cref="CommandFailedException">An endpoint is not a valid address.</exception>
    public static OtlpSettings? Read(IReadOnlyDictionary<string, string> environment, bool hasMetrics)
    {
        if (Is("OTEL_SDK_DISABLED", "true"))
        {
            return null;
        }

        var settings = new OtlpSettings(hasMetrics && IsWanted("METRICS"), IsWanted("TRACES"));
        return settings.Metrics || settings.Traces ? settings : null;

        bool IsWanted(string signal) => !Is($"OTEL_{signal}_EXPORTER", "none")
            && (HasEndpoint($"OTEL_EXPORTER_OTLP_{signal}_ENDPOINT") || HasEndpoint("OTEL_EXPORTER_OTLP_ENDPOINT"));

        bool Is(string name, string value) =>
            value.Equals(environment.GetValueOrDefault(name), StringComparison.OrdinalIgnoreCase);

        // Refuse an invalid endpoint, because the SDK would silently use localhost instead. The error does not show the value,
        // which may hold a password.
        bool HasEndpoint(string name) => environment.GetValueOrDefault(name) is { Length: > 0 } text
            && (Uri.TryCreate(text, UriKind.Absolute, out Uri? url) && url.Scheme is "http" or "https" ? true
                : throw new CommandFailedException(
                    ExitCode.Configuration, $"{name} is not an address; write it as http://host:4317 or https://host:4317"));
    }
}
