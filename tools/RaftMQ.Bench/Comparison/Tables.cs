using RaftMQ.Bench.Clusters;
using RaftMQ.Bench.Flows;

namespace RaftMQ.Bench.Comparison;

/// <summary>The medians of a comparison, as Markdown.</summary>
internal sealed class Tables(ComparedFlow[] flows, List<Disk> disks, long seconds)
{
    private static readonly string[] Threads = ["raftmq-replica", "raftmq-log", "raftmq-disk", "thread pool", "background GC"];

    public Row[] Rows =>
    [
        .. flows.OrderBy(flow => flow.Settings.Fault != Fault.None || flow.Settings.Load.Pattern == Pattern.Storm)
            .SelectMany(flow => flow.Metrics.Select(metric => new Row(
                flow,
                metric,
                Median(flow.RaftMq, metric.Of),
                flow.RabbitMq.Count == 0 ? null : Median(flow.RabbitMq, metric.Of),
                metric.Limit?.Invoke(Disk)))),
    ];

    public string Comparison => string.Join("\n\n", [Conditions, .. BySetUp(Rows).Select(TableOf)]);

    /// <summary>What the leader of RaftMQ spends on each message.</summary>
    public string Costs => Table(
        ["load", "process", .. Threads, "read per byte", "written per byte"],
        flows.Where(flow => flow.Settings is { Fault: Fault.None, Load.Pattern: not Pattern.Storm }).Select(CostsOf));

    private Disk Disk => new(
        Median(disks, disk => disk.SyncMs),
        Median(disks, disk => disk.SyncAfterPauseMs),
        Median(disks, disk => disk.BytesPerSecond));

    private string Conditions
    {
        get
        {
            string? model = File.ReadLines("/proc/cpuinfo")
                .FirstOrDefault(line => line.StartsWith("model name", StringComparison.Ordinal))?.Split(':')[1].Trim();
            int rounds = flows[0].RaftMq.Count;
            return $"Measured on {DateTime.UtcNow:yyyy-MM-dd}, on {Environment.ProcessorCount} cores ({model ?? "unknown model"})"
                + $" with {GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 1e9:F0} GB of memory. Each load runs for {seconds} s."
                + (rounds == 1 ? " The figures are from one round." : $" The figures are the medians of {rounds} rounds.")
                + $" A sync of 4 KiB takes {FlowReport.Figure(Disk.SyncMs)} ms, and {FlowReport.Figure(Disk.SyncAfterPauseMs)} ms"
                + $" after a pause. The disk syncs {Disk.BytesPerSecond / 1e6:N0} MB/s.";
        }
    }

    public static IEnumerable<IGrouping<SetUp, Row>> BySetUp(IEnumerable<Row> rows) =>
        SetUp.All.SelectMany(setUp => rows.Where(row => row.Flow.SetUp == setUp)).GroupBy(row => row.Flow.SetUp);

    public static double Median<T>(List<T> rounds, Func<T, double> figure)
    {
        double[] sorted = [.. rounds.Select(figure).Order()];
        return (sorted[(sorted.Length - 1) / 2] + sorted[sorted.Length / 2]) / 2;
    }

    public static string Table(string[] head, IEnumerable<string[]> rows)
    {
        static string Line(string[] cells) => $"| {string.Join(" | ", cells)} |";
        return string.Join('\n', [Line(head), $"|{string.Concat(head.Select(_ => "---|"))}", .. rows.Select(Line)]);
    }

    private string TableOf(IGrouping<SetUp, Row> rows)
    {
        string theirs = flows.SelectMany(flow => flow.RabbitMq).FirstOrDefault()?.Broker ?? "RabbitMQ";
        return $"### {rows.Key.Title}\n" + Table(
            ["load", flows[0].RaftMq[0].Broker, theirs, "RaftMQ is", "physical limit"],
            rows.Select(row => (string[])
            [
                row.Name,
                row.Metric.Text(row.Ours),
                row.Metric.Text(row.Theirs),
                row.IsWorse ? $"**{row.Verdict}**" : row.Verdict,
                row.Metric.Text(row.Limit),
            ]));
    }

    private static string[] CostsOf(ComparedFlow flow)
    {
        string PerMessage(Func<NodeUsage, double> cost) => FlowReport.Figure(Median(flow.RaftMq, result =>
            cost(result[Phase.Load].Nodes.MaxBy(node => node.IsLeader)!) / result[Phase.Load].Traffic!.Messages));

        return
        [
            flow.FullName,
            $"{PerMessage(node => node.ProcessorSeconds * 1e6)} µs",
            .. Threads.Select(thread => $"{PerMessage(node => node.ThreadSeconds.GetValueOrDefault(thread) * 1e6)} µs"),
            PerMessage(node => (double)node.ReadBytes / flow.Settings.Load.Size),
            PerMessage(node => (double)node.WrittenBytes / flow.Settings.Load.Size),
        ];
    }
}

/// <param name="Theirs">Null if RabbitMQ was not measured.</param>
internal sealed record Row(ComparedFlow Flow, Metric Metric, double Ours, double? Theirs, double? Limit)
{
    public const string Dash = "–";

    /// <summary>A smaller ratio counts as equal.</summary>
    private const double Noticeable = 1.05;

    public string Name => Flow.Name + Metric.Name;

    public bool IsWorse => Ratio <= 1 / Noticeable;

    public string Verdict => Ratio switch
    {
        null => Dash,
        >= Noticeable => $"{Ratio:F1} × better",
        _ => IsWorse ? $"{1 / Ratio:F1} × worse" : "equal",
    };

    private double? Ratio => Metric.IsMoreBetter ? Ours / Theirs : Theirs / Ours;
}
