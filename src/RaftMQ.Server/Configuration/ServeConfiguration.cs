using System.Collections.Immutable;
using RaftMQ.Queues.Settings;

namespace RaftMQ.Server.Configuration;

/// <summary>
/// The configuration of <c>raftmq serve</c>: the file and the environment variables. Every key is in <see cref="Settings"/> and
/// in <c>docs/reference/configuration.md</c>.
/// </summary>
internal sealed record ServeConfiguration : NodeSettings
{
    /// <summary>Whether the node has the defaults of the container image; see <see cref="ServeDefaults"/>.</summary>
    public bool IsContainer { get; init; }

    /// <summary>The id of this node among <see cref="Members"/>; 0 if the key is missing.</summary>
    public long NodeId { get; init; }

    /// <summary>
    /// The address of a running cluster that this node joins if it has no data. Null if the nodes in <see cref="Members"/> create
    /// a new cluster.
    /// </summary>
    public Uri? Join { get; init; }

    /// <summary>All members, including this node. A node that joins a cluster needs to list only itself.</summary>
    public IReadOnlyList<MemberAddresses> Members { get; init; } = [];

    /// <summary>The data folder. No other node may use the same folder.</summary>
    public string DataFolder { get; init; } = "";

    /// <summary>The configured addresses to listen on for clients.</summary>
    public ImmutableDictionary<ListenerKind, HostPort> Listeners { get; init; } = [];

    /// <summary>The ports that are set to <c>off</c>, so that the node does not open them by default.</summary>
    public ImmutableHashSet<ListenerKind> ClosedListeners { get; init; } = [];

    /// <summary>The address to listen on for HTTP clients: <c>clientListen</c>, or else the member's client address.</summary>
    public HostPort ClientListen => Listeners.GetValueOrDefault(ListenerKind.Client) ?? Self.Client;

    /// <summary>The part of the sockets for clients that HTTP may have, and that the other protocols may have together.</summary>
    public double ShareOfSockets =>
        ServesDevices ? OpenFileLimit.ShareWithDevices
        : Listeners.Keys.Any(kind => kind.Protocol.HasConnectedClients) ? OpenFileLimit.ShareWithAmqp
        : 1;

    public bool ServesDevices => Listeners.Keys.Any(kind => kind.Protocol.ServesDevices);

    /// <summary>Whether the limit of connections is configured. Otherwise it depends on <see cref="ServesDevices"/>.</summary>
    public bool SetsMaxConnections { get; init; }

    /// <summary>The address to listen on for the other nodes; null for the member's peer address.</summary>
    public HostPort? PeerListen { get; init; }

    /// <summary>The folder with the node certificate; null if all ports use clear text.</summary>
    public string? TlsFolder { get; init; }

    /// <summary>The folder with another certificate for the client ports, or null.</summary>
    public string? TlsPublicFolder { get; init; }

    /// <summary>
    /// Whether the node may listen without encryption on an address that other machines can reach; null for the default.
    /// </summary>
    public bool? AllowInsecure { get; init; }

    /// <summary>The lines about logins. <see cref="LoginChoices.ToPolicy"/> decides what follows from them.</summary>
    public LoginChoices Logins { get; init; } = new();

    /// <summary>Null unless the configuration sets it; see <see cref="AccessOptions.DefaultQueueType"/>.</summary>
    public QueueType? DefaultQueueType { get; init; }

    /// <summary>Whether the node creates guest/guest in a new cluster, unless variables or definitions name a user.</summary>
    public bool CreatesGuest => IsContainer && TlsFolder is null && Logins.Guest is null or GuestAccess.Stored;

    /// <summary>
    /// The node options that come directly from keys of the configuration. <see cref="ToNodeOptions"/> adds the others.
    /// </summary>
    public NodeOptions Node { get; init; } = MemoryShares.Node;

    public Budgets Budgets { get; init; } = new();

    public Timeouts Timeouts { get; init; } = new();

    /// <summary>Whether the node also offers metrics with the names of RabbitMQ; null means only in a container.</summary>
    public bool? RabbitMqMetrics { get; init; }

    /// <summary>The lowest level that is logged; null for the default.</summary>
    public LogLevel? LogLevel { get; init; }

    /// <summary>This node's own entry in <see cref="Members"/>.</summary>
    public MemberAddresses Self => Members.First(member => member.Id == NodeId);

    public ServeConfiguration With(ListenerKind kind, HostPort address) =>
        this with { Listeners = Listeners.SetItem(kind, address) };

