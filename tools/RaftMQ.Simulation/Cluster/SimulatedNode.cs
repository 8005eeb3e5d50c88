using RaftMQ.Replica;
using RaftMQ.Simulation.Disk;
using RaftMQ.Simulation.Invariants;
using RaftMQ.Simulation.Runs;
using RaftMQ.Storage.Identity;

namespace RaftMQ.Simulation.Cluster;

/// <summary>
/// A machine with a disk, clocks and a program. A supervisor on it starts a new
/// <see cref="SimulatedProcess"/> when the previous one has ended.
/// </summary>
internal sealed partial class SimulatedNode
{
    private readonly SimulatedCluster _cluster;
    private readonly Plan _plan;
    private readonly RandomSource _random;
    private ulong _disks;
    private int _stepsLeft;

    public SimulatedNode(SimulatedCluster cluster, Plan plan, int id)
    {
        _cluster = cluster;
        _plan = plan;
        Id = id;
        _random = plan.Random.Fork(Purpose.Node + (ulong)id);
        Clock = plan.ClockOf(id);
        Disk = NewDisk();
        Folder = new SimulatedFolder(this, cluster, plan.Random.Fork(Purpose.Ids + (ulong)id));
        Causes = new FailureCauses(this, cluster);
        Program = new SimulatedProgram(this, cluster, _random);
    }

    public int Id { get; }

    public SimulatedProgram Program { get; }

    public NodeClock Clock { get; }

    public SimulatedDisk Disk { get; private set; }

    public SimulatedFolder Folder { get; }

    public FailureCauses Causes { get; }

    /// <summary>The process that runs, or null.</summary>
    public SimulatedProcess? Process { get; private set; }

    /// <summary>
    /// How many processes this node has started. Whatever was meant for an earlier process does not
    /// apply to the next one.
    /// </summary>
    public ulong ProcessNumber { get; private set; }

    /// <summary>The replica of the process that runs, or null.</summary>
    public QueueReplica? Replica => Process?.Replica;

    public bool IsRunning => Process is not null;

    /// <summary>
    /// Whether its folder is damaged. Then it does not start until an operator replaces the disk.
    /// </summary>
    public bool IsBroken { get; private set; }

    /// <summary>Whether the supervisor does not start it again.</summary>
    public bool StaysDown { get; set; }

    /// <summary>The identity of the process that runs, or otherwise of the last one.</summary>
    public ServerIdentity Identity => Replica?.Identity ?? Folder.LastIdentity;

    /// <summary>Whether it lost its disk and has not become a voter again since.</summary>
    public bool LostItsDisk { get; private set; }

    /// <summary>The mean time of a sync, in microseconds.</summary>
    public long SyncUs { get; set; } = Plan.HealthySyncUs;

    /// <summary>Until when the disk takes no work, in microseconds of simulated time.</summary>
    public long StalledUntil { get; private set; }

    /// <summary>
    /// The most bytes of a snapshot that ever arrived. While a new transfer repeats a part of it,
    /// this does not grow.
    /// </summary>
    public long FurthestOfSnapshots { get; set; }

    /// <summary>What the cluster had committed when the process that runs was started.</summary>
    public ulong CommittedAtStart => Process?.CommittedAtStart ?? 0;

    public ClockInput Clocks() => new(Clock.MonotonicMs(_cluster.Now), Clock.WallMs(_cluster.Now));

    /// <summary>Whether a random setting that is on applies to this one use.</summary>
    public bool AppliesNow(bool isOn) => isOn && !_cluster.Network.IsHealthy(Id) && _random.Percent(25);

    /// <summary>Gives an input to the process, if one runs.</summary>
    public void Post(ReplicaInput input) => Process?.Post(input);

    /// <inheritdoc cref="SimulatedProcess.Submit"/>
    public ReplicaInput? Submit(ClientRequest asked, Attempt attempt) => Process!.Submit(asked, attempt);

    /// <summary>The process that an event is for, or null if it has ended.</summary>
    public SimulatedProcess? ProcessOf(in ScheduledEvent due) => due.ProcessNumber == ProcessNumber ? Process : null;

    /// <summary>
    /// The process crashes after so many more steps. A step is a handled input, a request to the
    /// disk, an answer, or the time before or after a message is sent. If no process runs, this
    /// applies to the next one.
    /// </summary>
    /// <param name="steps">The number of steps; 0 for never.</param>
    public void CrashAfterSteps(int steps) => _stepsLeft = steps;

    /// <summary>The process makes a step.</summary>
    /// <exception cref="SimulatedCrashException">It crashes now.</exception>
    public void Step()
    {
        if (_stepsLeft > 0 && --_stepsLeft == 0)
        {
            throw new SimulatedCrashException();
        }
    }

    /// <summary>The disk takes no work for a while. Then it writes everything at once.</summary>
    public void StallDisk(long length) => StalledUntil = _cluster.Now + length;

    /// <summary>The disk is healthy again.</summary>
    public void ShortenDiskLatency()
    {
        StalledUntil = 0;
        Process?.DiskThreads.ShortenLatency();
    }

    /// <summary>The power fails.</summary>
    public void LosePower()
    {
        if (IsRunning)
        {
            Kill(powerIsLost: true);
        }
        else
        {
            Disk.Crash();
        }
    }

    /// <summary>An operator replaces the disk by an empty one.</summary>
    public void LoseDisk()
    {
        Kill(powerIsLost: false);
        Disk = NewDisk();
        Folder.OnDiskReplaced();
        LostItsDisk = true;
        IsBroken = false;
        _failedStarts = 0;
        StartIn(_random.Between(50_000, 2_000_000));
    }

    /// <summary>Records that a node that lost its disk is a voter again.</summary>
    public void RecordReturn()
    {
        if (LostItsDisk && Replica!.IsMember)
        {
            LostItsDisk = false;
            _cluster.Situations.Count(Situation.WipedNodeVotesAgain);
        }
    }

    private SimulatedDisk NewDisk() => new(_plan.Random.Fork(Purpose.Disks + (ulong)Id).Fork(_disks++).Next())
    {
        FailedSyncsPerMillion = _plan.FailedSyncsPerMillion,
        FailedNameChangesPerMillion = _plan.FailedNameChangesPerMillion,
        ShortWritesPerMillion = _plan.ShortWritesPerMillion,
        EvictionsPerMillion = _plan.EvictionsPerMillion,
    };
}
