using System.Globalization;
using System.Net;
using System.Text;
using RabbitMQ.Client;
using RaftMQ.Node.Telemetry;

namespace RaftMQ.Cluster.Tests.Monitoring;

/// <summary>Three nodes with TLS and AMQP that export to a collector.</summary>
public sealed class MonitoredCluster : IAsyncLifetime
{
    private readonly HttpClient _http = new(new SocketsHttpHandler { ActivityHeadersPropagator = null });

    internal OtlpReceiver Collector { get; } = new();

    internal ServeCluster Serve { get; private set; } = null!;

    public async ValueTask InitializeAsync()
    {
        await Collector.StartAsync();
        Serve = await ServeCluster.StartWithTlsAsync(
            3, null, ("OTEL_EXPORTER_OTLP_ENDPOINT", Collector.Address), ("OTEL_EXPORTER_OTLP_PROTOCOL", "http/protobuf"),
            ("OTEL_METRIC_EXPORT_INTERVAL", "1000"), ("OTEL_BSP_SCHEDULE_DELAY", "200"), ("OTEL_SERVICE_NAME", "shop-mq"),
            ("RAFTMQ_WAL_SNAPSHOT_AFTER_BYTES", "1048576"));
        _http.DefaultRequestHeaders.Authorization =
            new("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes($"admin:{Serve.Certificates.AdminPassword}")));
        await Task.WhenAll(Serve.Nodes.Select(node => SendAsync(node.Id, HttpMethod.Get, "/v1/queues")));
    }

    public async ValueTask DisposeAsync()
    {
        _http.Dispose();
        Serve.Dispose();
        await Collector.DisposeAsync();
    }

    /// <summary>The value of a series; 0 if it is missing.</summary>
    internal async Task<double> ValueAsync(int node, Metric metric, params string[] labels)
    {
        string pairs = string.Join(',', metric.Tags(labels).Select(tag => $"{tag.Key.Replace('.', '_')}=\"{tag.Value}\""));
        string series = labels.Length == 0 ? $"{metric.PrometheusName} " : $"{metric.PrometheusName}{{{pairs}}} ";
        return (await SendAsync(node, HttpMethod.Get, "/metrics")).Split('\n')
            .Where(line => line.StartsWith(series, StringComparison.Ordinal))
            .Sum(line => double.Parse(line[series.Length..], CultureInfo.InvariantCulture));
    }

    internal async Task<string> SendAsync(
        int node, HttpMethod method, string path, string? json = null, params (string Name, string Value)[] headers)
    {
        using var request = new HttpRequestMessage(method, $"http://{Serve.MachineOf(node).PlainClient}{path}");
        request.Content = json is null ? null : new StringContent(json, Encoding.UTF8, "application/json");
        Array.ForEach(headers, header => request.Headers.Add(header.Name, header.Value));
        using HttpResponseMessage response = await _http.SendAsync(request);
        return await response.Content.ReadAsStringAsync();
    }

    internal Task<IConnection> ConnectAsync(int node, string? password = null) => new ConnectionFactory
    {
        HostName = IPAddress.Loopback.ToString(),
        Port = Serve.MachineOf(node).PlainAmqp!.Port,
        UserName = "admin",
        Password = password ?? Serve.Certificates.AdminPassword,
        AutomaticRecoveryEnabled = false,
    }.CreateConnectionAsync();
}
