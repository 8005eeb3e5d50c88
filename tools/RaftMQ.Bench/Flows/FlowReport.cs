using System.Text.Json;
using RaftMQ.Bench.Clusters;

namespace RaftMQ.Bench.Flows;

/// <summary>Prints the result of a flow for people.</summary>
internal static class FlowReport
{
    /// <summary>Threads with less than this share of their process are not listed.</summary>
    private const double SmallestShare = 0.01;
    private const double LargestUnexplainedShare = 0.1;

    public static string NameOf<T>(T value)
        where T : Enum => JsonNamingPolicy.KebabCaseLower.ConvertName($"{value}");

    /// <summary>Three significant digits, but all digits before the point.</summary>
    public static string Figure(double value) => value switch
    {
        _ when value >= 99.95 || double.IsInteger(value) => $"{value:N0}",
        >= 9.995 => $"{value:F1}",
        _ => $"{value:F2}",
    };

    public static void Print(FlowResult result)
    {
        Console.WriteLine(result.Elections > 0 ? $"{result.Broker}; elections: {result.Elections}" : result.Broker);
        foreach ((Phase name, PhaseResult phase) in result.Phases)
        {
            Console.WriteLine($"\n{NameOf(name)}: {Figure(phase.Seconds)} s");
            if (phase.Traffic is { } traffic)
            {
                Print(traffic, phase.Nodes);
            }

            foreach (NodeUsage node in phase.Nodes)
            {
                Print(node, phase.Seconds, phase.Traffic is { Messages: > 0 } ? phase.Traffic : null);
            }
        }
    }

    private static void Print(TrafficResult traffic, NodeUsage[] nodes)
    {
        if (traffic.Confirmed + traffic.Refused > 0)
        {
            Line("  published", $"{Figure(traffic.PublishedPerSecond)}/s, {traffic.Confirmed:N0} confirmed, "
                + $"{traffic.Refused:N0} refused{Text(traffic.Confirm)}, longest gap {Figure(traffic.LongestConfirmGapMs)} ms");
        }

        if (traffic.Delivered > 0)
        {
            Line("  delivered", $"{Figure(traffic.DeliveredPerSecond)}/s, {traffic.Delivered:N0} messages, "
                + $"{traffic.Duplicates:N0} duplicates{Text(traffic.Delivery)}");
        }

        Line("  client", $"{Figure(traffic.ClientProcessorSeconds * 1e6 / Math.Max(1, traffic.Messages))} µs per message");
        if (nodes.Length > 0 && traffic.Messages > 0)
        {
            string PerMessage(Func<NodeUsage, double> cost) => Figure(nodes.Sum(cost) / traffic.Messages);
            Line("  all nodes", $"{PerMessage(node => node.ProcessorSeconds * 1e6)} µs per message, "
                + $"{PerMessage(node => (double)node.ReadBytes / traffic.Size)} bytes read per byte");
        }
    }

    private static void Print(NodeUsage node, double seconds, TrafficResult? traffic)
    {
        string Time(double used) => traffic is null ? $"{Figure(used * 1e3)} ms" : $"{Figure(used * 1e6 / traffic.Messages)} µs";
        string Bytes(long bytes) => $"{Megabytes(bytes)} MB" + (traffic is null ? "" : $", {bytes / traffic.Messages:N0} B per "
            + $"message, {Figure((double)bytes / traffic.Messages / traffic.Size)} per byte");

        Line(
            $"  node {node.Node}{(node.IsLeader ? ", leader" : "")}",
            $"{Time(node.ProcessorSeconds)}{(traffic is null ? "" : " per message")}, {node.ProcessorSeconds / seconds:F3} cores,"
                + $" {Megabytes(node.ResidentBytes)} MB resident");
        double share = node.ThreadSeconds.Values.Sum() / node.ProcessorSeconds;
        IEnumerable<string> threads = node.ThreadSeconds
            .Where(thread => thread.Value > SmallestShare * node.ProcessorSeconds)
            .Select(thread => $"{thread.Key} {Time(thread.Value)}");
        Line("    threads", string.Join(", ", threads));
        if (traffic is not null)
        {
            string doubt = Math.Abs(share - 1) > LargestUnexplainedShare ? " (do not trust them; measure for longer)" : "";
            Line("    limit", $"{Figure(traffic.Messages / node.BusiestThreadSeconds)}/s for one thread of {node.BusiestThread}; "
                + $"the threads add up to {share * 100:F0} %{doubt}");
        }

        Line("    read", $"{Bytes(node.ReadBytes)}; device {Megabytes(node.DeviceReadBytes)} MB");
        Line("    written", $"{Bytes(node.WrittenBytes)}; device {Megabytes(node.DeviceWrittenBytes)} MB");
        Line("    sent", $"{Bytes(node.SentBytes)}; received {Megabytes(node.ReceivedBytes)} MB");
        Line("    folder, MB", $"first {Megabytes(node.FirstFolderBytes)}; largest over time "
            + $"{string.Join(' ', node.LargestFolderBytes.Select(Megabytes))}; last {Megabytes(node.LastFolderBytes)}");
    }

    private static string Megabytes(long bytes) => Figure(bytes / 1e6);

    private static string Text(Latency? latency) =>
        latency is null ? "" : $"; p50 {Figure(latency.P50Ms)} ms, p99 {Figure(latency.P99Ms)} ms";

    private static void Line(string name, string text) => Console.WriteLine($"{name,-17}{text}");
}