    public ServeConfiguration Without(ListenerKind kind) =>
        this with { Listeners = Listeners.Remove(kind), ClosedListeners = ClosedListeners.Add(kind) };

    /// <summary>Completes <see cref="Node"/> with the members, and with the keys whose defaults depend on other values.</summary>
    public NodeOptions ToNodeOptions() => Node with
    {
        Node = new NodeId((uint)NodeId),
        Members =
        [
            .. Members.Select(
                member => new Member(new NodeId((uint)member.Id), 0, member.Peer.ToString(), member.Client.ToString())),
        ],
        DiskBudgetBytes = Budgets.DiskBytes > 0 ? Budgets.DiskBytes : null,
        Replica = Timeouts.ApplyTo(Node.Replica) with { MemoryBudgetBytes = Budgets.MemoryBytesHere },
    };
}

internal sealed record MemberAddresses(long Id, HostPort Client, HostPort Peer);

/// <summary>
/// The memory budget and the disk budget of a node. The default, 0, means that the budget depends on the machine.
/// </summary>
internal sealed record Budgets
{
    /// <summary>How large the state may grow, in bytes; 0 for a share of <see cref="MemoryShares.Heap"/>.</summary>
    public long MemoryBytes { get; init; }

    /// <summary>The disk budget in bytes; 0 for the whole disk.</summary>
    public long DiskBytes { get; init; }

    /// <summary>
    /// The memory budget in force: the configured budget, or a share of the memory of the machine or the container.
    /// </summary>
    public long MemoryBytesHere => MemoryBytes > 0 ? MemoryBytes : MemoryShares.Heap.DefaultBudgetBytes;
}

/// <summary>The keys under <c>timeouts</c>. The keys are in milliseconds, whereas Raft counts in ticks.</summary>
internal sealed record Timeouts
{
    private static readonly ReplicaOptions Replica = ReplicaOptions.Default;
    private static readonly RaftOptions Raft = Replica.Raft;

    public int TickMs { get; init; } = Raft.TickMilliseconds;

    public int ElectionMs { get; init; } = Raft.ElectionTimeoutTicks * Raft.TickMilliseconds;

    /// <summary>
    /// The upper bound of the adaptive election timeout. If <see cref="ElectionMs"/> is above the usual default of this bound,
    /// the default becomes <see cref="ElectionMs"/>, and the timeout no longer adapts.
    /// </summary>
    public int MaxElectionMs
    {
        get => field > 0 ? field : Math.Max(Raft.MaxElectionTimeoutTicks * Raft.TickMilliseconds, ElectionMs);
        init;
    }

    public int HeartbeatMs { get; init; } = Raft.HeartbeatTicks * Raft.TickMilliseconds;

    public int LeaderWaitMs { get; init; } = Replica.LeaderWaitMilliseconds;

    public int RequestMs { get; init; } = Replica.RequestTimeoutMilliseconds;

    /// <summary>
    /// The lowest allowed value of <see cref="CutOffMs"/>. A node closes its AMQP connections if no leader has confirmed the node
    /// for that long. A normal election must not close connections, so the minimum has two equal parts: one for the leader's
    /// confirmations, and one for an election.
    /// </summary>
    public int ShortestCutOffMs => 4 * ElectionMs;

    public int CutOffMs
    {
        get => field > 0 ? field : Math.Max(Replica.CutOffMilliseconds, ShortestCutOffMs);
        init;
    }

    /// <summary>
    /// How long a node may be silent before the leader gives the messages of its consumers to other consumers. The default is
    /// three seconds more than <see cref="CutOffMs"/>, so that a client can first notice its closed connection.
    /// </summary>
    public int LostNodeMs
    {
        get => field > 0 ? field : CutOffMs + Replica.LostNodeMilliseconds - Replica.CutOffMilliseconds;
        init;
    }

    public ReplicaOptions ApplyTo(ReplicaOptions replica)
    {
        RaftOptions raft = replica.Raft with { TickMilliseconds = TickMs };
        return replica with
        {
            Raft = raft with
            {
                ElectionTimeoutTicks = raft.TicksOf(ElectionMs),
                MaxElectionTimeoutTicks = raft.TicksOf(MaxElectionMs),
                HeartbeatTicks = raft.TicksOf(HeartbeatMs),
            },
            LeaderWaitMilliseconds = LeaderWaitMs,
            RequestTimeoutMilliseconds = RequestMs,
            CutOffMilliseconds = CutOffMs,
            LostNodeMilliseconds = LostNodeMs,
        };
    }
}
