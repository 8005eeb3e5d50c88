namespace RaftMQ.Replica;

/// <summary>
/// The condition under which nodes with empty folders create a cluster (src/RaftMQ.Replica/README.md#formation).
/// </summary>
public enum BootstrapPolicy
{
    /// <summary>Every configured member is reachable, and no member has ever belonged to a cluster.</summary>
    AllMembers,

    /// <summary>
    /// The rule of the course assignment, for <c>raftmq classroom</c> only: a majority with empty folders creates a new cluster,
    /// and members of another cluster discard their data and join it.
    /// </summary>
    Majority,
}

/// <summary>The settings of a replica. Times are in milliseconds of the owner's monotonic clock.</summary>
public sealed record ReplicaOptions
{
    /// <summary>The default settings. The owner still has to set the four required values for each start.</summary>
    public static ReplicaOptions Default { get; } =
        new() { Members = [], Seed = 0, FreshCluster = ClusterId.None, FreshSecret = default };

    /// <summary>The configured members, including this node. Their incarnations are 0.</summary>
    public required IReadOnlyList<Member> Members { get; init; }

    /// <summary>
    /// A new random number for each start. Election timeouts are derived from it. The ids of requests to other servers also start
    /// from it, so that a late reply to a previous process matches no request.
    /// </summary>
    public required ulong Seed { get; init; }

    /// <summary>A random id for the cluster, used if this node creates one.</summary>
    public required ClusterId FreshCluster { get; init; }

    /// <summary>A random secret for the cluster, used if this node creates one.</summary>
    public required ClusterSecret FreshSecret { get; init; }

    /// <summary>The initial limits of a new cluster.</summary>
    public EngineLimits Limits { get; init; } = new();

    /// <summary>The timeouts and limits of the Raft core. The replica fills in its server id and its seed.</summary>
    public RaftOptions Raft { get; init; } = new() { Self = default, Seed = 0 };

    /// <summary>The cluster versions that this program supports. Only tests change them.</summary>
    public ClusterVersions Understands { get; init; } = ClusterVersions.OfThisProgram;

    public BootstrapPolicy Bootstrap { get; init; } = BootstrapPolicy.AllMembers;

    /// <summary>Whether a follower forwards requests to the leader. If false, it refuses them with NotLeader.</summary>
    public bool Forward { get; init; } = true;

    /// <summary>
    /// The time without work after which a node is idle; null for never. If all nodes are idle, they tick slowly
    /// (src/RaftMQ.Replica/README.md#idle-clusters).
    /// </summary>
    public int? IdleAfterMilliseconds { get; init; } = 2_000;

    /// <summary>
    /// How long a majority waits for the other members before it creates a cluster. Used only with
    /// <see cref="BootstrapPolicy.Majority"/>.
    /// </summary>
    public int MajorityWaitMilliseconds { get; init; } = 1_000;

    /// <summary>
    /// Whether the replica follows the commit rule of the paper, without our extensions
    /// (src/RaftMQ.Consensus/README.md#follower-commit and src/RaftMQ.Replica/README.md#early-delivery). For teaching.
    /// </summary>
    public bool CommitsAsInPaper { get; init; }

    /// <summary>How long a request waits for a leader.</summary>
    public int LeaderWaitMilliseconds { get; init; } = 5_000;

    /// <summary>
    /// How long a request waits for its outcome, counted from its arrival. If <see cref="LeaderWaitMilliseconds"/> is larger,
    /// that value is used.
    /// </summary>
    public int RequestTimeoutMilliseconds { get; init; } = 10_000;

    /// <summary>
    /// How long this node continues to serve its connections after its last confirmed contact with a leader
    /// (src/RaftMQ.Replica/README.md#serving-permit).
    /// </summary>
    public int CutOffMilliseconds { get; init; } = 7_000;

    /// <summary>
    /// How long this node may be silent before a leader gives the messages of its consumers to other consumers. Must be more than
    /// <see cref="CutOffMilliseconds"/>.
    /// </summary>
    public int LostNodeMilliseconds { get; init; } = 10_000;

