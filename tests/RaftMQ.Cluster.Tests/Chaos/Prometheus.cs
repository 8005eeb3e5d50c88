using System.Diagnostics;
using System.Text.Json.Nodes;

namespace RaftMQ.Cluster.Tests.Chaos;

/// <summary>A real Prometheus in the hub. It scrapes the nodes, and evaluates <c>deploy/monitoring/alerts.yml</c>.</summary>
internal sealed class Prometheus : IDisposable
{
    private const string Address = "127.0.0.1:9090";

    /// <summary>The folder that <c>scripts/prometheus</c> prints.</summary>
    private static readonly string? Programs = Environment.GetEnvironmentVariable("PROMETHEUS_FOLDER");

    private readonly string _folder = Directory.CreateTempSubdirectory("raftmq-prometheus-").FullName;
    private readonly HttpClient _http;
    private readonly Process _process;

    public Prometheus(NetworkNamespace hub, IEnumerable<int> nodes)
    {
        string configuration = Path.Combine(_folder, "prometheus.yml");
        File.WriteAllText(configuration, $$"""
            global: {scrape_interval: 15s, evaluation_interval: 1m}
            rule_files: ['{{Path.Combine(AppContext.BaseDirectory, "Chaos", "alerts.yml")}}']
            scrape_configs:
              - job_name: raftmq
                static_configs:
                  - targets: [{{string.Join(", ", nodes.Select(id => $"'{Network.OwnAddress(id)}:{Network.MetricsPort}'"))}}]
            """);
        _http = new HttpClient(hub.CreateHandler()) { Timeout = Eventually.Patience };
        _process = hub.Run(() => Process.Start(
            Path.Combine(Programs!, "prometheus"),
            [$"--config.file={configuration}", $"--storage.tsdb.path={_folder}/data", $"--web.listen-address={Address}",
                "--log.level=error"]));
    }

    public static bool IsAvailable => !string.IsNullOrEmpty(Programs);

    public Task UntilScrapedAsync() => Eventually.TrueAsync(
        async () =>
        {
            try
            {
                return (await QueryAsync("raftmq_node_ready == 1")).Count > 0;
            }
            catch (HttpRequestException)
            {
                return false;
            }
        },
        () => "Prometheus gets no metrics");

    /// <summary>The names of the critical alerts that fire now, with their problem codes.</summary>
    public async Task<string[]> CriticalAlertsAsync() =>
    [
        .. (await QueryAsync("""ALERTS{alertstate="firing",severity="critical"}"""))
            .Select(alert => $"{alert!["metric"]!["alertname"]} {alert["metric"]!["code"]}".TrimEnd()),
    ];

    public void Dispose()
    {
        _process.Kill();
        _process.WaitForExit();
        _process.Dispose();
        _http.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    private async Task<JsonArray> QueryAsync(string query) =>
        (await _http.GetFromJsonAsync<JsonObject>($"http://{Address}/api/v1/query?query={Uri.EscapeDataString(query)}"))
        !["data"]!["result"]!.AsArray();
}
