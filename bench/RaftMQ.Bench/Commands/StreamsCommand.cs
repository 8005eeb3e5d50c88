using System.CommandLine;
using RaftMQ.Bench.Clusters;
using RaftMQ.Bench.Load;
using RaftMQ.Bench.Measures;
using RaftMQ.Bench.Reports;

namespace RaftMQ.Bench.Commands;

/// <summary><c>streams</c>: the processor time that open event streams add to a publish.</summary>
internal static class StreamsCommand
{
    private const int Streams = 10;
    private const double AimPercent = 2;

    public static Command Build()
    {
        Option<int> pairs = SharedOptions.Bounded("--pairs", "How many pairs of runs.", 10, 1, 100);
        Option<int> seconds = SharedOptions.Bounded("--seconds", "How long each run is.", 4, 1, 60);
        Option<int> queues = SharedOptions.Bounded("--queues", "How many queues the cluster has.", 1, 1, 100_000);
        Option<int> connections = SharedOptions.Bounded("--connections", "Requests under way at a time.", 64, 1, 256);
        Option<string> server = SharedOptions.Server();
        Option<string> data = SharedOptions.Data();
        Option<string?> json = SharedOptions.Json();
        var command = new Command("streams", "Publish with and without ten open event streams, in pairs of short runs.")
        {
            pairs, seconds, queues, connections, server, data, json,
        };
        command.SetAction(arguments =>
        {
            using RunFolder folder = Interruption.Undo(() => new RunFolder(arguments.GetRequiredValue(data)));
            var report = new Report($"streams --pairs {arguments.GetValue(pairs)} --queues {arguments.GetValue(queues)}");
            using NodeSet nodes = NodeSet.Start(arguments.GetRequiredValue(server), 3, folder.Path);
            nodes.Cluster.CreateTopic(NodeLoad.Topic);
            CreateIdleQueues(nodes, arguments.GetValue(queues) - 1);
            var cpu = new PairedCpu(
                arguments.GetValue(pairs), arguments.GetValue(connections), TimeSpan.FromSeconds(arguments.GetValue(seconds)));
            cpu.Compare(report, () => cpu.Measure(nodes, NodeLoad.Topic), () => MeasureWithStreams(cpu, nodes), AimPercent);
            report.Save(arguments.GetValue(json));
            return report.HasMissed ? 1 : 0;
        });
        return command;
    }

    private static void CreateIdleQueues(NodeSet nodes, int count)
    {
        using var client = new QueueClient(nodes.Cluster.Leader().Port);
        for (int number = 0; number < count; number++)
        {
            client.Send(HttpConnection.Request("PUT", $"/v1/queues/idle-{number}", "{}"));
        }
    }

    /// <summary>Every node has streams, so each one takes samples. That costs most.</summary>
    private static double MeasureWithStreams(PairedCpu cpu, NodeSet nodes)
    {
        using var listeners = new EventListeners(nodes.Cluster.Ports, Streams, NodeLoad.Topic);
        double microseconds = cpu.Measure(nodes, NodeLoad.Topic);
        return listeners.AreOpen ? microseconds : throw new BenchFailedException("an event stream has ended during a run");
    }
}
