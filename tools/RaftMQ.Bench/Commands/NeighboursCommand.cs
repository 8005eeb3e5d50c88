using System.CommandLine;
using System.Diagnostics;
using System.Globalization;
using RaftMQ.Bench.Clusters;
using RaftMQ.Bench.Load;
using RaftMQ.Bench.Reports;

namespace RaftMQ.Bench.Commands;

/// <summary><c>neighbours</c>: measures the latency of a publisher while another virtual host overloads the cluster.</summary>
internal static class NeighboursCommand
{
    private const int AimMs = 250;
    private static readonly TimeSpan PublishInterval = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan WarmUp = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan Baseline = TimeSpan.FromSeconds(3);

    public static Command Build()
    {
        Option<int> nodes = SharedOptions.OneOrThreeNodes(3);
        Option<int> seconds = SharedOptions.Bounded("--seconds", "How long each load goes on after its setup.", 20, 1, 600);
        Option<int> heap = SharedOptions.Bounded("--heap", "The heap limit of each node in MiB.", 192, 128, 65_536);
        var only = new Option<string?>("--only") { Description = "Run only this load." };
        only.AcceptOnlyFromAmong([.. NoisyTenant.Loads.Keys]);
        Option<string> server = SharedOptions.Server();
        Option<string> data = SharedOptions.Data();
        Option<string?> json = SharedOptions.Json();
        var command = new Command("neighbours", "Publish in one virtual host while another one overloads the cluster.")
        {
            nodes, seconds, heap, only, server, data, json,
        };
        command.SetAction(async arguments =>
        {
            using BenchmarkFolder folder = Interruption.Undo(() => new BenchmarkFolder(arguments.GetRequiredValue(data)));
            var report = new Report($"neighbours --nodes {arguments.GetValue(nodes)} --heap {arguments.GetValue(heap)}");

            // The nodes inherit the heap limit. This process is not affected, because the runtime reads the limit at start-up.
            string limit = ((long)arguments.GetValue(heap) << 20).ToString("X", CultureInfo.InvariantCulture);
            Environment.SetEnvironmentVariable("DOTNET_GCHeapHardLimit", limit);
            foreach (string load in NoisyTenant.Loads.Keys.Where(name => name == (arguments.GetValue(only) ?? name)))
            {
                using var set = NodeSet.Start(
                    arguments.GetRequiredValue(server), arguments.GetValue(nodes), Path.Combine(folder.Path, load),
                    hasAmqp: true);
                await MeasureAsync(report, set, load, TimeSpan.FromSeconds(arguments.GetValue(seconds)));
            }

            report.Save(arguments.GetValue(json));
            return report.HasMissed ? 1 : 0;
        });
        return command;
    }

    private static async Task MeasureAsync(Report report, NodeSet nodes, string load, TimeSpan duration)
    {
        NodeView leader = nodes.Cluster.Leader();
        foreach (int port in nodes.Cluster.Ports)
        {
            using var client = new QueueClient(port);
            client.Send(HttpConnection.Request("PUT", "/v1/queues/neighbour", "{}"));
            client.Publish("neighbour", 1);
        }

        // Warm up. The JIT of a new process recompiles the hot methods, which occupies a core for several seconds.
        await PublishDuringAsync(nodes, () => Task.Delay(WarmUp));
        LatencyHistogram quiet = await PublishDuringAsync(nodes, () => Task.Delay(Baseline));
        LatencyHistogram latency = await PublishDuringAsync(nodes, async () =>
        {
            var tenant = new NoisyTenant(nodes.Cluster.Ports[0], nodes.Cluster.AmqpPorts[0], duration);
            report.Add(load, load, await NoisyTenant.Loads[load](tenant));
        });
        report.Add("  neighbour before", $"{load}QuietLatency", quiet);
        report.Add("  neighbour", $"{load}Latency", latency);
        TimeSpan p99 = latency.Percentile(0.99);
        report.Aim($"{load}Latency", $"p99 under {AimMs} ms", p99.TotalMilliseconds < AimMs, Report.Ms(p99));
        ulong elections = nodes.Cluster.Leader().Term - leader.Term;
        report.Aim($"{load}Elections", "no election", elections == 0 && !nodes.HasExited, $"{elections}");
    }

    private static async Task<LatencyHistogram> PublishDuringAsync(NodeSet nodes, Func<Task> load)
    {
        using var end = new CancellationTokenSource();
        Task<LatencyHistogram>[] publishers = [.. nodes.Cluster.Ports.Select(port => Task.Factory.StartNew(
            () => Publish(port, end.Token), default, TaskCreationOptions.LongRunning, TaskScheduler.Default))];
        try
        {
            await load();
        }
        finally
        {
            await end.CancelAsync();
        }

        var latency = new LatencyHistogram();
        Array.ForEach(await Task.WhenAll(publishers), latency.Merge);
        return latency;
    }

    /// <summary>
    /// Publishes at a fixed rate until the token is cancelled. Latency is measured from the scheduled time of each publish, and
    /// not from the time of sending. So a stall of the server raises the latency of every publish that had to wait.
    /// </summary>
    private static LatencyHistogram Publish(int port, CancellationToken end)
    {
        using var client = new QueueClient(port);
        var latency = new LatencyHistogram();
        long step = (long)(PublishInterval.TotalSeconds * Stopwatch.Frequency);
        for (long due = Stopwatch.GetTimestamp(); !end.IsCancellationRequested; due += step)
        {
            while (Stopwatch.GetTimestamp() < due)
            {
                Thread.Sleep(1);
            }

            client.Publish("neighbour", 1);
            latency.Record(due, Stopwatch.GetTimestamp());
        }

        return latency;
    }
}
