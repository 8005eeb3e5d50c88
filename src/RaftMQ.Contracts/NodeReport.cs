namespace RaftMQ.Contracts;

/// <summary>The state of one node, for people and tests. Numbers that can exceed 2^53 are strings.</summary>
public sealed record NodeReport
{
    /// <summary>The id of the node.</summary>
    public required uint Node { get; init; }

    /// <summary>The id of the node's process.</summary>
    public required int Pid { get; init; }

    /// <summary>The version of the program.</summary>
    public required string Version { get; init; }

    /// <summary>The id of the cluster in 32 hexadecimal digits; null while the node is uninitialised.</summary>
    public required string? Cluster { get; init; }

    /// <summary>The cluster version at the applied index; null before the first entry is applied.</summary>
    public required int? ClusterVersion { get; init; }

    /// <summary>The newest cluster version that the program supports.</summary>
    public required int NewestClusterVersion { get; init; }

    /// <summary>The id of the data folder in 16 hexadecimal digits.</summary>
    public required string Incarnation { get; init; }

    /// <summary>
    /// The phase of the node: recovering, uninitialised, awaiting-promotion, member, standby, removed, older-copy, stopping or
    /// stopped.
    /// </summary>
    public required string Phase { get; init; }

    /// <summary>Why the node cannot take part in its cluster, and what the operator must do; otherwise null.</summary>
    public required string? Problem { get; init; }

    /// <summary>Whether the node has all data of the other nodes. Stop another node only when this field is true.</summary>
    public required bool CaughtUp { get; init; }

    /// <summary>The node's role: leader, follower or candidate.</summary>
    public required string Role { get; init; }

    /// <summary>The latest term that the node knows.</summary>
    public required ulong Term { get; init; }

    /// <summary>The leader that the node knows; null for none.</summary>
    public required uint? Leader { get; init; }

    /// <summary>The index of the last entry in the node's log.</summary>
    public required ulong LastLogIndex { get; init; }

    /// <summary>The term of the last entry in the node's log.</summary>
    public required ulong LastLogTerm { get; init; }

    /// <summary>The last entry that the node knows to be committed.</summary>
    public required ulong CommitIndex { get; init; }

    /// <summary>The last entry that the node has applied.</summary>
    public required ulong AppliedIndex { get; init; }

    /// <summary>A hash of the state in 16 hexadecimal digits. Nodes with the same applied index have the same hash.</summary>
    public required string StateHash { get; init; }

    /// <summary>The number of messages in all queues.</summary>
    public required long Messages { get; init; }

    /// <summary>Whether the node has space for publishes.</summary>
    public required bool AcceptsPublishes { get; init; }

    /// <summary>The free space on the disk, or in the budget of the data folder.</summary>
    public required long DiskFreeBytes { get; init; }

    /// <summary>The memory that the heap of the process may use.</summary>
    public long? AvailableMemoryBytes { get; init; }

    /// <summary>How often the log was synced since the process started.</summary>
    public required long LogSyncs { get; init; }

    /// <summary>Whole days until a certificate that the node uses expires; null without TLS.</summary>
    public int? CertificateDaysLeft { get; init; }

    /// <summary>The limits, and how much of each is in use.</summary>
    public required IReadOnlyList<LimitReport> Limits { get; init; }

    /// <summary>The configured members that an uninitialised node has not reached yet.</summary>
    public required IReadOnlyList<uint> WaitingFor { get; init; }

    /// <summary>The members of the cluster, according to the node's log.</summary>
    public required IReadOnlyList<MemberReport> Members { get; init; }
}

/// <summary>A limit and its usage.</summary>
/// <param name="Name">
/// The configuration key that sets the limit. A limit without a key begins with "fixed.", "vhost." or "user.".
/// </param>
/// <param name="Used">How much is in use, in the unit of the limit.</param>
/// <param name="Limit">The value of the limit; null for no limit.</param>
/// <param name="Scope">
/// For a limit that applies several times: the protocol, or "vhost" or "user" for the share of the largest one.
/// </param>
public sealed record LimitReport(string Name, long Used, long? Limit, string? Scope = null)
{
    /// <summary>The name of the limit of connections, which has a row for each protocol.</summary>
    public const string MaxConnections = "budgets.maxConnections";
}

/// <summary>A member of a cluster, as the log stores it.</summary>
/// <param name="Node">The id of the node.</param>
/// <param name="Suffrage">The member's right to vote: voter, learner, incoming or outgoing.</param>
/// <param name="Incarnation">The id of the member's data folder in 16 hexadecimal digits; zeros for a learner.</param>
/// <param name="Client">The address for clients, as host:port.</param>
/// <param name="Peer">The address for the other nodes, as host:port.</param>
/// <param name="Standby">Whether the member is a standby.</param>
public sealed record MemberReport(
    uint Node, string Suffrage, string Incarnation, string Client, string Peer, bool Standby = false);

/// <summary>Source-generated JSON for <see cref="NodeReport"/>.</summary>
[JsonSerializable(typeof(NodeReport))]
[JsonSourceGenerationOptions(
    GenerationMode = JsonSourceGenerationMode.Metadata,
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
public sealed partial class NodeReportJson : JsonSerializerContext;
