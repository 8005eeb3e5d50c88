using RaftMQ.Consensus;
using RaftMQ.Queues;
using RaftMQ.Replica.Capacity;
using RaftMQ.Storage.Identity;

namespace RaftMQ.Replica;

/// <summary>What the owner of the replica can read between two turns.</summary>
public sealed partial class QueueReplica
{
    /// <summary>Cluster, node and incarnation.</summary>
    public ServerIdentity Identity => _context.Identity;

    /// <summary>The Raft core. Only for reading.</summary>
    public RaftCore Core => _context.Core;

    /// <summary>The state machine. Only for reading.</summary>
    public QueueEngine Machine => _context.Machine;

    /// <summary>The highest index applied.</summary>
    public LogIndex AppliedIndex => _context.Applied.Index;

    /// <summary>
    /// Whether another member may be stopped without loss of service: this one has applied
    /// everything that its leader has committed, as far as it has heard, and nothing delays it. A
    /// new voter is not caught up during its joint configuration, because the old voters still need
    /// their own majority (thesis §4.3).
    /// </summary>
    public bool IsCaughtUp => _context.IsCaughtUp
        && (!Core.Membership!.IsJoint || Core.Membership.OldVoters.Contains(_context.Identity.Server));

    /// <summary>
    /// Whether there is still a request that the log may decide: an orderly stop waits for these.
    /// </summary>
    public bool HasRequestsUnderWay => _requests.Operations.IsBusy;

    /// <summary>
    /// Until when this node may serve its connections, in monotonic milliseconds. Compare it with
    /// the clock itself before each delivery, because the process may have been paused. Once the
    /// time was reached, all connections must be closed, even if it is extended later.
    /// </summary>
    public long ServesUntilMs => _cutOff.ServesUntilMs;

    /// <summary>The log time now. It also advances while no entry is appended.</summary>
    public LogTime Now => _context.Clock.Now;

    /// <summary>The free bytes for publishes, and whether the cluster refuses them.</summary>
    public (long FreeBytes, bool IsFull) Space => (_capacity.FreeBytes, _capacity.RefusalOfPublish(0) is not null);

    /// <summary>How the virtual hosts share the disk of this node.</summary>
    public DiskShare DiskShare => _capacity.Share;

    /// <summary>Whether this server is a voter as far as it knows. Its log may be behind.</summary>
    public bool IsMember => _context.IsMember;

    /// <summary>Whether this node was a member of the cluster and no longer is.</summary>
    public bool IsRemoved => _context.IsRemoved;

    /// <summary>The configured members that this node cannot reach, while it has no data.</summary>
    public IReadOnlyList<NodeId> WaitingFor => _bootstrap.MissingMembers;

    /// <summary>
    /// Voters that returned with an empty data folder, if the others are too few to elect a leader.
    /// Otherwise empty. A change replaces the whole list.
    /// </summary>
    public IReadOnlyList<NodeId> LostFolders => _membership.LostFolders;

    /// <summary>
    /// The cluster's version after the last applied entry; 0 before the first entry.
    /// </summary>
    public int ClusterVersion => _version.Applied;

    /// <summary>
    /// The version of the configuration in force, committed or not. The node tells it to others. It
    /// is 0 while the node is uninitialised.
    /// </summary>
    public int VersionInForce => Core.Membership?.Version ?? 0;

    /// <summary>The cluster versions that this program supports.</summary>
    public ClusterVersions Understands => _context.Options.Understands;

    /// <summary>
    /// The cluster versions that each node with a link supports. A change replaces the whole
    /// dictionary.
    /// </summary>
    public IReadOnlyDictionary<NodeId, ClusterVersions> UnderstoodByLinked => _links.UnderstoodByLinked;

    /// <summary>
    /// Whether there is work without a new input: entries that wait to be applied.
    /// </summary>
    public bool HasWork { get; private set; }

    /// <summary>
    /// Why the replica has ended by itself; null while it runs. After that it takes no input.
    /// </summary>
    public ReplicaEnd? End => _context.End;

    /// <summary>
    /// Whether this leader is stopping and waits until another server leads. It does not wait if
    /// all others are stopping, too.
    /// </summary>
    public bool IsHandingOver => _context.HandsOver && Core.Role == Role.Leader && Core.HasPossibleSuccessor;

    /// <summary>
    /// How long a stopping leader tries to hand leadership over, in milliseconds. That is time for
    /// two attempts of one election timeout each, but no more than the caller of stop waits.
    /// </summary>
    internal int HandOverMs => Math.Clamp(2 * ElectionTimeoutMs, 1_000, 2_000);

    /// <summary>Whether all nodes are idle, so that this one ticks slowly.</summary>
    public bool IsClusterIdle => _idle.IsClusterIdle;

    /// <summary>The time from the last tick to the next one, in milliseconds.</summary>
    internal int TickMs => _idle.TickMs;

    /// <summary>
    /// The nodes to which this one keeps a connection, and their addresses. A change replaces the
    /// whole dictionary.
    /// </summary>
    public IReadOnlyDictionary<NodeId, string> Peers => _links.Targets.Addresses;

    /// <summary>
    /// How many reads wait until their index is applied. Some of them may have ended already.
    /// </summary>
    public int ReadsToServe => _requests.Reads.ToServe;

    /// <summary>How many invalid messages and entries of peers were found.</summary>
    public long WrongMessages => _context.WrongMessages.Count;

    /// <summary>The election timeout in force, which adapts to the response times.</summary>
    public int ElectionTimeoutMs => _context.ElectionTimeoutMs;

    /// <summary>
    /// How long a follower has not answered this leader, in milliseconds; null if that is less than
    /// an election timeout.
    /// </summary>
    public long? SilentMsOf(PeerProgress peer) => _links.Silence.SilentMsOf(peer);
}
