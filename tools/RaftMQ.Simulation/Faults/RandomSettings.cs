using RaftMQ.Consensus;
using RaftMQ.Queues.Limits;
using RaftMQ.Replica;
using RaftMQ.Storage.Wal;

namespace RaftMQ.Simulation.Faults;

/// <summary>
/// Random sizes, windows and timeouts, as in FoundationDB's BUGGIFY. They make situations that are very rare in production happen
/// in every simulation. If the fault <c>Settings</c> is on, each setting is changed with a probability of a quarter.
/// </summary>
internal sealed class RandomSettings
{
    private const int ShortWindowMs = 15_000;
    private const int LongestWaitInTimeouts = 100;
    private const int LongestTimeoutInShortest = 25;
    private const int TickMs = 10;

    private readonly RandomSource _random;
    private readonly bool _isOn;

    public RandomSettings(RandomSource random, IReadOnlyList<Member> members, bool isOn, int? segmentBytes = null)
    {
        _random = random;
        _isOn = isOn;
        Wal = DrawWal(segmentBytes);
        HasShortKeyWindow = Vary(0, 1) == 1;
        RaftOptions raft = DrawRaft();
        EngineLimits limits = DrawLimits();
        int heartbeat = Vary(5, 2, 10);
        int election = Math.Max(Vary(20, heartbeat * 4, heartbeat * 8), 4 * heartbeat);
        int leaderWait = Vary(5_000, 200, 1_000, 8_000);
        leaderWait = HasShortKeyWindow ? 1_000 : leaderWait;
        Replica = new ReplicaOptions
        {
            Members = members,
            Seed = 0,
            FreshCluster = ClusterId.None,
            FreshSecret = default,
            Limits = limits,
            Raft = raft with
            {
                TickMilliseconds = TickMs,
                HeartbeatTicks = heartbeat,
                ElectionTimeoutTicks = election,
                MaxElectionTimeoutTicks = LongestTimeoutInShortest * election,
            },
            Bootstrap = _random.Fork(3).Percent(20) ? BootstrapPolicy.Majority : BootstrapPolicy.AllMembers,
            IdleAfterMilliseconds = _random.Fork(6).OneOf<int?>([null, null, 50, 2_000]),
            MajorityWaitMilliseconds = Vary(1_000, 0, 50, 3_000),
            LeaderWaitMilliseconds = leaderWait,
            RequestTimeoutMilliseconds = DrawRequestTimeout(leaderWait, LongestWaitInTimeouts * election * TickMs),
            MaxWorkPerTurn = Vary(200_000, 1, 100, 400),
            ApplyLoadBytes = Vary(1024 * 1024, 1, 300),
            MaxBatchBytes = Math.Min(Wal.MaxPayloadBytes, Vary(256 * 1024, 1, 200, 1_000)),
            LostNodeMilliseconds = Vary(_random.Fork(5).Percent(30) ? 1_000 : 10_000, 500, 2_000),
            Forward = Vary(1, 0) == 1 || _random.Fork(1).Percent(50),
        };
        MaxInputsPerTurn = Vary(1_024, 1, 3);
        DiskTakesOne = Vary(0, 1) == 1;
        MaxRequests = Vary(16_384, 2, 6);
        (ShortensTurns, ShortensDiskSteps, DelaysTurns, DelaysTicks, ShortensIdleWait) =
            (DrawSometimes(), DrawSometimes(), DrawSometimes(), DrawSometimes(), DrawSometimes());
        MaxBodyBytes = Math.Min(Wal.MaxPayloadBytes / 2, Vary(200, 1, 3_000));
        // With the production threshold, a simulation would write too little log to reach a snapshot. So half of all simulations
        // use a low threshold, even if random settings are off.
        (bool takesSnapshots, int snapshotLogBytes) = (_random.Percent(50), _random.OneOf<int>([1, 1_000, 10_000, 50_000]));
        Replica = Replica with
        {
            CutOffMilliseconds = Replica.LostNodeMilliseconds * 6 / 10,
            BodyLoadBytes = Vary(Replica.BodyLoadBytes, 1, 300),
            SnapshotLogBytes = takesSnapshots ? snapshotLogBytes : Replica.SnapshotLogBytes,
        };
        (SnapshotChunkBytes, SnapshotStepBytes) = (Vary(64 * 1024, 1, 100), Vary(256 * 1024, 1, 300));
        (ScrubStepBytes, ScrubPauseTicks) = (Vary(192 * 1024, 300, 2_000), Vary(500, 0, 20));
        LogBytesPerStep = _random.Fork(4101).OneOf<int>([512 * 1024, 512 * 1024, 512 * 1024, 256]);
        IdleTicks = _random.Fork(41).OneOf<int>([300, 1, 5]);
        Replica = Replica with
        {
            ShrinkAfterMilliseconds = _random.Fork(42).OneOf<int>([10_000, 10_000, 50, 500]),
            ClockStepMilliseconds = _random.Fork(44).OneOf<int>([200, 2_000]),
            LingerMilliseconds = _random.Fork(43).OneOf<int>([20, 0, 100]),
        };
        AutomaticRepair = _random.Fork(2).Percent(80);
    }