    /// <summary>
    /// How long a change of the wall clocks must last before dates follow it (src/RaftMQ.Replica/README.md#log-time).
    /// </summary>
    public int ClockStepMilliseconds { get; init; } = 20_000;

    /// <summary>
    /// The maximum work for applying entries in one turn, in steps of <see cref="Work"/>. The limit lets heartbeats go out during
    /// a long catch-up. The default is about 10 ms.
    /// </summary>
    public int MaxWorkPerTurn { get; init; } = 200_000;

    /// <summary>The maximum size in bytes of a log entry with several requests. Default 256 KiB.</summary>
    public int MaxBatchBytes { get; init; } = BatchWriter.DefaultMaxBytes;

    /// <summary>The maximum size in bytes of the entry payloads in one read from disk while catching up.</summary>
    public int ApplyLoadBytes { get; init; } = 1024 * 1024;

    /// <summary>The maximum size in bytes of the message bodies in one read from disk. The first body is always read.</summary>
    public int BodyLoadBytes { get; init; } = 4 * 1024 * 1024;

    /// <summary>
    /// The usual number of log bytes that are applied between two snapshots. The interval is longer if the last snapshot was
    /// larger than this value, and shorter if the last snapshot was small (src/RaftMQ.Storage/README.md#snapshots).
    /// </summary>
    public long SnapshotLogBytes { get; init; } = 64 * 1024 * 1024;

    /// <summary>
    /// How many bytes consumers may store in sum while the disk is full (src/RaftMQ.Storage/README.md#full-disks). The reserve
    /// needs two whole segments for the log, so only its last quarter of a segment is left. Each stored byte needs a little more
    /// than two bytes of that: in the last snapshot, and in the space for the next one. So a node allows a tenth of a segment.
    /// </summary>
    public long ExemptBytes { get; init; } = 1_700 * 1024;

    /// <summary>How long no entry must be applied before the replica takes a snapshot only to shrink its folder.</summary>
    public int ShrinkAfterMilliseconds { get; init; } = 10_000;

    /// <summary>
    /// How long an acknowledgement waits for another request, so that both share one log entry and one sync. See
    /// <see cref="Requests.SettleRequest.MayLinger"/>.
    /// </summary>
    public int LingerMilliseconds { get; init; } = 20;

    /// <summary>
    /// How long a single node waits before it writes an entry for which nobody waits (src/RaftMQ.Mqtt/README.md#qos-0). With its
    /// sync, the entry is then durable within half a second.
    /// </summary>
    public int LateWriteMilliseconds { get; init; } = 400;

    /// <summary>
    /// How large the state may grow on this node (<see cref="QueueEngine.MemoryBytes"/>). The smallest budget of a voter becomes
    /// the limit of the cluster.
    /// </summary>
    public long MemoryBudgetBytes { get; init; } = long.MaxValue;

    /// <summary>The memory of the process. If the state grows too large for it, the replica ends with an error message.</summary>
    public Heap Heap { get; init; } = Heap.Unlimited;

    /// <summary>
    /// The time between two status reports. A follower waits up to two of these intervals for the leader's confirmation.
    /// </summary>
    internal int ReportMilliseconds => Math.Min(1_000, CutOffMilliseconds / 4);

    /// <summary>Like <see cref="LingerMilliseconds"/>, for a best-effort request. It must be sent before its wait ends.</summary>
    internal int BestEffortLingerMilliseconds => Math.Min(2_000, LeaderWaitMilliseconds / 2);

    /// <summary>How long a wait must last to count as a stall (src/RaftMQ.Replica/README.md#stalls).</summary>
    internal int StallMilliseconds => CutOffMilliseconds / 2;

    internal bool HasMember(NodeId node)
    {
        for (int i = 0; i < Members.Count; i++)
        {
            if (Members[i].Node == node)
            {
                return true;
            }
        }

        return false;
    }
}
