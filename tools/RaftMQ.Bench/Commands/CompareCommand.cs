using System.CommandLine;
using System.Diagnostics;
using System.Runtime.InteropServices;
using RabbitMQ.Client;
using RaftMQ.Bench.Clusters;
using RaftMQ.Bench.Measures;
using RaftMQ.Bench.Reports;

namespace RaftMQ.Bench.Commands;

/// <summary><c>compare</c>: measures RaftMQ and RabbitMQ under the same load, and prints the results as one table.</summary>
internal static class CompareCommand
{
    public static Command Build()
    {
        var rabbit = new Option<string>("--rabbitmq-server")
        {
            Description = "The script rabbitmq-server of RabbitMQ 4. Erlang must be beside it or on the PATH.",
            Required = true,
        };
        Option<int> seconds = SharedOptions.Bounded(
            "--seconds", "The length of each load and of its warm-up. A rest takes twice as long, a round of latency a fifth.",
            5, 1, 600);
        Option<int> kills = SharedOptions.Bounded("--kills", "How often the leader is killed.", 5, 1, 1_000);
        Option<int> backlog = SharedOptions.Bounded("--backlog", "Messages of 1 KiB in the backlog.", 500_000, 1, 5_000_000);
        Option<string> server = SharedOptions.Server();
        Option<string> data = SharedOptions.Data();
        Option<string?> json = SharedOptions.Json();
        var command = new Command("compare", "Start RaftMQ and RabbitMQ, measure both, and print a Markdown table.")
        {
            rabbit, server, seconds, kills, backlog, data, json,
        };
        command.SetAction(async (arguments, _) =>
        {
            (string raftMq, string rabbitMq) = (arguments.GetRequiredValue(server), arguments.GetRequiredValue(rabbit));
            Cluster.RequireServer(raftMq);
            RabbitMqPrograms.RequireServer(rabbitMq);
            string line = $"compare --seconds {arguments.GetValue(seconds)} --kills {arguments.GetValue(kills)} "
                + $"--backlog {arguments.GetValue(backlog)}";
            var report = new Report(line);
            var table = new ComparisonTable(report);
            using BenchmarkFolder folder = Interruption.Undo(() => new BenchmarkFolder(arguments.GetRequiredValue(data)));
            string machine = DescribeMachine(folder.Path);
            var duration = TimeSpan.FromSeconds(arguments.GetValue(seconds));
            var run = new CompareBenchmark(table, folder.Path, duration, arguments.GetValue(kills), arguments.GetValue(backlog));
            var ours = new ComparedBroker(
                "RaftMQ", "defaults, `limits` raised", home => Task.FromResult<IBrokerCluster>(new RaftMqCluster(raftMq, home)));
            var theirs = new ComparedBroker(
                "RabbitMQ", "defaults, quorum queue, no plugins", home => RabbitMqCluster.StartAsync(rabbitMq, home));
            await run.MeasureAsync(ours);
            await run.MeasureAsync(theirs);
            await run.CompareLatencyAsync(ours, theirs);

            Console.WriteLine();
            table.Print();
            PrintNotes(machine, line, run.Rest);
            report.Save(arguments.GetValue(json));
        });
        return command;
    }

    private static string DescribeMachine(string folder)
    {
        string model = File.ReadLines("/proc/cpuinfo")
            .FirstOrDefault(line => line.StartsWith("model name", StringComparison.Ordinal))?.Split(':', 2)[1].Trim()
            ?? $"{RuntimeInformation.OSArchitecture}";
        return $"{Environment.ProcessorCount} cores ({model}), {GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 1e9:0} GB, "
            + $"{RuntimeInformation.OSDescription}, {RuntimeInformation.FrameworkDescription}. "
            + $"A 4 KiB write and sync takes {DiskSync.Measure(folder).Percentile(0.5).TotalMilliseconds:0.00} ms";
    }

    private static void PrintNotes(string machine, string line, TimeSpan rest)
    {
        string? client = FileVersionInfo.GetVersionInfo(typeof(IConnection).Assembly.Location).ProductVersion?.Split('+')[0];
        Console.WriteLine($"""

            - Machine: {machine}. The three nodes and the client share the machine.
            - Client: RabbitMQ.Client {client}, one connection to the leader, one queue. Each message is persistent and has a
              confirm or an acknowledgement.
            - Latency: both clusters run, and get the load in turn. The figures are the medians of the rounds.
            - Fail-over: the longest time without a confirm after `kill -9` of the leader. The client is at a follower.
            - Start-up: from the start of all three processes to the first confirm, after `kill -9` of all.
            - Memory: the largest resident set (RSS) of the three nodes after {rest.TotalSeconds} s without load.
            - Command: `dotnet run -c Release --project tools/RaftMQ.Bench -- {line} --rabbitmq-server PATH --server PATH`
            """);
    }
}
