using RaftMQ.Consensus;
using RaftMQ.Replica;
using RaftMQ.Simulation.Cluster;
using RaftMQ.Simulation.Faults;
using RaftMQ.Storage.Wal;

namespace RaftMQ.Simulation.Runs;

/// <summary>
/// Everything that the seed decides before the simulation starts: the size of the cluster, the faults, and all settings.
/// </summary>
internal sealed class Plan
{
    /// <summary>The duration of a sync on a healthy disk, in microseconds.</summary>
    public const long HealthySyncUs = 300;

    private readonly HashSet<FaultKind> _on = [];

    public Plan(SimulationOptions options)
    {
        Random = new RandomSource(options.Seed);
        RandomSource shape = Random.Fork(Purpose.Shape);
        InitialNodes = options.Profile == Profile.SingleNode ? 1 : DrawNodes(shape);
        Clients = (int)shape.Between(4, 32);
        Queues = (int)shape.Between(2, 4);
        ThinkUs = shape.OneOf<long>([1_000, 5_000, 20_000]);
        RestartUs = shape.OneOf<long>([50_000, 300_000, 1_500_000]);
        MaxTurnDelayUs = shape.OneOf<int>([20, 60, 400]);
        DrawKinds(options);
        Nodes = InitialNodes + (IsOn(FaultKind.Membership) ? (int)RandomFor(FaultKind.Membership).Fork(1).Between(1, 3) : 0);
        HasFaultsAtStart = options.Profile == Profile.Formation || (options.Profile != Profile.NoFaults && shape.Percent(50));
        ChecksSafetyOnly = shape.Percent(10) && IsOn(FaultKind.Corruption);
        Vulnerable = DrawVulnerable(shape);
        Member[] members = [.. Enumerable.Range(1, InitialNodes).Select(id => MemberOf(id))];
        Settings = new RandomSettings(
            Random.Fork(Purpose.Settings), members, IsOn(FaultKind.Settings), options.SegmentBytes);
        RandomSource disks = RandomFor(FaultKind.FailingDisk);
        FailedSyncsPerMillion = IsOn(FaultKind.FailingDisk) ? disks.OneOf<int>([100, 500, 2_000]) : 0;
        FailedNameChangesPerMillion = IsOn(FaultKind.FailingDisk) ? disks.Fork(1).OneOf<int>([1_000, 5_000, 20_000]) : 0;
        ShortWritesPerMillion = IsOn(FaultKind.FailingDisk) ? disks.OneOf<int>([100, 500, 2_000]) : 0;
        EvictionsPerMillion = disks.Fork(2).OneOf<int>([0, 10_000, 200_000]);
        Settle();
        Network = DrawNetwork(Random.Fork(Purpose.Network));
    }

    /// <summary>A cluster without clients and faults, for the playground to control.</summary>
    /// <param name="adjust">Changes the default settings of the replicas.</param>
    public Plan(ulong seed, int initialNodes, int nodes, Func<ReplicaOptions, ReplicaOptions> adjust)
        : this(new SimulationOptions { Seed = seed, Events = 0, Profile = Profile.NoFaults })
    {
        (InitialNodes, Nodes, Clients, Vulnerable) = (initialNodes, nodes, 0, []);
        Settings.Replica = adjust(new ReplicaOptions
        {
            Members = [.. Enumerable.Range(1, initialNodes).Select(MemberOf)],
            Seed = 0,
            FreshCluster = ClusterId.None,
            FreshSecret = default,
            IdleAfterMilliseconds = null,
            CommitsAsInPaper = true,
            MaxBatchBytes = Wal.MaxPayloadBytes,
        });
    }

    public RandomSource Random { get; }

    /// <summary>The number of nodes in the first log entry.</summary>
    public int InitialNodes { get; }

    /// <summary>The number of all nodes, including nodes that may be added later.</summary>
    public int Nodes { get; }

    public int Clients { get; }

    public int Queues { get; }

    /// <summary>The mean time between two operations of a client, in microseconds.</summary>
    public long ThinkUs { get; }

    /// <summary>The mean time until a process is restarted, in microseconds.</summary>
    public long RestartUs { get; }

    /// <summary>The maximum time until a thread wakes up, in microseconds.</summary>
    public int MaxTurnDelayUs { get; }

    /// <summary>Whether faults begin when the first node starts, instead of after the creation of the cluster.</summary>
    public bool HasFaultsAtStart { get; }

    /// <summary>
    /// Whether the simulation checks only safety and not liveness, because data may be damaged on more nodes than a quorum can
    /// tolerate.
    /// </summary>
    public bool ChecksSafetyOnly { get; }

    /// <summary>The nodes whose durable data may be damaged or lost. The other nodes are a quorum that has all data.</summary>
    public IReadOnlyList<int> Vulnerable { get; }

    public NetworkConditions Network { get; }

    public RandomSettings Settings { get; }

    public ReplicaOptions Replica => Settings.Replica;

    public WalOptions Wal => Settings.Wal;

    public int MaxInputsPerTurn => Settings.MaxInputsPerTurn;

    public bool DiskTakesOne => Settings.DiskTakesOne;

    public int MaxRequests => Settings.MaxRequests;

    public int FailedSyncsPerMillion { get; }

    public int FailedNameChangesPerMillion { get; }

    public int ShortWritesPerMillion { get; }

    public int EvictionsPerMillion { get; }

    public bool IsOn(FaultKind kind) => _on.Contains(kind);

