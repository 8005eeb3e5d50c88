using RaftMQ.Queues.Users;
using RaftMQ.Queues.VirtualHosts;
using RaftMQ.Replica.Capacity;
using RaftMQ.Replica.Members;

namespace RaftMQ.Node;

public enum NodePhase
{
    /// <summary>The node is reading its data folder, or is not started yet.</summary>
    Recovering,

    /// <summary>The node has no data, and waits until it can create or join a cluster.</summary>
    Uninitialised,

    /// <summary>The node belongs to a cluster, but is not a voter yet.</summary>
    AwaitingPromotion,

    Member,

    /// <summary>The node receives the log, but does not vote and serves no clients.</summary>
    Standby,

    /// <summary>The node was removed from its cluster, and serves no clients.</summary>
    Removed,

    /// <summary>
    /// The data folder is an older copy (<see cref="NodeStatus.OlderCopy"/>). The node takes no part in its cluster until an
    /// operator has emptied the folder.
    /// </summary>
    OlderCopy,

    /// <summary>The node refuses new requests, and completes those in flight.</summary>
    Stopping,

    /// <summary>The node has stopped; <see cref="RaftNode.Completion"/> says why.</summary>
    Stopped,
}

/// <summary>The replication progress of another member, as the leader knows it.</summary>
/// <param name="MatchIndex">The last entry that is known to be durable on the member.</param>
/// <param name="SnapshotBytes">How many bytes of a snapshot the member has received; null if no snapshot is being sent.</param>
/// <param name="SilentMs">How long the member has not replied, in steps of 100 ms; null if that is less than an election
/// timeout.</param>
/// <param name="AcceptsPublishes">Whether the member has space for publishes. True until its first reply.</param>
/// <param name="HasOlderCopy">
/// Whether the member's data folder is an older copy. Such a member takes no part in the cluster.
/// </param>
public readonly record struct FollowerProgress(
    NodeId Node, LogIndex MatchIndex, long? SnapshotBytes, long? SilentMs, bool AcceptsPublishes, bool HasOlderCopy = false)
{
    /// <summary>The expected size of the snapshot that is being sent; null if there is none, or it is not known yet.</summary>
    public long? SnapshotTotalBytes { get; init; }

    /// <inheritdoc cref="PeerProgress.HasOtherHistory"/>
    public bool HasOtherHistory { get; init; }
}

public sealed record NodeStatus
{
    public NodePhase Phase { get; init; }

    /// <summary>The evidence that the data folder is an older copy; otherwise null.</summary>
    public OlderCopy? OlderCopy { get; init; }

    public Role Role { get; init; }

    public Term Term { get; init; }

    /// <summary>The leader that the node knows, if any.</summary>
    public NodeId? Leader { get; init; }

    public ServerIdentity Identity { get; init; }

    /// <summary>The node's cluster; not set while the node belongs to none.</summary>
    public ClusterId Cluster => Identity.Cluster;

    public ServerId Server => Identity.Server;

    public LogPosition LastLog { get; init; }

    /// <summary>The last entry that only a snapshot has. After a recovery, lower indexes may never have existed.</summary>
    public LogIndex LogBase { get; init; }

    public LogIndex CommitIndex { get; init; }

    public LogIndex AppliedIndex { get; init; }

    /// <summary>
    /// Whether another member may be stopped without loss of service (<see cref="Replica.QueueReplica.IsCaughtUp"/>).
    /// </summary>
    public bool IsCaughtUp { get; init; }

    /// <summary>
    /// The latest permit with which the node may serve client connections. If this permit has ended, the node is cut off from the
    /// cluster.
    /// </summary>
    public ServingPermit? Permit { get; init; }

    /// <inheritdoc cref="QueueReplica.IsCatchingUp"/>
    public bool IsCatchingUp { get; init; }

    /// <inheritdoc cref="QueueReplica.Stall"/>
    public Stall Stall { get; init; }

    /// <inheritdoc cref="QueueReplica.AreRequestsStuck"/>
    public bool AreRequestsStuck { get; init; }

    /// <summary>The clock of the node, from which <see cref="BehindMs"/> and <see cref="LogTimeMs"/> come.</summary>
    public TimeProvider Clock { private get; init; } = Scheduler.Current.Stopwatch;

    /// <summary>Pulses when the node has a new status. All statuses of a node share it.</summary>
    public AsyncSignal Changed { get; init; } = new();

    /// <summary>When <see cref="IsCaughtUp"/> was last true, on the node's clock; null if it never was.</summary>
    public long? CaughtUpAtMs { get; init; }

    /// <summary>For how long the node has not been caught up; null if it never was.</summary>
    public long? BehindMs => IsCaughtUp ? 0 : Clock.NowMs() - CaughtUpAtMs;

