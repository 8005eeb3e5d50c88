using RaftMQ.Consensus;
using RaftMQ.Queues;
using RaftMQ.Queues.Entries;
using RaftMQ.Replica;
using RaftMQ.Replica.Capacity;
using RaftMQ.Storage.Wal;

namespace RaftMQ.Node;

/// <summary>
/// The settings of a node. Only <see cref="Node"/> and <see cref="Members"/> are required.
/// </summary>
public sealed record NodeOptions
{
    private const int WaitWindowMs = 30_000;
    private const int RecoveryMs = 4_000;
    private const int SnapshotPatienceMs = 20_000;

    /// <summary>The id of this node.</summary>
    public required NodeId Node { get; init; }

    /// <summary>All members, this node included. Their incarnations are 0.</summary>
    public required IReadOnlyList<Member> Members { get; init; }

    /// <summary>
    /// The only cluster that the node may join while it has no data. Then it creates no cluster.
    /// None to join any.
    /// </summary>
    public ClusterId Joins { get; init; }

    /// <summary>The limits of the queues when this node creates a cluster.</summary>
    public EngineLimits Limits { get; init; } = new();

    /// <summary>The sizes of the log.</summary>
    public WalOptions Wal { get; init; } = new();

    /// <summary>
    /// How many bytes of log are applied before the next snapshot. It is more if the last snapshot
    /// was larger. Default 64 MiB.
    /// </summary>
    public long SnapshotAfterBytes { get; init; } = 64L * 1024 * 1024;

    /// <summary>
    /// Whether a damaged data folder is set aside, so that the other nodes send this one its data
    /// again. If not, the node ends. Default true.
    /// </summary>
    public bool AutomaticRepair { get; init; } = true;

    /// <summary>
    /// The pause after all files were checked for damage, in milliseconds. Default one hour.
    /// </summary>
    public int ScrubPauseMs { get; init; } = 3_600_000;

    /// <summary>The cluster versions that this program supports. Tests use others.</summary>
    public ClusterVersions Understands { get; init; } = ClusterVersions.OfThisProgram;

    /// <summary>When nodes without data create a cluster.</summary>
    public BootstrapPolicy Bootstrap { get; init; } = BootstrapPolicy.AllMembers;

    /// <summary>
    /// Whether requests are forwarded to the leader. If not, they are refused with
    /// <c>NotLeader</c>.
    /// </summary>
    public bool Forward { get; init; } = true;

    /// <summary>The time between two ticks in milliseconds. Default 10; 1 to 1,000.</summary>
    public int TickMilliseconds { get; init; } = 10;

    /// <summary>
    /// The shortest election timeout in milliseconds. Default 200; at least 4 heartbeats.
    /// </summary>
    public int ElectionTimeoutMilliseconds { get; init; } = 200;

    /// <summary>
    /// The longest election timeout in milliseconds. Default 5,000; at least the shortest.
    /// </summary>
    public int MaxElectionTimeoutMilliseconds { get; init; } = 5_000;

    /// <summary>The time between two heartbeats in milliseconds. Default 50.</summary>
    public int HeartbeatMilliseconds { get; init; } = 50;

    /// <summary>
    /// After how many milliseconds without work the node is idle; null for never. Default 2,000.
    /// </summary>
    public int? IdleAfterMilliseconds { get; init; } = 2_000;

    /// <summary>How long a request waits for a leader, in milliseconds. Default 5,000.</summary>
    public int LeaderWaitMilliseconds { get; init; } = 5_000;

    /// <summary>
    /// How long a request waits for its result, in milliseconds from its arrival. Default 10,000;
    /// at least <see cref="LeaderWaitMilliseconds"/>.
    /// </summary>
    public int RequestTimeoutMilliseconds { get; init; } = 10_000;

    /// <inheritdoc cref="ReplicaOptions.CutOffMilliseconds"/>
    public int CutOffMilliseconds { get; init; } = 7_000;

    /// <inheritdoc cref="ReplicaOptions.LostNodeMilliseconds"/>
    public int LostNodeMilliseconds { get; init; } = 10_000;

    /// <summary>The most requests under way on this node. Default 16,384.</summary>
    public int MaxRequests { get; init; } = 16_384;

    /// <summary>The most bytes of commands under way on this node. Default 64 MiB.</summary>
    public long MaxRequestBytes { get; init; } = 64L * 1024 * 1024;

    /// <summary>
    /// The most bytes of large messages that clients of this node have popped and not received yet.
    /// Default 64 MiB.
    /// </summary>
    public long MaxPoppedBytes { get; init; } = 64L * 1024 * 1024;

    /// <summary>The most uncommitted entries of a leader. Default 65,536.</summary>
    public int MaxUncommittedEntries { get; init; } = 65_536;

    /// <summary>The most bytes of these entries. Default 64 MiB.</summary>
    public long MaxUncommittedBytes { get; init; } = 64L * 1024 * 1024;

    /// <summary>
    /// How large the state may grow (<see cref="ReplicaOptions.MemoryBudgetBytes"/>), in bytes; null for no limit.
    /// </summary>
    public long? MemoryBudgetBytes { get; init; }

    /// <inheritdoc cref="ReplicaOptions.Heap"/>
    public Heap Heap { get; init; } = Heap.Unlimited;

    /// <summary>The largest size of the data folder in bytes; null for the whole disk.</summary>
    public long? DiskBudgetBytes { get; init; }

    /// <summary>Returns the settings of a new replica, with new random numbers.</summary>
    internal ReplicaOptions ForReplica() => new()
    {
        Members = Members,
        Seed = RandomId.Draw(),
        FreshCluster = new ClusterId(new UInt128(RandomId.Draw(), RandomId.Draw())),
        Limits = Limits,
        Understands = Understands,
        Bootstrap = Bootstrap,
        Forward = Forward,
        TickMilliseconds = TickMilliseconds,
        ElectionTimeoutTicks = InTicks(ElectionTimeoutMilliseconds),
        MaxElectionTimeoutTicks = InTicks(MaxElectionTimeoutMilliseconds),
        HeartbeatTicks = InTicks(HeartbeatMilliseconds),
        IdleAfterMilliseconds = IdleAfterMilliseconds,
        MaxBatchBytes = Math.Min(BatchWriter.DefaultMaxBytes, Wal.MaxPayloadBytes),
        SnapshotLogBytes = SnapshotAfterBytes,
        Heap = Heap,
        MemoryBudgetBytes = MemoryBudgetBytes ?? long.MaxValue,
        Raft = new RaftOptions
        {
            Self = default,
            Seed = 0,
            WaitWindowTicks = InTicks(WaitWindowMs),
            RecoveryTicks = InTicks(Math.Max(RecoveryMs, 4 * HeartbeatMilliseconds)),
            SnapshotPatienceTicks = InTicks(SnapshotPatienceMs),
            MaxUncommittedBytes = MaxUncommittedBytes,
            MaxUncommittedEntries = MaxUncommittedEntries,
            TailBytes = Wal.TailBytes,
        },
        LeaderWaitMilliseconds = LeaderWaitMilliseconds,
        RequestTimeoutMilliseconds = RequestTimeoutMilliseconds,
        CutOffMilliseconds = CutOffMilliseconds,
        LostNodeMilliseconds = LostNodeMilliseconds,
    };

    private int InTicks(int milliseconds) => Math.Max(1, milliseconds / TickMilliseconds);
}
