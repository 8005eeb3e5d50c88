using System.CommandLine;
using RaftMQ.Bench.Clusters;
using RaftMQ.Bench.Load;
using RaftMQ.Bench.Measures;
using RaftMQ.Bench.Reports;

namespace RaftMQ.Bench.Commands;

/// <summary><c>streams</c>: measures the processor time that open event streams add to a publish.</summary>
internal static class StreamsCommand
{
    private const int Streams = 10;
    private const int WarmUpRounds = 15;
    private const double AimPercent = 2;

    public static Command Build()
    {
        Option<int> pairs = SharedOptions.Bounded("--pairs", "How many pairs of runs.", 10, 1, 100);
        Option<int> seconds = SharedOptions.Bounded("--seconds", "How long each run is.", 4, 1, 60);
        Option<int> warmUp = SharedOptions.Bounded("--warm-up", "Seconds of load before the pairs.", 60, 1, 600);
        Option<int> queues = SharedOptions.Bounded("--queues", "How many queues the cluster has.", 1, 1, 100_000);
        Option<int> connections = SharedOptions.Bounded("--connections", "Requests under way at a time.", 64, 1, 256);
        Option<string> server = SharedOptions.Server();
        Option<string> data = SharedOptions.Data();
        Option<string?> json = SharedOptions.Json();
        var command = new Command("streams", "Publish with and without ten open event streams, to two clusters at once.")
        {
            pairs, seconds, warmUp, queues, connections, server, data, json,
        };
        command.SetAction(arguments =>
        {
            using BenchmarkFolder folder = Interruption.Undo(() => new BenchmarkFolder(arguments.GetRequiredValue(data)));
            var report = new Report($"streams --pairs {arguments.GetValue(pairs)} --queues {arguments.GetValue(queues)}");
            string program = arguments.GetRequiredValue(server);
            using NodeSet first = Start(program, Path.Combine(folder.Path, "first"), arguments.GetValue(queues));
            using NodeSet second = Start(program, Path.Combine(folder.Path, "second"), arguments.GetValue(queues));

            // Keep streams open on both clusters during the whole warm-up. The JIT optimises a method only after 30 calls, and a
            // node collects the data for its streams only once a second.
            var round = TimeSpan.FromSeconds((double)arguments.GetValue(warmUp) / WarmUpRounds);
            for (int i = 0; i < WarmUpRounds; i++)
            {
                using var listeners = new EventListeners(first.Cluster.Ports, Streams, NodeLoad.Topic);
                MeasureWithStreams(new PairedCpu(NodeLoad.Topic, arguments.GetValue(connections), round), first, second);
            }

            // Alternate which cluster has the streams, so that a difference in speed between the clusters cancels out.
            var duration = TimeSpan.FromSeconds(arguments.GetValue(seconds));
            var cpu = new PairedCpu(NodeLoad.Topic, arguments.GetValue(connections), duration);
            PairedCpu.Compare(
                report, arguments.GetValue(pairs),
                pair => pair % 2 == 0 ? MeasureWithStreams(cpu, first, second) : MeasureWithStreams(cpu, second, first),
                AimPercent);
            report.Save(arguments.GetValue(json));
            return report.HasMissed ? 1 : 0;
        });
        return command;
    }

    private static NodeSet Start(string server, string folder, int queues)
    {
        var nodes = NodeSet.Start(server, 3, folder);
        PairedCpu.CreateQueue(nodes, NodeLoad.Topic);
        using var client = new QueueClient(nodes.Cluster.Leader().Port);
        for (int number = 1; number < queues; number++)
        {
            client.Send(HttpConnection.Request("PUT", $"/v1/queues/idle-{number}", "{}"));
        }

        return nodes;
    }

    /// <summary>
    /// Measures the processor time per message without and with streams. Streams are opened on every node of
    /// <paramref name="with"/>, which is the most expensive case.
    /// </summary>
    private static (double, double) MeasureWithStreams(PairedCpu cpu, NodeSet without, NodeSet with)
    {
        using var listeners = new EventListeners(with.Cluster.Ports, Streams, NodeLoad.Topic);
        (double, double) microseconds = cpu.Measure(without, with);
        return listeners.AreOpen ? microseconds : throw new BenchFailedException("an event stream has ended during a run");
    }
}
