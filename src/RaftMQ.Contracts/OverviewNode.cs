namespace RaftMQ.Contracts;

/// <summary>
/// A member in an <see cref="Overview"/>. What only it knows is null if it has not answered.
/// </summary>
public sealed record OverviewNode
{
    /// <summary>The role of a member that has not answered.</summary>
    public const string Unreachable = "unreachable";

    /// <summary>Its number.</summary>
    public required uint Node { get; init; }

    /// <summary>leader, follower, candidate or unreachable.</summary>
    public required string Role { get; init; }

    /// <summary>voter, learner, incoming or outgoing.</summary>
    public required string Suffrage { get; init; }

    /// <summary>Where clients reach it.</summary>
    public required string Client { get; init; }

    /// <summary>Where the other nodes reach it.</summary>
    public required string Peer { get; init; }

    /// <summary>The latest term that it knows.</summary>
    public ulong? Term { get; init; }

    /// <summary>How many committed entries it lacks. Only a leader knows that.</summary>
    public ulong? LagEntries { get; init; }

    /// <summary>The size of its data folder.</summary>
    public long? DiskBytes { get; init; }

    /// <summary>The free space on its disk, or in its disk budget.</summary>
    public long? DiskFreeBytes { get; init; }

    /// <summary>The memory that counts for its budget.</summary>
    public long? MemoryBytes { get; init; }

    /// <summary>Its memory budget, if it has one.</summary>
    public long? MemoryBudgetBytes { get; init; }

    /// <summary>The resident memory of its process.</summary>
    public long? ProcessBytes { get; init; }

    /// <summary>Its AMQP connections.</summary>
    public int? Connections { get; init; }

    /// <summary>The version of its program.</summary>
    public string? Version { get; init; }

    /// <summary>Whole days until a certificate expires; null without TLS.</summary>
    public int? CertificateDaysLeft { get; init; }

    /// <summary>What <c>raftmq cluster status</c> says about it, if anything.</summary>
    public string? Remark { get; init; }
}