    public WalOptions Wal { get; }

    public ReplicaOptions Replica { get; set; }

    /// <summary>The maximum number of inputs in one turn.</summary>
    public int MaxInputsPerTurn { get; }

    /// <summary>Whether the disk executes one work item at a time, without group commit.</summary>
    public bool DiskTakesOne { get; }

    /// <summary>Whether a quarter of the turns handle only one input.</summary>
    public bool ShortensTurns { get; }

    /// <summary>Whether a quarter of the disk steps execute only one work item.</summary>
    public bool ShortensDiskSteps { get; }

    /// <summary>Whether a quarter of the turns start late.</summary>
    public bool DelaysTurns { get; }

    /// <summary>Whether a quarter of the ticks are late.</summary>
    public bool DelaysTicks { get; }

    /// <summary>Whether a quarter of the background ticks of a disk thread come early.</summary>
    public bool ShortensIdleWait { get; }

    /// <summary>The maximum number of simultaneous requests on one node.</summary>
    public int MaxRequests { get; }

    /// <summary>The usual maximum size of a message body.</summary>
    public int MaxBodyBytes { get; }

    /// <summary>The size of a snapshot chunk, in bytes. Each chunk has its own checksum.</summary>
    public int SnapshotChunkBytes { get; }

    /// <summary>How many bytes of a snapshot are written in one step, between other writes.</summary>
    public int SnapshotStepBytes { get; }

    /// <summary>How many bytes the scrubber checks in an idle tick of the disk.</summary>
    public int ScrubStepBytes { get; }

    /// <summary>For how many idle ticks the scrubber pauses after a complete pass.</summary>
    public int ScrubPauseTicks { get; }

    /// <inheritdoc cref="RaftMQ.Replica.Disk.ReplicaDisk.LogBytesPerStep"/>
    public int LogBytesPerStep { get; }

    /// <inheritdoc cref="RaftMQ.Replica.Disk.ReplicaDisk.IdleTicks"/>
    public int IdleTicks { get; }

    /// <summary>Whether a damaged folder is set aside. If not, the node waits for an empty disk.</summary>
    public bool AutomaticRepair { get; }

    /// <summary>
    /// Whether nodes have a small memory budget. Each start of a node draws a new budget, so that the memory limit of the cluster
    /// changes.
    /// </summary>
    public bool HasLittleMemory => _random.Fork(11).Percent(20);

    /// <summary>Whether request keys expire during a simulation.</summary>
    public bool HasShortKeyWindow { get; }

    /// <summary>
    /// Draws a flag. If random settings are on, the flag is true in a quarter of the simulations; otherwise it is false.
    /// </summary>
    private bool DrawSometimes() => Vary(0, 1) == 1;

    private WalOptions DrawWal(int? segmentBytes)
    {
        // Each write uses at least one page of 4 KiB.
        int segment = segmentBytes ?? 1024 * Vary(64, 12, 16, 32, 128);
        return new WalOptions
        {
            SegmentBytes = segment,
            SpareSegments = Vary(2, 3, 4),
            MaxPayloadBytes = Math.Min(16 * 1024, segment - 8_512),
            TailBytes = Vary(8 * 1024 * 1024, 0, 200, 5_000),
            WriteAheadBytes = Vary(1024 * 1024, 1, 512, 1_000),
            ReadWindowBytes = Vary(256 * 1024, 512, 1_000, 4_096),
            CopyBytes = Vary(256 * 1024, 512, 1_000, 4_096),
            SpareStepBytes = Vary(256 * 1024, 512, 1_000, 4_096),
            IndexIntervalBytes = Vary(64 * 1024, 1, 1_000),
        };
    }

