using System.CommandLine;
using System.Diagnostics;
using RaftMQ.Bench.Clusters;
using RaftMQ.Bench.Load;
using RaftMQ.Bench.Measures;
using RaftMQ.Bench.Reports;

namespace RaftMQ.Bench.Commands;

/// <summary><c>metrics</c>: measures the processor time that metrics add to a publish, and the duration of a scrape.</summary>
internal static class MetricsCommand
{
    private const string Switch = "RAFTMQ_METRICS_ENABLED";
    private const double AimPercent = 3;
    private const double AimMs = 100;
    private const int Queues = 10_000;
    private const int Creators = 32;
    private const int Scrapes = 21;
    private const int WarmUpScrapes = 100;

    private static readonly HttpClient _http = new();

    public static Command Build()
    {
        Option<int> pairs = SharedOptions.Bounded("--pairs", "How many pairs of runs; 0 for only the scrapes.", 10, 0, 100);
        Option<int> seconds = SharedOptions.Bounded("--seconds", "How long each run is.", 4, 1, 60);
        Option<int> warmUp = SharedOptions.Bounded("--warm-up", "Seconds of load before the pairs.", 40, 1, 600);
        Option<int> connections = SharedOptions.Bounded("--connections", "Requests under way at a time.", 64, 1, 256);
        Option<string> server = SharedOptions.Server();
        Option<string> data = SharedOptions.Data();
        Option<string?> json = SharedOptions.Json();
        var command = new Command("metrics", "Publish with and without metrics, then scrape a node with 10,000 queues.")
        {
            pairs, seconds, warmUp, connections, server, data, json,
        };
        command.SetAction(arguments =>
        {
            using BenchmarkFolder folder = Interruption.Undo(() => new BenchmarkFolder(arguments.GetRequiredValue(data)));
            var report = new Report(
                $"metrics --pairs {arguments.GetValue(pairs)} --connections {arguments.GetValue(connections)}");
            using NodeSet on = Start(arguments.GetRequiredValue(server), folder, hasMetrics: true);
            if (arguments.GetValue(pairs) > 0)
            {
                using NodeSet off = Start(arguments.GetRequiredValue(server), folder, hasMetrics: false);

                // Warm up. The JIT needs many seconds under load, and optimises the code for a scrape only after 30 calls.
                int clients = arguments.GetValue(connections);
                MeasureScraped(off, on, clients, TimeSpan.FromSeconds(arguments.GetValue(warmUp)), WarmUpScrapes);

                // Each node is scraped once per measurement. That is more often than is usual in production.
                var duration = TimeSpan.FromSeconds(arguments.GetValue(seconds));
                PairedCpu.Compare(
                    report, arguments.GetValue(pairs), _ => MeasureScraped(off, on, clients, duration, scrapes: 1), AimPercent);
            }

            MeasureScrapes(report, on);
            report.Save(arguments.GetValue(json));
            return report.HasMissed ? 1 : 0;
        });
        return command;
    }

    private static NodeSet Start(string server, BenchmarkFolder folder, bool hasMetrics)
    {
        // The node processes inherit this environment variable.
        Environment.SetEnvironmentVariable(Switch, hasMetrics ? "true" : "false");
        var nodes = NodeSet.Start(server, 3, Path.Combine(folder.Path, hasMetrics ? "on" : "off"));
        PairedCpu.CreateQueue(nodes, NodeLoad.Topic);
        return nodes;
    }

    /// <summary>
    /// Measures the processor time per message without and with metrics. During the first half of the measurement, scrapes each
    /// node of the cluster that has metrics.
    /// </summary>
    private static (double, double) MeasureScraped(NodeSet off, NodeSet on, int connections, TimeSpan duration, int scrapes)
    {
        var scraper = Task.Run(async () =>
        {
            for (int i = 0; i < scrapes; i++)
            {
                await Task.Delay(duration / 2 / scrapes);
                _ = on.Cluster.Ports.Sum(port => Scrape(port, ""));
            }
        });
        (double, double) microseconds = new PairedCpu(NodeLoad.Topic, connections, duration).Measure(off, on);
        scraper.GetAwaiter().GetResult();
        return microseconds;
    }

    private static void MeasureScrapes(Report report, NodeSet nodes)
    {
        int port = nodes.Cluster.Leader().Port;
        Parallel.For(0, Creators, creator =>
        {
            using var client = new QueueClient(port);
            for (int number = creator; number < Queues; number += Creators)
            {
                client.Send(HttpConnection.Request("PUT", $"/v1/queues/orders-of-shop-{number}", "{}"));
            }
        });
        (string Key, string Query)[] kinds = [("totals", ""), ("some", "?queue=orders-of-shop-99*"), ("all", "?queue=*")];
        foreach ((string key, string query) in kinds)
        {
            long bytes = 0;
            double[] times = [.. Enumerable.Range(0, Scrapes).Select(_ =>
            {
                long began = Stopwatch.GetTimestamp();
                bytes = Scrape(port, query);
                return Stopwatch.GetElapsedTime(began).TotalMilliseconds;
            })];
            (double first, double median) = (times[0], times.Order().ElementAt(Scrapes / 2));
            report.Row($"/metrics{query}", $"{bytes:#,0} bytes; first {first:0.0} ms, longest {times.Max():0.0} ms");
            report.Record($"{key}MedianMs", median);
            report.Aim(key, $"median under {AimMs} ms", median < AimMs, $"{median:0.0} ms");
        }
    }

    /// <returns>The size of the response in bytes.</returns>
    private static long Scrape(int port, string query)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, $"http://127.0.0.1:{port}/metrics{query}");
        using HttpResponseMessage response = _http.Send(request, HttpCompletionOption.ResponseHeadersRead);
        using Stream body = response.IsSuccessStatusCode ? response.Content.ReadAsStream()
            : throw new BenchFailedException($"GET /metrics{query} returned {(int)response.StatusCode}");
        (byte[] buffer, long bytes) = (new byte[64 * 1024], 0);
        while (body.Read(buffer) is > 0 and var read)
        {
            bytes += read;
        }

        return bytes;
    }
}
