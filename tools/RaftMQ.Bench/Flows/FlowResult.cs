using System.Diagnostics;
using RaftMQ.Bench.Clusters;

namespace RaftMQ.Bench.Flows;

/// <param name="Broker">The product and its version.</param>
/// <param name="Elections">By how much the Raft term has risen; null if the term is unknown.</param>
internal sealed record FlowResult(string Broker, Dictionary<Phase, PhaseResult> Phases, long? Elections)
{
    public PhaseResult this[Phase phase] => Phases[phase];
}

internal enum Phase
{
    Fill,
    Load,
    Drain,
    CatchUp,
    Rest,
    Restart,
}

/// <param name="Nodes">Empty unless the benchmark has started the nodes.</param>
internal sealed record PhaseResult(double Seconds, NodeUsage[] Nodes)
{
    public TrafficResult? Traffic { get; init; }

    /// <summary>The processor time of all nodes, per second.</summary>
    public double Cores => Nodes.Sum(node => node.ProcessorSeconds) / Seconds;
}

internal sealed record TrafficResult
{
    public int Size { get; init; }

    public long Confirmed { get; init; }

    public long Refused { get; init; }

    /// <summary>Without duplicates.</summary>
    public long Delivered { get; init; }

    public long Duplicates { get; init; }

    /// <summary>The number by which costs are divided.</summary>
    public long Messages => Math.Max(Confirmed, Delivered);

    public double PublishedPerSecond { get; init; }

    public double DeliveredPerSecond { get; init; }

    public Latency? Confirm { get; init; }

    /// <summary>From publish to delivery, for messages that were published in the same phase.</summary>
    public Latency? Delivery { get; init; }

    public double LongestConfirmGapMs { get; init; }

    public double ClientProcessorSeconds { get; init; }

    /// <param name="start">The timestamp of the first publish. The last delivery has just arrived.</param>
    public static TrafficResult Of(Load load, long delivered, long start) => new()
    {
        Size = load.Size,
        Delivered = delivered,
        DeliveredPerSecond = delivered / Stopwatch.GetElapsedTime(start).TotalSeconds,
    };
}

internal sealed record Latency(double P50Ms, double P99Ms)
{
    public static Latency? Of(LatencyHistogram histogram) => histogram.Count == 0
        ? null
        : new(histogram.Percentile(0.5).TotalMilliseconds, histogram.Percentile(0.99).TotalMilliseconds);
}