    private RaftOptions DrawRaft() => new()
    {
        Self = default,
        Seed = 0,
        MaxAppendBytes = Vary(256 * 1024, 1, 400),
        MaxAppendEntries = Vary(1_024, 1, 3),
        MaxInFlightAppends = Vary(16, 1, 2),
        MaxInFlightBytes = Vary(4 * 1024 * 1024, 1, 500),
        MaxUncommittedBytes = Vary(64 * 1024 * 1024, 1, 500),
        MaxUncommittedEntries = Vary(65_536, 1, 2, 8),
        TailBytes = Vary(8 * 1024 * 1024, 0, 100, 2_000),
        MaxPendingReads = Vary(65_536, 1, 3),
        MaxSnapshotPieceBytes = Vary(1024 * 1024, 20, 300, 5_000),
        SnapshotTimeoutTicks = Vary(0, 40, 200),
    };

    /// <summary>
    /// Draws the request timeout, in milliseconds. The timeout is capped, because a request whose response was lost must time out
    /// within the liveness phase.
    /// </summary>
    private int DrawRequestTimeout(int leaderWait, int longest)
    {
        int timeout = Math.Min(leaderWait * Vary(2, 1, 3), longest);
        return HasShortKeyWindow ? 1_500 : timeout;
    }

    private EngineLimits DrawLimits()
    {
        var standard = new EngineLimits();
        var limits = new EngineLimits
        {
            MaxQueues = Vary(standard.MaxQueues, 1, 2),
            MaxMessageBytes = Vary(standard.MaxMessageBytes, 20, 80),
            MaxMessages = Vary((int)standard.MaxMessages, 2, 10, 40),
            MaxBytes = Vary(int.MaxValue, 200, 4_000),
            MaxKeys = Vary(standard.MaxKeys, 2, 10, 50),
            IdempotencyKeyWindowMs = HasShortKeyWindow ? ShortWindowMs : standard.IdempotencyKeyWindowMs,
            WorkPerRequest = Vary(standard.WorkPerRequest, 0, 1, 5),
            WorkPerMessage = Vary(standard.WorkPerMessage, 0, 1),
            WorkPerAdvance = Vary(standard.WorkPerAdvance, 2, 10),
            WorkPerTurn = Vary(standard.WorkPerTurn, 1, 3),
            MaxMessagesPerPurge = Vary(standard.MaxMessagesPerPurge, 1, 5),
        };

        // With low work limits, entries are applied only in part and clients are throttled. These limits are drawn even if random
        // settings are off, because both effects also occur with the default settings.
        RandomSource work = _random.Fork(12);
        limits = limits with
        {
            MaxWorkPerEntry = work.Percent(35) ? work.OneOf<int>([100, 1_000, 4_000]) : standard.MaxWorkPerEntry,
            MaxWorkPerRequest = work.Percent(10) ? 250 : standard.MaxWorkPerRequest,
            BlockPositions = _random.Fork(117).OneOf([1, 2, 4, 4, standard.BlockPositions]),
        };

        // Sometimes make all work budgets small at once, because work stays pending for a long time only if all are small.
        bool hasLeastWork = _isOn && _random.Fork(4).Percent(40);
        return hasLeastWork ? limits with { WorkPerRequest = 0, WorkPerMessage = 0, WorkPerAdvance = 4 } : limits;
    }

    /// <summary>
    /// Returns the standard value or, in a quarter of the cases, one of the other values. If random settings are off, the method
    /// always returns the standard value, but still draws the same random numbers.
    /// </summary>
    private int Vary(int standard, params ReadOnlySpan<int> others)
    {
        bool turns = _random.Percent(25);
        int other = _random.OneOf(others);
        return _isOn && turns ? other : standard;
    }
}
