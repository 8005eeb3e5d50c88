using System.Globalization;
using RaftMQ.Bench.Clusters;
using RaftMQ.Bench.Load;
using RaftMQ.Bench.Reports;

namespace RaftMQ.Bench.Commands;

/// <summary>Generates and reports the publish load that several commands use.</summary>
internal static class NodeLoad
{
    /// <summary>The topic for all messages.</summary>
    public const string Topic = "bench";

    /// <summary>Runs the traffic to its end, and shows a progress line meanwhile.</summary>
    public static TrafficResult Run(Traffic traffic, string doing, long messages)
    {
        using var progress = new Progress(doing, messages, () => traffic.Published);
        return traffic.Run();
    }

    /// <summary>Publishes messages that stay in the queue.</summary>
    public static TrafficResult Fill(NodeSet nodes, long messages, int messageBytes, int connections)
    {
        var traffic = new Traffic(new TrafficPlan(nodes.Cluster.Leader().Port, Topic, messages, messageBytes, connections));
        return Run(traffic, "publishing", messages);
    }

    /// <summary>Reports the rate, the latencies and the failed requests.</summary>
    public static void Add(Report report, string name, string key, TrafficResult result, int connections)
    {
        report.Add($"{name}, {connections} conn.", $"{key}PerSecond", result.PublishedPerSecond, "messages/s", "#,0");
        report.Add("  latency of a publish", $"{key}Latency", result.Latency);
        report.Record($"{key}Seconds", result.Seconds);
        report.Record($"{key}Messages", result.Published);
        if (result.Unknown + result.Refused > 0)
        {
            string others = string.Create(
                CultureInfo.InvariantCulture,
                $"{result.Refused:#,0} refusals, repeated; {result.Unknown:#,0} outcomes unknown");
            report.Row("  not at once", others);
        }

        report.Record($"{key}Refused", result.Refused);
        report.Record($"{key}Unknown", result.Unknown);
    }
}
