using System.Text.Json.Serialization;

namespace RaftMQ.Contracts;

/// <summary>
/// The answer to <c>GET /v1/cluster</c>: the configuration as one node knows it. Only the leader
/// knows how far the others are.
/// </summary>
public sealed record ClusterReport
{
    /// <summary>32 hexadecimal digits, or null while the node is uninitialised.</summary>
    public required string? Cluster { get; init; }

    /// <summary>The reporting node.</summary>
    public required uint Node { get; init; }

    /// <summary>
    /// The cluster version at this node's applied index; null before the first entry is applied.
    /// </summary>
    public required int? ClusterVersion { get; init; }

    /// <summary>The leader that this node knows; null for none.</summary>
    public required uint? Leader { get; init; }

    /// <summary>The latest term that it knows.</summary>
    public required ulong Term { get; init; }

    /// <summary>The last entry that it knows to be committed.</summary>
    public required ulong CommitIndex { get; init; }

    /// <summary>
    /// This node's current election timeout, without its random part. It adapts to the network.
    /// </summary>
    public required int ElectionTimeoutMs { get; init; }

    /// <summary>
    /// Whether the configuration is joint: both the old and the new voters decide.
    /// </summary>
    public required bool Joint { get; init; }

    /// <summary>
    /// Whether this configuration is known to be committed. Until then another leader may revert
    /// it. Null before the first entry.
    /// </summary>
    public bool? Committed { get; init; }

    /// <summary>
    /// The members, ordered by node id. While a node with a new disk replaces its previous
    /// incarnation, the node is in the list twice: incoming and outgoing.
    /// </summary>
    public required IReadOnlyList<ClusterMember> Members { get; init; }

    /// <summary>
    /// The configured members that an uninitialised node cannot reach; null once it is initialised.
    /// </summary>
    public IReadOnlyList<uint>? WaitingFor { get; init; }

    /// <summary>
    /// Why the reporting node takes no part in its cluster, and what an operator must do; otherwise
    /// null.
    /// </summary>
    public string? Problem { get; init; }

    /// <summary>
    /// Voters that came back with an empty data folder, if those that are left are too few to elect
    /// a leader; null otherwise.
    /// </summary>
    public IReadOnlyList<uint>? LostFolders { get; init; }

    /// <summary>
    /// The member that leads. Null if there is no leader, or if the leader has been removed.
    /// </summary>
    [JsonIgnore]
    public ClusterMember? LeadingMember => Members.FirstOrDefault(member => member.Node == Leader);
}

/// <summary>Generated at build time: no reflection while answering.</summary>
[JsonSerializable(typeof(ClusterReport))]
[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, RespectNullableAnnotations = true)]
public sealed partial class ClusterReportJson : JsonSerializerContext;
