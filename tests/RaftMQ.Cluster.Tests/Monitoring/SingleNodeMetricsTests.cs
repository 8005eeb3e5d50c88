using System.Net;

namespace RaftMQ.Cluster.Tests.Monitoring;

/// <summary>The metrics of single nodes with different settings.</summary>
public sealed class SingleNodeMetricsTests
{
    [SlowFact]
    public async Task A_node_without_a_leader_responds_and_has_not_loaded_OpenTelemetry()
    {
        using var cluster = new ServeCluster(3);
        RaftMqProcess process = cluster.Start(1);
        await cluster.UntilPhaseAsync(1, "uninitialised");

        NodeResponse metrics = await cluster[1].SendAsync(HttpMethod.Get, "/metrics", null, null);

        metrics.Body.ShouldContain("\nraftmq_raft_has_leader 0\n");
        metrics.Body.ShouldContain("\nraftmq_node_ready 0\n");
        string mapped = await File.ReadAllTextAsync($"/proc/{process.Process.Id}/maps", TestContext.Current.CancellationToken);
        mapped.ShouldContain("RaftMQ.Node.dll");
        mapped.ShouldNotContain("OpenTelemetry");
    }

    [SlowFact]
    public async Task The_default_protocol_is_gRPC()
    {
        await using var collector = new OtlpReceiver(isGrpc: true);
        await collector.StartAsync();
        using ServeCluster cluster = OneNode(
            ("OTEL_EXPORTER_OTLP_ENDPOINT", collector.Address), ("OTEL_METRIC_EXPORT_INTERVAL", "500"));

        await cluster.StartAllAsync();

        await Eventually.TrueAsync(() => collector.Metrics.ContainsKey("raftmq.messages"), cluster.Outputs);
        collector.Metrics["raftmq.messages"]["service.name"].ShouldBe("raftmq");
    }

    [SlowFact]
    public async Task A_node_reports_a_missing_collector_and_stops_in_order()
    {
        using ServeCluster cluster = OneNode(
            ("OTEL_EXPORTER_OTLP_ENDPOINT", $"http://127.0.0.1:{FreePorts.Take()}"),
            ("OTEL_METRIC_EXPORT_INTERVAL", "200"));
        await cluster.StartAllAsync();

        await Eventually.TrueAsync(() => cluster.Outputs().Contains("an OTLP export has failed"), cluster.Outputs);
        await cluster.StopAsync(1);
    }

    [SlowFact]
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
