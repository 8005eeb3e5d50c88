using System.CommandLine;
using System.Diagnostics;
using System.Net;
using RaftMQ.Bench.Clusters;
using RaftMQ.Bench.Load;
using RaftMQ.Bench.Measures;
using RaftMQ.Bench.Reports;

namespace RaftMQ.Bench.Commands;

/// <summary>
/// <c>amqp</c>: the stock client of RabbitMQ with a cluster of this machine, and with a RabbitMQ of
/// the same machine if one is running.
/// </summary>
internal static class AmqpCommand
{
    private const int InFlight = 1_024;
    private const int Prefetch = 512;
    private const int TlsConnections = 64;

    /// <summary>The rows that count messages, by the name for <c>--only</c>.</summary>
    private static readonly Dictionary<string, Row> Counted = new()
    {
        ["publish"] = Publish(100),
        ["publish-1k"] = Publish(1_024),
        ["consume"] = new(PrepareConsumingAsync, (client, duration) => client.ConsumeAsync(Prefetch, duration)),
    };

    private static readonly string[] Rows = [.. Counted.Keys, "latency", "failover"];

    public static Command Build()
    {
        Option<int> seconds = SharedOptions.Bounded(
            "--seconds", "How long each row is measured, after a warm-up of the same length.", 4, 1, 600);
        Option<int> kills = SharedOptions.Bounded("--kills", "How often the leader is killed.", 3, 1, 1_000);
        Option<string> server = SharedOptions.Server();
        Option<string> data = SharedOptions.Data();
        Option<string?> json = SharedOptions.Json();
        var only = new Option<string[]>("--only")
        {
            Description = "Measure only these rows.",
            AllowMultipleArgumentsPerToken = true,
            DefaultValueFactory = _ => Rows,
        };
        only.AcceptOnlyFromAmong(Rows);
        var rabbit = new Option<string?>("--rabbitmq")
        {
            Description = "HOST:PORT of a RabbitMQ on this machine to compare with.",
        };
        rabbit.Validators.Add(result =>
        {
            bool isAddress = IPEndPoint.TryParse(result.GetValueOrDefault<string>() ?? "", out IPEndPoint? end);
            if (!isAddress || !IPAddress.IsLoopback(end!.Address))
            {
                result.AddError("--rabbitmq must be an address of this machine; write it as 127.0.0.1:5672");
            }
        });

        var tls = new Option<bool>("--tls") { Description = "Only compare clear text with TLS, on two new clusters." };

        var command = new Command("amqp", "Publish and consume with the stock client of RabbitMQ.")
        {
            seconds, only, rabbit, kills, server, data, json, tls,
        };
        command.SetAction(async (arguments, _) =>
        {
            var report = new Report($"amqp --seconds {arguments.GetValue(seconds)}");
            using RunFolder folder = Interruption.Undo(() => new RunFolder(arguments.GetRequiredValue(data)));
            var duration = TimeSpan.FromSeconds(arguments.GetValue(seconds));
            if (arguments.GetValue(tls))
            {
                await new TlsComparison(arguments.GetRequiredValue(server), 3, folder.Path)
                    .RunAsync(report, warmUp: TimeSpan.FromSeconds(20), duration, PublishWithManyAsync);
                report.Save(arguments.GetValue(json));
                return;
            }

            using Cluster cluster = Cluster.Start(arguments.GetRequiredValue(server), 3, folder.Path);
            int? other = arguments.GetValue(rabbit) is { } address ? IPEndPoint.Parse(address).Port : null;
            string[] rows = arguments.GetRequiredValue(only);
            foreach (string row in Counted.Keys.Intersect(rows))
            {
                await CompareAsync(report, cluster, other, row, duration);
            }

            if (rows.Contains("latency"))
            {
                await CompareLatenciesAsync(report, cluster, other, duration);
            }

            if (rows.Contains("failover"))
            {
                await MeasureFailoverAsync(report, cluster, arguments.GetValue(kills));
            }

            report.Save(arguments.GetValue(json));
        });
        return command;
    }

    private static Row Publish(int bytes) => new(
        (client, duration) => client.PublishAsync(bytes, InFlight, duration),
        (client, duration) => client.PublishAsync(bytes, InFlight, duration));

    /// <summary>
    /// Warms up by consuming, and fills the queue again. Otherwise compiling takes a fifth of the
    /// measured processor time.
    /// </summary>
    private static async Task PrepareConsumingAsync(AmqpClient client, TimeSpan duration)
    {
        await client.PublishAsync(100, InFlight, duration);
        await client.ConsumeAsync(Prefetch, duration + AmqpClient.Patience);
        await client.PublishAsync(100, InFlight, duration);
    }

    private static async Task CompareAsync(Report report, Cluster cluster, int? other, string row, TimeSpan duration)
    {
        double rate = await WithClientAsync(LeaderPort(cluster), async client =>
        {
            await Counted[row].Prepare(client, duration);
            (TimeSpan nodes, TimeSpan own, double entries) = Usage(cluster);
            (long messages, TimeSpan elapsed) = await Counted[row].Measure(client, duration);
            (TimeSpan nodesAfter, TimeSpan ownAfter, double entriesAfter) = Usage(cluster);
            report.Add(row, row, messages / elapsed.TotalSeconds, "messages/s", "#,0");
            double nodesTime = (nodesAfter - nodes).TotalMicroseconds / messages;
            report.Add("  processor time of the nodes", $"{row}Nodes", nodesTime, "µs a message");
            report.Add("  and of the client", $"{row}Client", (ownAfter - own).TotalMicroseconds / messages, "µs a message");
            report.Add("  messages in a log entry", $"{row}PerEntry", messages / (entriesAfter - entries), "", "0.0");
            return messages / elapsed.TotalSeconds;
        });
        if (other is { } port)
        {
            double others = await WithClientAsync(port, async client =>
            {
                await Counted[row].Prepare(client, duration);
                (long messages, TimeSpan elapsed) = await Counted[row].Measure(client, duration);
                return messages / elapsed.TotalSeconds;
            });
            report.Add("  RabbitMQ", $"{row}RabbitMq", others, "messages/s", "#,0");
            report.Add("  ratio", $"{row}Ratio", rate / others, "times", "0.00");
        }
    }

