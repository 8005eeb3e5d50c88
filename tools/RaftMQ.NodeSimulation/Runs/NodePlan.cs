using RaftMQ.Connections.Channels;
using RaftMQ.Consensus;
using RaftMQ.Mqtt;
using RaftMQ.Node;
using RaftMQ.Queues.Limits;
using RaftMQ.Replica;
using RaftMQ.Simulation.Cluster;
using RaftMQ.Storage.Wal;

namespace RaftMQ.NodeSimulation.Runs;

/// <summary>The sizes, limits and kinds of faults that the seed chooses.</summary>
internal sealed class NodePlan
{
    private const long PlentyOfMemory = 256L << 20;

    /// <summary>The kinds of faults that whole nodes get. The replica's simulation has the others.</summary>
    private static readonly FaultKind[] Kinds =
    [
        FaultKind.Clients, FaultKind.Settings, FaultKind.Delay, FaultKind.Crash, FaultKind.PowerLoss, FaultKind.Pause,
        FaultKind.SlowDisk, FaultKind.HungDisk, FaultKind.FullDisk, FaultKind.Partition, FaultKind.LinkStall,
    ];

    private readonly HashSet<FaultKind> _faults;
    private readonly int _maxRequests = 16_384;
    private readonly long _tailBytes = 8 << 20;
    private readonly int _blockPositions;

    public NodePlan(SimulationOptions options, RandomSource random)
    {
        Events = options.Events;
        Nodes = random.Percent(50) || options.Profile == Profile.SingleNode ? 1 : 3;
        bool hasClusterFaults = random.Percent(50) || options.Profile is not (Profile.Any or Profile.SingleNode);
        _faults = [.. Kinds.Where(kind => random.Percent(IsOfCluster(kind) ? 40 : 70))];
        _faults.RemoveWhere(
            kind => options.Without.Contains(kind) || !Allows(options.Profile, kind) || (IsOfCluster(kind) && !hasClusterFaults));
        Limited = random.OneOf<Resource?>(
            [null, null, null, Resource.Messages, Resource.Messages, Resource.Messages, Resource.Bytes]);
        PauseMs = random.OneOf([2, 10, 50]);
        LargestBytes = random.OneOf([16, 1_000, 40_000]);
        DiskTicks = random.OneOf([100, 2_000]) * TimeSpan.TicksPerMicrosecond;
        Network = IsOn(FaultKind.Delay)
            ? new NetworkConditions { MinDelayUs = 500, MeanDelayUs = 2_000 }
            : NetworkConditions.Healthy;
        Amqp = new AmqpOptions { Node = 0, HeartbeatSeconds = random.OneOf([0, 4]) };
        Mqtt = new MqttOptions();
        _blockPositions = random.Fork(117).OneOf([2, 4, 4, EngineLimits.Default.BlockPositions]);
        if (IsOn(FaultKind.Settings))
        {
            _maxRequests = random.OneOf([32, 256, 16_384]);
            MemoryBytes = random.OneOf([192L << 10, 512L << 10, PlentyOfMemory, PlentyOfMemory, PlentyOfMemory]);
            LargestBytes = IsMemoryScarce ? 40_000 : LargestBytes;
            _tailBytes = random.OneOf([4 << 10, 8 << 20]);
            Amqp = Amqp with
            {
                ConnectionBytes = 8_192,
                LinkCredit = random.OneOf([4, 1_000]),
                MaxFrameBytes = random.OneOf([8_192, 131_072]),
            };
            Mqtt = Mqtt with { ConnectionBytes = 4_096 };
        }
    }

    /// <summary>The number of frames after which the traffic ends.</summary>
    public int Events { get; }

    public int Nodes { get; }

    /// <summary>What the operator limits; null for nothing.</summary>
    public Resource? Limited { get; }

    /// <summary>The usual time between two actions of a client.</summary>
    public int PauseMs { get; }

    public int LargestBytes { get; }

    /// <summary>The mean time of a healthy disk's work.</summary>
    public long DiskTicks { get; }

    public NetworkConditions Network { get; }

    public AmqpOptions Amqp { get; }

    public MqttOptions Mqtt { get; }

    /// <summary>The memory of a node for all its clients.</summary>
    public long MemoryBytes { get; set; } = PlentyOfMemory;

    /// <summary>Whether a node may have to close connections for lack of memory.</summary>
    public bool IsMemoryScarce => MemoryBytes < PlentyOfMemory;

    public bool IsOn(FaultKind kind) => _faults.Contains(kind);

    public NodeOptions OptionsOf(int node, TimeProvider clock) => new()
    {
        Node = new NodeId((uint)node),
        Members = [.. Enumerable.Range(1, Nodes).Select(Plan.MemberOf)],
        Clock = clock,
        MaxRequests = _maxRequests,
        ClientBytes = MemoryBytes,
        Replica = ReplicaOptions.Default with
        {
            SnapshotLogBytes = 512 * 1024,
            Limits = ReplicaOptions.Default.Limits with { BlockPositions = _blockPositions },
        },
        Wal = new WalOptions
        {
            SegmentBytes = 640 * 1024,
            MaxPayloadBytes = 512 * 1024,
            WriteAheadBytes = 32 * 1024,
            TailBytes = _tailBytes,
        },
    };

    public override string ToString() =>
        $"{Nodes} nodes, memory {MemoryBytes}, {_maxRequests} requests, link credit {Amqp.LinkCredit}, messages up to "
        + $"{LargestBytes} bytes, faults: {string.Join(' ', _faults.Order())}";

    private static bool IsOfCluster(FaultKind kind) => kind is not (FaultKind.Clients or FaultKind.Settings or FaultKind.Delay);

    private static bool Allows(Profile profile, FaultKind kind) => profile switch
    {
        Profile.NoFaults => false,
        Profile.Disks => kind is not (FaultKind.Partition or FaultKind.LinkStall),
        Profile.Network => !IsOfCluster(kind) || kind is FaultKind.Partition or FaultKind.LinkStall,
        _ => true,
    };
}
