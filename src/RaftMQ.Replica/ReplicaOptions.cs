using RaftMQ.Consensus;
using RaftMQ.Queues;
using RaftMQ.Queues.Entries;
using RaftMQ.Replica.Capacity;

namespace RaftMQ.Replica;

/// <summary>When nodes with empty folders create a cluster (docs/decisions/0016).</summary>
public enum BootstrapPolicy
{
    /// <summary>When every configured member is reachable and none has ever belonged to a cluster.</summary>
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
    /// <summary>The default settings. The owner still has to set the three required values for each start.</summary>
    public static ReplicaOptions Default { get; } = new() { Members = [], Seed = 0, FreshCluster = ClusterId.None };

    /// <summary>The configured members, including this node. Their incarnations are 0.</summary>
    public required IReadOnlyList<Member> Members { get; init; }

    /// <summary>
    /// A new random number for each start. Election timeouts are derived from it. Requests to other servers are numbered from it
    /// on, so that a late reply to a previous process matches no request.
    /// </summary>
    public required ulong Seed { get; init; }

    /// <summary>A random id for the cluster, used if this node creates one.</summary>
    public required ClusterId FreshCluster { get; init; }

    /// <summary>The initial limits of a new cluster.</summary>
    public EngineLimits Limits { get; init; } = new();

    /// <summary>The timeouts and limits of the Raft core. The replica fills in its server id and its seed.</summary>
    public RaftOptions Raft { get; init; } = new() { Self = default, Seed = 0 };

    /// <summary>The cluster versions that this program supports. Only tests change them.</summary>
    public ClusterVersions Understands { get; init; } = ClusterVersions.OfThisProgram;

    /// <summary>When nodes with empty folders create a cluster.</summary>
    public BootstrapPolicy Bootstrap { get; init; } = BootstrapPolicy.AllMembers;

    /// <summary>Whether requests are passed to the leader; if not they are refused with NotLeader.</summary>
    public bool Forward { get; init; } = true;

    /// <summary>
    /// After how long without work a node is idle; null for never. If all nodes are idle, they tick slowly (docs/decisions/0029).
    /// </summary>
    public int? IdleAfterMilliseconds { get; init; } = 2_000;

    /// <summary>How long a majority waits for the other members before it creates a cluster, if it may.</summary>
    public int MajorityWaitMilliseconds { get; init; } = 1_000;

    /// <summary>How long a request waits for a leader.</summary>
    public int LeaderWaitMilliseconds { get; init; } = 5_000;

    /// <summary>How long a request waits for its outcome, from its arrival; at least the leader wait.</summary>
    public int RequestTimeoutMilliseconds { get; init; } = 10_000;

    /// <summary>
    /// How long this node serves its connections after a leader last heard it, as far as a leader has confirmed that
    /// (docs/decisions/0031).
    /// </summary>
    public int CutOffMilliseconds { get; init; } = 7_000;

    /// <summary>
    /// How long this node may be silent before a leader gives the messages of its consumers to others. More than
    /// <see cref="CutOffMilliseconds"/>.
    /// </summary>
    public int LostNodeMilliseconds { get; init; } = 10_000;

    /// <summary>
    /// A turn ends when its applied entries took this many steps of <see cref="Work"/>, so that heartbeats go out during a long
    /// catch-up. The default is about 10 ms.
    /// </summary>
    public int MaxWorkPerTurn { get; init; } = 200_000;

    /// <summary>The most bytes of a log entry with several requests. Default 256 KiB.</summary>
    public int MaxBatchBytes { get; init; } = BatchWriter.DefaultMaxBytes;

    /// <summary>The most payload bytes in one read from disk while catching up.</summary>
    public int ApplyLoadBytes { get; init; } = 1024 * 1024;

    /// <summary>The most bytes of bodies in one read from disk. The first body is read whatever its size.</summary>
    public int BodyLoadBytes { get; init; } = 4 * 1024 * 1024;

    /// <summary>
    /// How much is applied before the next snapshot is taken, in bytes of log; more if the last snapshot was larger than this,
    /// less if it was small (docs/decisions/0008).
    /// </summary>
    public long SnapshotLogBytes { get; init; } = 64 * 1024 * 1024;

    /// <summary>
    /// How large the state may grow on this node (<see cref="QueueEngine.MemoryBytes"/>). The smallest budget of a voter becomes
    /// the limit of the cluster.
    /// </summary>
    public long MemoryBudgetBytes { get; init; } = long.MaxValue;

    /// <summary>The memory of the process. If the state outgrows it, the replica ends with a message.</summary>
    public Heap Heap { get; init; } = Heap.Unlimited;

    /// <summary>The time between two status reports. A confirmation takes up to two.</summary>
    internal int ReportMilliseconds => Math.Min(1_000, CutOffMilliseconds / 4);

    /// <summary>Whether the configuration names a node.</summary>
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
