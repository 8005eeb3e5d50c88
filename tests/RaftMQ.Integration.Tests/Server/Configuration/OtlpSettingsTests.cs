using RaftMQ.Server;
using RaftMQ.Server.Telemetry;

namespace RaftMQ.Integration.Tests.Server.Configuration;

/// <summary>The variables of OpenTelemetry decide what a node exports.</summary>
public sealed class OtlpSettingsTests
{
    private const string Endpoint = "OTEL_EXPORTER_OTLP_ENDPOINT=http://collector:4317";

    [Theory]
    [InlineData("OTEL_SERVICE_NAME=mq", false, false)]
    [InlineData("OTEL_EXPORTER_OTLP_ENDPOINT=", false, false)]
    [InlineData(Endpoint, true, true)]
    [InlineData(Endpoint + " OTEL_SDK_DISABLED=TRUE", false, false)]
    [InlineData(Endpoint + " OTEL_TRACES_EXPORTER=none", true, false)]
    [InlineData("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT=https://collector/v1/traces", false, true)]
    public void A_signal_is_exported_if_it_has_an_endpoint_and_is_not_turned_off(string variables, bool metrics, bool traces) =>
        Read(variables).ShouldBe(metrics || traces ? new OtlpSettings(metrics, traces) : null);

    [Fact]
    public void A_node_without_metrics_exports_only_traces() =>
        Read(Endpoint, hasMetrics: false).ShouldBe(new OtlpSettings(Metrics: false, Traces: true));

    [Fact]
    public void An_endpoint_without_a_scheme_is_refused() =>
        Should.Throw<CommandFailedException>(() => Read("OTEL_EXPORTER_OTLP_ENDPOINT=collector:4317"))
            .Message.ShouldStartWith("OTEL_EXPORTER_OTLP_ENDPOINT is not an address");

    private static OtlpSettings? Read(string variables, bool hasMetrics = true) => OtlpSettings.Read(
        variables.Split(' ').Select(each => each.Split('=')).ToDictionary(each => each[0], each => each[1]), hasMetrics);
}