    /// <summary>The log time minus the node's clock. Null unless <see cref="IsCaughtUp"/> is true.</summary>
    public long? LogTimeOffsetMs { get; init; }

    /// <summary>An estimate of the current log time. Null unless <see cref="IsCaughtUp"/> is true.</summary>
    public long? LogTimeMs => LogTimeOffsetMs + Clock.NowMs();

    /// <summary>The dates of log times, as far as this node has applied the log.</summary>
    public LogCalendar Calendar { get; init; } = LogCalendar.Initial;

    /// <summary>The secret of the cluster; null before the first entry is applied.</summary>
    public ClusterSecret? Secret { get; init; }

    /// <summary>The hash of the state at <see cref="AppliedIndex"/>.</summary>
    public ulong StateHash { get; init; }

    public long MessageCount { get; init; }

    /// <summary>The configuration in force; null before the node belongs to a cluster.</summary>
    public Membership? Membership { get; init; }

    /// <summary>
    /// The voters that came back with an empty data folder. The list is filled only if the remaining voters are too few to elect
    /// a leader.
    /// </summary>
    public IReadOnlyList<NodeId> LostFolders { get; init; } = [];

    /// <inheritdoc cref="QueueReplica.InOtherClusters"/>
    public IReadOnlyDictionary<NodeId, ClusterId> InOtherClusters { get; init; } = new Dictionary<NodeId, ClusterId>();

    /// <summary>Whether <see cref="Membership"/> is committed. Until then another leader may revert it.</summary>
    public bool IsMembershipCommitted { get; init; }

    /// <summary>The version of the cluster at <see cref="AppliedIndex"/>; 0 before the first entry is applied.</summary>
    public int ClusterVersion { get; init; }

    /// <inheritdoc cref="QueueReplica.RecoveredVersion"/>
    public int? RecoveredVersion { get; init; }

    /// <inheritdoc cref="QueueReplica.FailedSnapshotCheck"/>
    public string? FailedSnapshotCheck { get; init; }

    /// <summary>The cluster versions that this program supports.</summary>
    public ClusterVersions Understands { get; init; } = ClusterVersions.OfThisProgram;

    /// <summary>The cluster versions that the connected nodes support.</summary>
    public IReadOnlyDictionary<NodeId, ClusterVersions> UnderstoodByLinked { get; init; } =
        new Dictionary<NodeId, ClusterVersions>();

    /// <summary>The current election timeout in milliseconds, without its random part.</summary>
    public int ElectionTimeoutMs { get; init; }

    /// <summary>Whether this node has space for publishes.</summary>
    public bool AcceptsPublishes { get; init; } = true;

    /// <summary>
    /// Whether the leader refuses publishes, because disks in the cluster are full or the leader's memory is full. Followers
    /// learn this a little later than the leader.
    /// </summary>
    public bool IsClusterFull { get; init; }

    /// <summary>How the virtual hosts share the disk of this node.</summary>
    public DiskShare DiskShare { get; init; }

    /// <inheritdoc cref="Replica.Capacity.DiskHeadroom"/>
    public DiskHeadroom DiskHeadroom { get; init; }

    /// <summary>The limits of the cluster; null before the first entry is applied.</summary>
    public EngineLimits? Limits { get; init; }

    /// <summary>The users, as far as this node has applied the log.</summary>
    public Accounts Accounts { get; init; } = Accounts.Empty;

    /// <summary>All virtual hosts, as far as this node has applied the log.</summary>
    public VirtualHostList VirtualHosts { get; init; } = VirtualHostList.Empty;

    /// <summary>How often the log was synced since the last start.</summary>
    public long LogSyncs { get; init; }

    public NodeGauges Gauges { get; init; }

    /// <inheritdoc cref="QueueReplica.TightestLimits"/>
    public IReadOnlyList<LimitOfVirtualHost> TightestLimits { get; init; } = [];

    /// <summary>On a leader: the progress of all other members, including learners.</summary>
    public IReadOnlyList<FollowerProgress> Followers { get; init; } = [];

    /// <summary>
    /// Whether this is a standby that has not caught up since its start. Its state may then be that of its last snapshot, because
    /// only a leader can tell it that the later entries are committed.
    /// </summary>
    public bool IsStaleStandby { get; init; }

    /// <summary>On a leader: the lag of each standby.</summary>
    public IReadOnlyList<StandbyStatus> Standbys { get; init; } = [];

    /// <summary>The <see cref="Followers"/> that are voters, or will be.</summary>
    public IEnumerable<FollowerProgress> FollowersWithoutStandbys =>
        Followers.Where(follower => Membership?.IsStandby(follower.Node) != true);

    /// <summary>
    /// The configured members that this node cannot reach. The list is filled only while this node has no data.
    /// </summary>
    public IReadOnlyList<NodeId> WaitingFor { get; init; } = [];
}
