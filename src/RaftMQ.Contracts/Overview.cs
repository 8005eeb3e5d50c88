using System.Text.Json.Serialization;

namespace RaftMQ.Contracts;

/// <summary>The answer to <c>GET /v1/overview</c> (<c>docs/reference/overview.md</c>).</summary>
public sealed record Overview
{
    /// <summary>The reporting node.</summary>
    public required uint Node { get; init; }

    /// <inheritdoc cref="ClusterReport.Cluster"/>
    public required string? Cluster { get; init; }

    /// <summary>When the numbers were read, in milliseconds since 1970.</summary>
    public required long TimeMs { get; init; }

    /// <inheritdoc cref="ClusterReport.Term"/>
    public required ulong Term { get; init; }

    /// <inheritdoc cref="ClusterReport.Leader"/>
    public required uint? Leader { get; init; }

    /// <summary>Whether the totals may be old, because the node is cut off or behind.</summary>
    public required bool Stale { get; init; }

    /// <summary>What is wrong, the critical problems first.</summary>
    public required IReadOnlyList<OverviewProblem> Problems { get; init; }

    /// <summary>The members.</summary>
    public required IReadOnlyList<OverviewNode> Nodes { get; init; }

    /// <summary>The sums over the queues; null while the node cannot read them.</summary>
    public required OverviewTotals? Totals { get; init; }

    /// <summary>Null if there are no recent totals to compare with.</summary>
    public required OverviewRates? Rates { get; init; }
}

/// <summary>The messages of one queue or of several. The last six numbers only grow.</summary>
/// <param name="Queues">How many queues are counted.</param>
/// <param name="Consumers">Their subscribed consumers.</param>
/// <param name="Ready">Messages that can be received.</param>
/// <param name="Held">Messages that were received and are not settled.</param>
/// <param name="Delayed">Messages that wait for their time.</param>
/// <param name="Parked">Messages that wait for a redrive.</param>
/// <param name="Bytes">The size of all these.</param>
/// <param name="Published">Messages that came in.</param>
/// <param name="Delivered">Deliveries since the reporting node loaded its state.</param>
/// <param name="Accepted">Messages that were accepted.</param>
/// <param name="Expired">Messages whose time to live was over.</param>
/// <param name="Dropped">Messages that were removed from a full queue.</param>
/// <param name="Moved">Messages that went to another queue: dead letters, and redrives.</param>
public sealed record OverviewTotals(
    int Queues, int Consumers, long Ready, long Held, long Delayed, long Parked, long Bytes,
    long Published, long Delivered, long Accepted, long Expired, long Dropped, long Moved);

/// <summary>Messages per second.</summary>
/// <param name="Published">That came in.</param>
/// <param name="Delivered">That were handed out.</param>
/// <param name="Accepted">That were accepted.</param>
public sealed record OverviewRates(double Published, double Delivered, double Accepted);

/// <summary>Generated at build time: no reflection while answering.</summary>
[JsonSerializable(typeof(Overview))]
[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, RespectNullableAnnotations = true)]
public sealed partial class OverviewJson : JsonSerializerContext;