    /// <summary>The random numbers for one kind of fault.</summary>
    public RandomSource RandomFor(FaultKind kind) => Random.Fork(Purpose.Faults + (ulong)kind);

    public NodeClock ClockOf(int node)
    {
        RandomSource random = Random.Fork(Purpose.Clocks + (ulong)node);
        var clock = new NodeClock(random.Fork(1));
        long rate = random.Between(800_000, 1_200_000);
        (long offset, long drift, long noise) =
            (random.Between(-60_000, 60_000), random.Between(-500, 500), random.Between(0, 20));
        clock.RatePerMillion = IsOn(FaultKind.ClockRate) ? rate : clock.RatePerMillion;
        if (IsOn(FaultKind.WallClock))
        {
            (clock.WallOffsetMs, clock.WallDriftPerMillion, clock.WallNoiseMs) = (offset, drift, noise);
        }

        return clock;
    }

    /// <summary>The membership record of a node, with its initial addresses.</summary>
    public static Member MemberOf(int id) => new(new NodeId((uint)id), 0, $"peer{id}:1", $"client{id}:1");

    private static int DrawNodes(RandomSource random) => random.Below(100) switch
    {
        < 10 => 1,
        < 15 => 2,
        < 60 => 3,
        < 65 => 4,
        < 90 => 5,
        _ => 7,
    };

    private void DrawKinds(SimulationOptions options)
    {
        RandomSource random = Random.Fork(Purpose.Kinds);
        foreach (FaultKind kind in Enum.GetValues<FaultKind>())
        {
            // A quarter of the simulations have an upgrade.
            bool isDrawn = random.Percent(kind == FaultKind.Upgrade ? 25 : 50);
            bool isWanted = options.Profile switch
            {
                Profile.NoFaults => false,
                Profile.Disks =>
                    isDrawn && kind is FaultKind.Crash or FaultKind.PowerLoss or FaultKind.SlowDisk or FaultKind.FailingDisk
                    or FaultKind.FullDisk or FaultKind.HungDisk
                    or FaultKind.Corruption or FaultKind.Settings or FaultKind.Clients,
                Profile.Network =>
                    isDrawn && kind is not (
                        FaultKind.SlowDisk or FaultKind.FailingDisk or FaultKind.FullDisk or FaultKind.Corruption
                        or FaultKind.LostDisk or FaultKind.HungDisk),
                Profile.Formation => kind == FaultKind.LostDisk
                    || (isDrawn && kind is not (FaultKind.FullDisk or FaultKind.Corruption or FaultKind.WallClock)),
                Profile.SingleNode => isDrawn || kind == FaultKind.PowerLoss,
                _ => isDrawn,
            };
            if (isWanted && !options.Without.Contains(kind))
            {
                _on.Add(kind);
            }
        }
    }

    private int[] DrawVulnerable(RandomSource random)
    {
        int[] nodes = [.. Enumerable.Range(1, InitialNodes)];
        for (int i = nodes.Length - 1; i > 0; i--)
        {
            int other = random.Below(i + 1);
            (nodes[i], nodes[other]) = (nodes[other], nodes[i]);
        }

        return ChecksSafetyOnly ? nodes : WithAddedNode(nodes[..((InitialNodes - 1) / 2)]);
    }

    /// <summary>
    /// In half of the simulations that add nodes, an added node is vulnerable instead of an initial node. The operator adds the
    /// vulnerable node only if the other nodes stay a majority.
    /// </summary>
    private int[] WithAddedNode(int[] initialNodes)
    {
        RandomSource random = RandomFor(FaultKind.LostDisk).Fork(1);
        return Nodes > InitialNodes && random.Percent(50)
            ? [.. initialNodes.Skip(1), (int)random.Between(InitialNodes + 1, Nodes)] : initialNodes;
    }

    private NetworkConditions DrawNetwork(RandomSource random)
    {
        (long min, long mean, bool reorders, int slow) =
            (random.Between(0, 30_000), random.Between(30_000, 100_000), random.Percent(50),
            random.Percent(10) ? (int)random.Between(1, Nodes) : 0);
        (int loss, int refused, int twice) =
            ((int)random.Between(0, 300_000), (int)random.Between(0, 20_000), (int)random.Between(0, 500_000));
        bool isDelayed = IsOn(FaultKind.Delay);
        bool isLossy = IsOn(FaultKind.Loss);
        return new NetworkConditions
        {
            MinDelayUs = isDelayed ? min : NetworkConditions.Healthy.MinDelayUs,
            MeanDelayUs = isDelayed ? mean : NetworkConditions.Healthy.MeanDelayUs,
            Reorders = isDelayed && reorders,
            SlowNode = isDelayed && !Settings.HasShortKeyWindow ? slow : 0,
            LossPerMillion = isLossy ? loss : 0,
            RefusedPerMillion = isLossy ? refused : 0,
            DuplicatesPerMillion = IsOn(FaultKind.Duplication) ? twice : 0,
            BytesPerMs = IsOn(FaultKind.Bandwidth) ? RandomFor(FaultKind.Bandwidth).OneOf<int>([50, 200, 1_000]) : null,
        };
    }

    /// <summary>
    /// Turns off the faults that can delay a request until its idempotency key has expired. The broker would correctly execute
    /// such a late retry a second time, but the checks would report an error.
    /// </summary>
    private void Settle()
    {
        if (Settings.HasShortKeyWindow)
        {
            _on.ExceptWith(
                [FaultKind.WallClock, FaultKind.LinkStall, FaultKind.Pause, FaultKind.HungDisk, FaultKind.Bandwidth]);
        }
    }
}
