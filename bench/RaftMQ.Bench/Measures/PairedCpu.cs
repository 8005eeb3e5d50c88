using System.Diagnostics;
using RaftMQ.Bench.Clusters;
using RaftMQ.Bench.Load;
using RaftMQ.Bench.Reports;

namespace RaftMQ.Bench.Measures;

/// <summary>
/// Measures how much processor time a feature adds to a publish. Short runs with and without it
/// form pairs, and the order changes each time. So slow changes of the machine cancel out.
/// </summary>
/// <param name="pairs">How many pairs.</param>
/// <param name="connections">Requests under way at a time.</param>
/// <param name="duration">The length of each run.</param>
internal sealed class PairedCpu(int pairs, int connections, TimeSpan duration)
{
    private const int MessageBytes = 100;

    /// <summary>Publishes to a topic of the leader for the length of one run.</summary>
    /// <returns>The processor time of all nodes for one message, in microseconds.</returns>
    public double Measure(NodeSet nodes, string topic)
    {
        byte[] publish = HttpConnection.Request(
            "PUT", "/message", $$"""{"topic":"{{topic}}","message":"{{new string('m', MessageBytes)}}"}""");
        int leader = nodes.Cluster.Leader().Port;
        TimeSpan before = ProcessorTimeOf(nodes);
        LoadResult load = ClosedLoop.Run([leader], publish, 200, connections, TimeSpan.Zero, duration);
        TimeSpan used = ProcessorTimeOf(nodes) - before;
        return load.Errors == 0 && load.Latency.Count > 0 ? used.TotalMicroseconds / load.Latency.Count
            : throw new BenchFailedException($"{load.Errors} publishes failed, and {load.Latency.Count} were stored");
    }

    /// <summary>Reports each pair, and the median of their differences.</summary>
    /// <param name="report">Gets the figures.</param>
    /// <param name="without">Calls <see cref="Measure"/> without the feature.</param>
    /// <param name="with">Calls it with the feature.</param>
    /// <param name="aimPercent">The feature should add less than this.</param>
    public void Compare(Report report, Func<double> without, Func<double> with, double aimPercent)
    {
        // The runtime compiles the code of both kinds of runs first.
        _ = (with(), without());
        var added = new List<double>();
        for (int pair = 1; pair <= pairs; pair++)
        {
            double? first = pair % 2 == 0 ? with() : null;
            (double off, double on) = (without(), first ?? with());
            added.Add(((on / off) - 1) * 100);
            report.Row($"pair {pair}", $"{off:0.00} µs without, {on:0.00} µs with: {added[^1]:+0.0;-0.0} %");
            report.Record($"pair{pair}Percent", added[^1]);
        }

        added.Sort();
        double median = (added[(pairs - 1) / 2] + added[pairs / 2]) / 2;
        report.Add("added processor time, median", "medianPercent", median, "%", "+0.0;-0.0");
        report.Aim("median", $"under {aimPercent} %", median < aimPercent, $"{median:+0.0;-0.0} %");
    }

    private static TimeSpan ProcessorTimeOf(NodeSet nodes) => nodes.Nodes.Aggregate(TimeSpan.Zero, (sum, node) =>
    {
        using var process = Process.GetProcessById(node.Pid);
        return sum + process.TotalProcessorTime;
    });
}
