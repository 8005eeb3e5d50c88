namespace RaftMQ.Contracts;

/// <summary>The cluster as one node knows it. Only the leader knows the progress of the other members.</summary>
public sealed record ClusterReport
{
    /// <summary>The id of the cluster in 32 hexadecimal digits; null while the node is uninitialised.</summary>
    public required string? Cluster { get; init; }

    /// <summary>The reporting node.</summary>
    public required uint Node { get; init; }

    /// <summary>The cluster version at the node's applied index; null before the first entry is applied.</summary>
    public required int? ClusterVersion { get; init; }

    /// <summary>The leader that the node knows; null for none.</summary>
    public required uint? Leader { get; init; }

    /// <summary>The latest term that the node knows.</summary>
    public required ulong Term { get; init; }

    /// <summary>The last entry that the node knows to be committed.</summary>
    public required ulong CommitIndex { get; init; }

    /// <summary>The node's current election timeout, without the random part. The timeout adapts to the network.</summary>
    public required int ElectionTimeoutMs { get; init; }

    /// <summary>Whether the configuration is joint: both the old and the new voters decide.</summary>
    public required bool Joint { get; init; }

    /// <summary>
    /// Whether the configuration is known to be committed; null before the first entry. Another leader may revert an uncommitted
    /// configuration.
    /// </summary>
    public bool? Committed { get; init; }

    /// <summary>
    /// The members, ordered by node id. While a node with a new disk replaces its previous incarnation, the node is in the list
    /// twice: incoming and outgoing.
    /// </summary>
    public required IReadOnlyList<ClusterMember> Members { get; init; }

    /// <summary>The configured members that an uninitialised node cannot reach; null once the node is initialised.</summary>
    public IReadOnlyList<uint>? WaitingFor { get; init; }

    /// <summary>Why the node takes no part in its cluster, and what an operator must do; otherwise null.</summary>
    public string? Problem { get; init; }

    /// <summary>
    /// The voters that came back with an empty data folder, if no leader can be elected without them; otherwise null.
    /// </summary>
    public IReadOnlyList<uint>? LostFolders { get; init; }

    /// <summary>The member that leads. Null if there is no leader, or if the leader has been removed.</summary>
    [JsonIgnore]
    public ClusterMember? LeadingMember => Members.FirstOrDefault(member => member.Node == Leader);
}

/// <summary>Source-generated JSON for <see cref="ClusterReport"/>.</summary>
[JsonSerializable(typeof(ClusterReport))]
[JsonSourceGenerationOptions(
    GenerationMode = JsonSourceGenerationMode.Metadata,
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    RespectNullableAnnotations = true)]
public sealed partial class ClusterReportJson : JsonSerializerContext;
