using System.CommandLine;
using RaftMQ.Bench.Clusters;
using RaftMQ.Bench.Reports;

namespace RaftMQ.Bench.Commands;

/// <summary><c>queues</c>: publishes, receives and accepts messages of <c>/v1/queues</c>.</summary>
internal static class QueuesCommand
{
    public static Command Build()
    {
        Option<int> connections = SharedOptions.Bounded("--connections", "Requests under way at a time.", 32, 1, 256);
        Option<int> seconds = SharedOptions.Bounded("--seconds", "How long each row is measured.", 5, 1, 600);
        Option<int> messages = SharedOptions.Bounded(
            "--messages",
            "How many messages wait, are held, become due, or are removed at once.",
            1_000_000,
            1_000,
            100_000_000);
        Option<string> server = SharedOptions.Server();
        Option<string> data = SharedOptions.Data();
        Option<string?> json = SharedOptions.Json();
        var command = new Command("queues", "Publish, receive and accept messages, also beside a million others.")
        {
            connections, seconds, messages, server, data, json,
        };
        command.SetAction(arguments =>
        {
            using BenchmarkFolder folder = Interruption.Undo(() => new BenchmarkFolder(arguments.GetRequiredValue(data)));
            var report = new Report(
                $"queues --connections {arguments.GetValue(connections)} --messages {arguments.GetValue(messages)}");
            using NodeSet nodes = NodeSet.Start(arguments.GetRequiredValue(server), 3, folder.Path);
            var run = new QueuesBenchmark(
                report,
                nodes.Cluster.Leader().Port,
                arguments.GetValue(connections),
                TimeSpan.FromSeconds(arguments.GetValue(seconds)),
                arguments.GetValue(messages));
            run.MeasureRequests();
            run.MeasureManyQueues();
            run.MeasureBacklog();
            run.MeasureLargeChanges();
            run.MeasureKeys();
            report.Save(arguments.GetValue(json));
            return report.HasMissed ? 1 : 0;
        });
        return command;
    }
}
