using RaftMQ.Bench.Clusters;
using RaftMQ.Bench.Flows;

namespace RaftMQ.Bench.Comparison;

/// <summary>The medians of a comparison, as Markdown.</summary>
internal sealed class Tables(ComparedFlow[] flows, long seconds)
{
    private static readonly string[] Threads = ["raftmq-replica", "raftmq-log", "raftmq-disk", "thread pool", "background GC"];

    public string Ours => flows[0].RaftMq[0].Broker;

    public string Theirs => flows[0].RabbitMq[0].Broker;

    public Row[] Rows { get; } =
    [
        .. flows.OrderBy(flow => flow.Settings.Backlog > 0).SelectMany(flow => flow.Metrics.Select(metric =>
            new Row(flow.Name + metric.Name, metric, Median(flow.RaftMq, metric.Of), Median(flow.RabbitMq, metric.Of)))),
    ];

    public string Conditions
    {
        get
        {
            string? model = File.ReadLines("/proc/cpuinfo")
                .FirstOrDefault(line => line.StartsWith("model name", StringComparison.Ordinal))?.Split(':')[1].Trim();
            int rounds = flows[0].RaftMq.Count;
            return $"Measured on {DateTime.UtcNow:yyyy-MM-dd}, on {Environment.ProcessorCount} cores ({model ?? "unknown model"})"
                + $" with {GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 1e9:F0} GB of memory. Each load runs for {seconds} s."
                + (rounds == 1 ? " The figures are from one round." : $" The figures are the medians of {rounds} rounds.");
        }
    }

    public string Comparison => Table(
        ["load", Ours, Theirs, "RaftMQ is"],
        Rows.Select(row => (string[])[row.Name, row.Metric.Text(row.Ours), row.Metric.Text(row.Theirs), row.Verdict]));

    /// <summary>What the leader of RaftMQ spends on each message.</summary>
    public string Costs => Table(
        ["load", "process", .. Threads, "read per byte", "written per byte"],
        flows.Where(flow => flow.Settings.Fault == Fault.None).Select(CostsOf));

    private static string[] CostsOf(ComparedFlow flow)
    {
        string PerMessage(Func<NodeUsage, double> cost) => FlowReport.Figure(Median(flow.RaftMq, result =>
            cost(result[Phase.Load].Nodes.MaxBy(node => node.IsLeader)!) / result[Phase.Load].Traffic!.Messages));

        return
        [
            flow.Name,
            $"{PerMessage(node => node.ProcessorSeconds * 1e6)} µs",
            .. Threads.Select(thread => $"{PerMessage(node => node.ThreadSeconds.GetValueOrDefault(thread) * 1e6)} µs"),
            PerMessage(node => (double)node.ReadBytes / flow.Settings.Load.Size),
            PerMessage(node => (double)node.WrittenBytes / flow.Settings.Load.Size),
        ];
    }

    private static double Median(List<FlowResult> rounds, Func<FlowResult, double> figure)
    {
        double[] sorted = [.. rounds.Select(figure).Order()];
        return (sorted[(sorted.Length - 1) / 2] + sorted[sorted.Length / 2]) / 2;
    }

    private static string Table(string[] head, IEnumerable<string[]> rows)
    {
        static string Line(string[] cells) => $"| {string.Join(" | ", cells)} |";
        return string.Join('\n', [Line(head), $"|{string.Concat(head.Select(_ => "---|"))}", .. rows.Select(Line)]);
    }
}

internal sealed record Row(string Name, Metric Metric, double Ours, double Theirs)
{
    public string Verdict => (Metric.IsMoreBetter ? Ours / Theirs : Theirs / Ours) switch
    {
        >= 1.05 and var ratio => $"{ratio:F1} × better",
        <= 1 / 1.05 and var ratio => $"**{1 / ratio:F1} × worse**",
        _ => "equal",
    };
}