    /// <returns>The messages per second of many connections that share the window.</returns>
    private static async Task<double> PublishWithManyAsync(Cluster cluster, string? password, TimeSpan duration)
    {
        int port = LeaderPort(cluster);
        var clients = new List<AmqpClient>();
        try
        {
            while (clients.Count < TlsConnections)
            {
                clients.Add(await AmqpClient.ConnectAsync(
                    port, "bench", password is null ? null : (TlsComparison.User, password)));
            }

            (long Messages, TimeSpan Elapsed)[] loads =
                await Task.WhenAll(clients.Select(client => client.PublishAsync(100, InFlight / TlsConnections, duration)));
            return loads.Sum(load => load.Messages / load.Elapsed.TotalSeconds);
        }
        finally
        {
            await Task.WhenAll(clients.Select(client => client.DisposeAsync().AsTask()));
        }
    }

    private static async Task CompareLatenciesAsync(Report report, Cluster cluster, int? other, TimeSpan duration)
    {
        LatencyHistogram latency = await WithClientAsync(LeaderPort(cluster), client => MeasureLatencyAsync(client, duration));
        report.Add("latency, 1 in flight", "latency", latency);
        if (other is { } port)
        {
            LatencyHistogram others = await WithClientAsync(port, client => MeasureLatencyAsync(client, duration));
            report.Add("  RabbitMQ", "latencyRabbitMq", others);
            double ratio = latency.Percentile(0.5) / others.Percentile(0.5);
            report.Add("  ratio of the medians", "latencyRatio", ratio, "times", "0.00");
        }
    }

    /// <summary>Kills the leader while a client of another node publishes.</summary>
    private static async Task MeasureFailoverAsync(Report report, Cluster cluster, int kills)
    {
        var gaps = new LatencyHistogram();
        for (int kill = 0; kill < kills; kill++)
        {
            NodeView leader = cluster.Leader();
            int follower = cluster.AmqpPorts[(cluster.Ports.ToList().IndexOf(leader.Port) + 1) % cluster.Ports.Count];
            (long Begin, long End) longest = default;
            await WithClientAsync(follower, async client =>
            {
                long last = Stopwatch.GetTimestamp();
                Task publishing = client.PublishAsync(100, 1, TimeSpan.FromSeconds(2), _ =>
                {
                    long now = Stopwatch.GetTimestamp();
                    longest = now - last > longest.End - longest.Begin ? (last, now) : longest;
                    last = now;
                });
                await Task.Delay(TimeSpan.FromSeconds(1));
                longest = default;
                _ = Native.Kill(leader.Pid, Native.SigKill);
                await publishing;
                return true;
            });
            gaps.Record(longest.Begin, longest.End);
            cluster.WaitUntil(
                views => views.Count == cluster.Ports.Count && views.All(view => view.AppliedIndex >= leader.CommitIndex),
                TimeSpan.FromSeconds(60),
                "the killed node is back");
        }

        report.Add("longest gap after a kill", "failover", gaps);
    }

    private static async Task<LatencyHistogram> MeasureLatencyAsync(AmqpClient client, TimeSpan duration)
    {
        await client.PublishAsync(100, 1, duration);
        var latency = new LatencyHistogram();
        await client.PublishAsync(100, 1, duration, begin => latency.Record(begin, Stopwatch.GetTimestamp()));
        return latency;
    }

    private static async Task<T> WithClientAsync<T>(int port, Func<AmqpClient, Task<T>> measure)
    {
        await using AmqpClient client = await AmqpClient.ConnectAsync(port, "bench");
        await client.PurgeAsync();
        T result = await measure(client);
        await client.PurgeAsync();
        return result;
    }

    private static int LeaderPort(Cluster cluster) =>
        cluster.AmqpPorts[cluster.Ports.ToList().IndexOf(cluster.Leader().Port)];

    /// <summary>The processor time of all nodes and of this process, and the length of the
    /// log.</summary>
    private static (TimeSpan Nodes, TimeSpan Own, double Entries) Usage(Cluster cluster) => (
        cluster.Views().Aggregate(TimeSpan.Zero, (sum, node) => sum + Process.GetProcessById(node.Pid).TotalProcessorTime),
        Environment.CpuUsage.TotalTime,
        cluster.Leader().CommitIndex);

    /// <summary>A row that counts messages.</summary>
    /// <param name="Prepare">Is done first and not measured: a warm-up, or it fills the
    /// queue.</param>
    /// <param name="Measure">Returns how many messages, and in which time.</param>
    private sealed record Row(
        Func<AmqpClient, TimeSpan, Task> Prepare, Func<AmqpClient, TimeSpan, Task<(long Messages, TimeSpan Elapsed)>> Measure);
}
