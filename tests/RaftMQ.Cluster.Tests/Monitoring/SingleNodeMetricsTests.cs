using System.Net;
using RaftMQ.Node.Telemetry;

namespace RaftMQ.Cluster.Tests.Monitoring;

/// <summary>The metrics of single nodes with different settings.</summary>
public sealed class SingleNodeMetricsTests
{
    [Fact, Slow]
    public async Task A_node_without_a_leader_responds_and_has_not_loaded_OpenTelemetry()
    {
        using var cluster = new ServeCluster(3);
        cluster.Install(1, ProgramUnderTest.Managed);
        RaftMqProcess process = cluster.Start(1);
        await cluster.UntilPhaseAsync(1, "uninitialised");

        NodeResponse metrics = await cluster[1].SendAsync(HttpMethod.Get, "/metrics", null, null);

        metrics.Body.ShouldContain($"\n{MetricTable.HasLeader.PrometheusName} 0\n");
        metrics.Body.ShouldContain($"\n{MetricTable.NodeReady.PrometheusName} 0\n");
        string mapped = await File.ReadAllTextAsync($"/proc/{process.Process.Id}/maps", TestContext.Current.CancellationToken);
        mapped.ShouldContain("RaftMQ.Node.dll");
        mapped.ShouldNotContain("OpenTelemetry");
    }

    [Fact, Slow]
    public async Task The_default_protocol_is_gRPC()
    {
        await using var collector = new OtlpReceiver(isGrpc: true);
        await collector.StartAsync();
        using ServeCluster cluster = OneNode(
            ("OTEL_EXPORTER_OTLP_ENDPOINT", collector.Address), ("OTEL_METRIC_EXPORT_INTERVAL", "500"));

        await cluster.StartAllAsync();

        await Eventually.TrueAsync(() => collector.Metrics.ContainsKey(MetricTable.Messages.Name), cluster.Outputs);
        collector.Metrics[MetricTable.Messages.Name]["service.name"].ShouldBe("raftmq");
    }

    [Fact, Slow]
    public async Task The_metrics_can_be_turned_off()
    {
        using ServeCluster cluster = OneNode(("RAFTMQ_METRICS_ENABLED", "false"));
        NodeClient node = await cluster.StartAllAsync();

        NodeResponse metrics = await node.SendAsync(HttpMethod.Get, "/metrics", null, null);

        metrics.Status.ShouldBe(HttpStatusCode.NotFound);
        metrics.Body.ShouldContain("metrics.enabled");
    }

    private static ServeCluster OneNode(params (string Name, string Value)[] environment) =>
        new(1, machines: [Machine.OnLoopback(1)[0] with { Environment = environment.ToDictionary() }]);
}
