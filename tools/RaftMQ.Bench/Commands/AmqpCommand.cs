using System.CommandLine;
using RaftMQ.Bench.Clusters;
using RaftMQ.Bench.Load;
using RaftMQ.Bench.Measures;
using RaftMQ.Bench.Reports;

namespace RaftMQ.Bench.Commands;

/// <summary><c>amqp</c>: measures a local cluster with the stock client of RabbitMQ.</summary>
internal static class AmqpCommand
{
    private const int TlsConnections = 64;

    /// <summary>The throughput measurements. The keys are the names that <c>--only</c> accepts.</summary>
    private static readonly Dictionary<string, AmqpThroughput> Counted = new()
    {
        ["publish"] = AmqpThroughput.Publish(100),
        ["publish-1k"] = AmqpThroughput.Publish(1_024),
        ["consume"] = AmqpThroughput.Consume,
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
        var tls = new Option<bool>("--tls") { Description = "Only compare clear text with TLS, on two new clusters." };

        var command = new Command("amqp", "Publish and consume with the stock client of RabbitMQ.")
        {
            seconds, only, kills, server, data, json, tls,
        };
        command.SetAction(async (arguments, _) =>
        {
            var report = new Report($"amqp --seconds {arguments.GetValue(seconds)}");
            using BenchmarkFolder folder = Interruption.Undo(() => new BenchmarkFolder(arguments.GetRequiredValue(data)));
            var duration = TimeSpan.FromSeconds(arguments.GetValue(seconds));
            if (arguments.GetValue(tls))
            {
                await new TlsComparison(arguments.GetRequiredValue(server), 3, folder.Path)
                    .RunAsync(report, warmUp: TimeSpan.FromSeconds(20), duration, PublishWithManyAsync);
                report.Save(arguments.GetValue(json));
                return;
            }

            using var cluster = new RaftMqCluster(arguments.GetRequiredValue(server), folder.Path);
            await MeasureRowsAsync(report, cluster, arguments.GetRequiredValue(only), duration, arguments.GetValue(kills));
            report.Save(arguments.GetValue(json));
        });
        return command;
    }

    private static async Task MeasureRowsAsync(Report report, RaftMqCluster cluster, string[] rows, TimeSpan duration, int kills)
    {
        var measures = new AmqpMeasures(cluster);
        foreach (string row in Counted.Keys.Intersect(rows))
        {
            await MeasureCountedAsync(report, cluster, row, duration);
        }

        if (rows.Contains("latency"))
        {
            report.Add("latency, 1 in flight", "latency", await measures.LatencyAsync(duration));
        }

        if (rows.Contains("failover"))
        {
            report.Add("longest gap after a kill", "failover", await measures.FailoverAsync(kills));
        }
    }

    private static Task<long> MeasureCountedAsync(Report report, RaftMqCluster cluster, string row, TimeSpan duration) =>
        new AmqpMeasures(cluster).AtLeaderAsync(async client =>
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
            return messages;
        });

    /// <summary>Publishes on many connections. The limit of unconfirmed messages is divided among the connections.</summary>
    /// <returns>The total number of messages per second.</returns>
    private static async Task<double> PublishWithManyAsync(Cluster cluster, string? password, TimeSpan duration)
    {
        int port = LeaderPort(cluster);
        var clients = new List<AmqpClient>();
        try
        {
            while (clients.Count < TlsConnections)
            {
                clients.Add(await AmqpClient.ConnectAsync(
                    port, IBrokerCluster.Queue, password is null ? null : (TlsComparison.User, password)));
            }

            const int InFlight = AmqpThroughput.InFlight / TlsConnections;
            (long Messages, TimeSpan Elapsed)[] loads =
                await Task.WhenAll(clients.Select(client => client.PublishAsync(100, InFlight, duration)));
            return loads.Sum(load => load.Messages / load.Elapsed.TotalSeconds);
        }
        finally
        {
            await Task.WhenAll(clients.Select(client => client.DisposeAsync().AsTask()));
        }
    }

    private static int LeaderPort(Cluster cluster) =>
        cluster.AmqpPorts[cluster.Ports.ToList().IndexOf(cluster.Leader().Port)];

    /// <summary>Returns the processor time of all nodes, the processor time of this process, and the commit index.</summary>
    private static (TimeSpan Nodes, TimeSpan Own, double Entries) Usage(RaftMqCluster cluster) =>
        (ProcessorTime.Of(cluster.ProcessIds), Environment.CpuUsage.TotalTime, cluster.CommitIndex);
}
