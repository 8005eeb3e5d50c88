using System.Diagnostics;
using RaftMQ.Bench.Clusters;
using RaftMQ.Bench.Load;
using RaftMQ.Bench.Reports;

namespace RaftMQ.Bench.Measures;

/// <summary>
/// Measures how much processor time a feature adds to a publish. One cluster runs with the feature and one without; a measurement
/// of both clusters is called a pair. The load alternates between the clusters every few milliseconds, so changes in the speed of
/// the machine affect both equally. Each cluster has load only half of the time, so the cost of periodic background work counts
/// twice.
/// </summary>
/// <param name="connections">The number of requests that a cluster gets before the load switches to the other cluster.</param>
/// <param name="duration">How long each pair is measured.</param>
internal sealed class PairedCpu(string topic, int connections, TimeSpan duration)
{
    private const int MessageBytes = 100;
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(15);

    private readonly byte[] _publish = HttpConnection.Request(
        "PUT", "/message", $$"""{"topic":"{{topic}}","message":"{{new string('m', MessageBytes)}}"}""");

    /// <summary>
    /// Creates a queue that keeps only its newest messages. A growing backlog causes large snapshots and garbage collections,
    /// which would distort single measurements.
    /// </summary>
    public static void CreateQueue(NodeSet nodes, string topic)
    {
        using var client = new QueueClient(nodes.Cluster.Leader().Port);
        client.Send(HttpConnection.Request("PUT", $"/v1/queues/{topic}", """{"maxMessages":1000,"overflow":"drop-oldest"}"""));
    }

    /// <summary>Measures both clusters once.</summary>
    /// <returns>The processor time of all nodes for one message, in microseconds.</returns>
    public (double Without, double With) Measure(NodeSet without, NodeSet with)
    {
        (HttpConnection[] first, HttpConnection[] second) = (Connect(without), Connect(with));
        (TimeSpan Without, TimeSpan With) before = (ProcessorTimeOf(without), ProcessorTimeOf(with));
        long messages = 0;
        for (long began = Stopwatch.GetTimestamp(); Stopwatch.GetElapsedTime(began) < duration; messages += connections)
        {
            Publish(first);
            Publish(second);
        }

        (TimeSpan off, TimeSpan on) = (ProcessorTimeOf(without) - before.Without, ProcessorTimeOf(with) - before.With);
        Array.ForEach([.. first, .. second], connection => connection.Dispose());
        return (off.TotalMicroseconds / messages, on.TotalMicroseconds / messages);
    }

    /// <summary>Measures several pairs. Reports the added processor time of each pair, and the median.</summary>
    /// <param name="measure">Measures the pair with the given number, from 1.</param>
    /// <param name="aimPercent">The target: the feature should add less than this percentage of processor time.</param>
    public static void Compare(Report report, int pairs, Func<int, (double Without, double With)> measure, double aimPercent)
    {
        var added = new List<double>();
        for (int pair = 1; pair <= pairs; pair++)
        {
            (double off, double on) = measure(pair);
            added.Add(((on / off) - 1) * 100);
            report.Row($"pair {pair}", $"{off:0.00} µs without, {on:0.00} µs with: {added[^1]:+0.0;-0.0;0.0} %");
            report.Record($"pair{pair}Percent", added[^1]);
        }

        double median = Median.Of(added);
        report.Add("added processor time, median", "medianPercent", median, "%", "+0.0;-0.0;0.0");
        report.Aim("median", $"under {aimPercent} %", median < aimPercent, $"{median:+0.0;-0.0;0.0} %");
    }

    private HttpConnection[] Connect(NodeSet nodes)
    {
        int leader = nodes.Cluster.Leader().Port;
        return [.. Enumerable.Range(0, connections).Select(_ => new HttpConnection(leader, RequestTimeout))];
    }

    private void Publish(HttpConnection[] turn)
    {
        foreach (HttpConnection connection in turn)
        {
            connection.Send(_publish);
        }

        foreach (HttpConnection connection in turn)
        {
            if (connection.ReadResponse().Status is not 200 and var status)
            {
                throw new BenchFailedException($"a publish returned {status}");
            }
        }
    }

    private static TimeSpan ProcessorTimeOf(NodeSet nodes) => ProcessorTime.Of(nodes.Nodes.Select(node => node.Pid));
}
