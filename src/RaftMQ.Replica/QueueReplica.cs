namespace RaftMQ.Replica;

/// <summary>
/// One replica of the queues: the Raft core, the state machine and the requests of clients. The owner calls <see cref="Step"/>
/// for each turn, and may read the properties between turns. A production node and the simulator add only a thread, clocks and
/// ports.
/// </summary>
public sealed partial class QueueReplica
{
    /// <summary>How long a stop waits for the last requests after leadership was handed over.</summary>
    private const int LastRequestsMs = 1_000;

    private readonly ReplicaContext _context;
    private readonly RaftOutput _output = new();
    private readonly Applier _applier;
    private readonly ContentLoader _contents;
    private readonly DiskCapacity _capacity;
    private readonly SpaceAdmission _admission;
    private readonly SnapshotScheduler _snapshots;
    private readonly SnapshotRelay _relay;
    private readonly BackupReader _backups;
    private readonly MemoryLimit _memory;
    private readonly ClockSync _clocks;
    private readonly LogTimer _timer;
    private readonly BatchSender _sender;
    private readonly BatchIntake _intake;
    private readonly LostRuns _lostRuns;
    private readonly ReadTracker _reads;
    private readonly ClientRequests _requests;
    private readonly StatusReports _reports;
    private readonly PeerMessageRouter _messages;
    private readonly IdleDetector _idle;
    private readonly CutOffDetector _cutOff;
    private readonly PeerLinks _links;
    private readonly Bootstrap _bootstrap;
    private readonly OutputPersister _persister;
    private readonly VersionController _version;
    private readonly MembershipController _membership;
    private readonly ClusterMonitor _monitor;
    private readonly StandbyMonitor _standbys;
    private long _lastTickMs;
    private long? _stopStartedMs;

    /// <summary>Continues with the content of a data folder. All of the recovered log is durable.</summary>
    /// <param name="restored">The state from the newest snapshot, if any. The entries after it are applied again.</param>
    /// <param name="start">The time, for the deadlines of requests that arrive before the first tick.</param>
    public QueueReplica(
        ReplicaOptions options, ServerIdentity identity, RecoveredLog recovered, RestoredState? restored, ClockInput start,
        IReplicaPorts ports)
    {
        var core = new RaftCore(options.Raft with { Self = identity.Server, Seed = options.Seed }, recovered)
        {
            LetsFollowersCommit = !options.CommitsAsInPaper,
        };
        _context = new ReplicaContext(options, identity, core, restored?.Machine ?? new QueueEngine(), ports);
        _context.Clock.Observe(recovered.LastTime);
        _context.UpdateTime(start);
        _contents = new ContentLoader(_context);
        _capacity = new DiskCapacity(_context);
        _admission = new SpaceAdmission(_context, _capacity);
        _snapshots = new SnapshotScheduler(_context, _capacity, _contents);
        _relay = new SnapshotRelay(_context);
        _backups = new BackupReader(_context, _snapshots);
        var peers = new PeerDirectory(_context);
        _cutOff = new CutOffDetector(_context, peers);
        _intake = new BatchIntake(_context, _capacity);
        _clocks = new ClockSync(_context);
        _timer = new LogTimer(_context, _clocks, new DeadLetterHeaderSource(_context, _contents, _capacity));
        _lostRuns = new LostRuns(_context, peers);
        _memory = new MemoryLimit(_context, _capacity);
        _sender = new BatchSender(_context, _intake);
        var deadlines = new Deadlines();
        _reads = new ReadTracker(_context, deadlines, _contents);
        _requests = new ClientRequests(_context, deadlines, _reads, _sender, _contents, _admission);
        _applier = new Applier(_context, _snapshots, _requests);
        _idle = new IdleDetector(_context, _cutOff);
        _standbys = new StandbyMonitor(_context, _memory);
        _reports = new(_context, _capacity, _memory, _requests, _idle, _cutOff, _standbys, _lostRuns, peers, _clocks);
        _bootstrap = new Bootstrap(_context, peers, recovered);
        _persister = new OutputPersister(_context, _bootstrap, _capacity, _lostRuns.Contacts);
        _version = new VersionController(_context, peers, _snapshots);
        _membership = new MembershipController(_context, peers, _version);
        _messages = new(_context, _bootstrap, _intake, _reports, _version, _requests.Unroutable, OnOlderCopy);
        var addresses = new AddressCheck(_context, peers);
        _links = new PeerLinks(_context, peers, addresses, _bootstrap, _sender);
        _monitor = new ClusterMonitor(_context, _bootstrap, addresses, peers);
        NextTickMs = start.MonotonicMs;
        RecoveredVersion = core.Membership?.Version;
        if (restored is not null)
        {
            _applier.Restore(restored);
        }
    }

    /// <summary>The maximum number of inputs in one turn, at least 1. A long turn delays the messages that it causes.</summary>
    public int MaxInputsPerTurn { get; set; } = 1_024;

    /// <summary>Is called before each input and each tick.</summary>
    public Action<ReplicaInput>? OnInput { get; set; }

    /// <summary>Gets the events of the queues; null for nobody.</summary>
    public IEntryObserver? Observer
    {
        get => _applier.Observer;
        set => _requests.Unroutable.Events = _applier.Observer = value;
    }

    /// <summary>When the next tick is due, in monotonic milliseconds.</summary>
    public long NextTickMs { get => _lastTickMs + TickMs; set => _lastTickMs = value - TickMs; }

    /// <summary>Whether the replica was asked to stop.</summary>
    public bool IsStopping => _stopStartedMs is not null;

    public ServerIdentity Identity => _context.Identity;

    /// <summary>The Raft core. Only for reading.</summary>
    public RaftCore Core => _context.Core;

    /// <summary>The state machine. Only for reading. On a single node it may be ahead of the commit index.</summary>
    public QueueEngine Machine => _context.Machine;

    public LogIndex AppliedIndex => _context.Applied.Index;

    /// <summary>
    /// Whether this member is up to date, so that another member may be stopped without loss of service. This member must have
    /// applied the last commit index that it heard from its leader, and must not be lagging. A new voter is not caught up during
    /// its joint configuration, because the old voters still need their own majority (thesis §4.3).
    /// </summary>
    public bool IsCaughtUp => _context.IsCaughtUp
        && (!Core.Membership!.IsJoint || Core.Membership.OldVoters.Contains(_context.Identity.Server));

    /// <summary>Whether requests are in flight or wait for their payloads. An orderly stop waits for these requests.</summary>
    public bool HasRequestsInFlight => _requests.IsBusy || !_context.Ports.IsOpen;

    /// <summary>
    /// Until when this node may serve its connections, in monotonic milliseconds. Compare the value with a fresh clock reading
    /// before each delivery, because the process may have been paused. When the clock reaches this value, the owner must close
    /// all connections, even if the value increases later.
    /// </summary>
    public long ServesUntilMs => _cutOff.ServesUntilMs;

    /// <summary>Why this node makes no progress, if it makes none.</summary>
    public Stall Stall => _context.Stalls.Current;

    /// <inheritdoc cref="CutOffDetector.IsCatchingUp"/>
    public bool IsCatchingUp => _cutOff.IsCatchingUp;

    /// <summary>Whether requests have been in flight for longer than their timeout, and none has got its result.</summary>
    public bool AreRequestsStuck => _sender.IsStuck || _context.Ports.IsStuck;

    /// <inheritdoc cref="OutputGate.Definitions"/>
    public Definitions? Definitions => _context.Ports.Definitions;

    /// <summary>The log time now. It also advances while no entry is appended.</summary>
    public LogTime Now => _context.Clock.Now;

    /// <summary><see cref="Now"/> minus the reading of the monotonic clock that it belongs to.</summary>
    public long LogTimeOffsetMs => Now.Milliseconds - _context.NowMs;

    /// <inheritdoc cref="ReplicaContext.Secret"/>
    public ClusterSecret? Secret => _context.Secret;

    /// <summary>The free bytes for publishes, and whether the cluster refuses them.</summary>
    public (long FreeBytes, bool IsFull) Space => (_capacity.FreeBytes, !IsStandby && _capacity.RefusalOfPublish(0) is not null);

    /// <inheritdoc cref="SpaceAdmission.Tightest"/>
    public IReadOnlyList<LimitOfVirtualHost> TightestLimits => _admission.Tightest;

    /// <summary>The rule that divides the disk of this node among the virtual hosts.</summary>
    public DiskShare DiskShare => _capacity.Share;

    public DiskHeadroom DiskHeadroom => _admission.Results.Headroom;

    /// <summary>Whether this server is a voter as far as it knows. Its log may be behind.</summary>
    public bool IsMember => _context.IsMember;

    /// <inheritdoc cref="ReplicaContext.IsStandby"/>
    public bool IsStandby => _context.IsStandby;

    public NodeId? Leader => _standbys.HasLostLeader ? null : Core.Leader?.Node;

    /// <inheritdoc cref="ReplicaContext.HasAppliedAll"/>
    public bool HasAppliedAll => _context.HasAppliedAll;

    /// <inheritdoc cref="StandbyMonitor.Standbys"/>
    public IReadOnlyList<StandbyStatus> Standbys => _standbys.Standbys;

    /// <summary>Whether this node was a member of the cluster and no longer is.</summary>
    public bool IsRemoved => _context.IsRemoved;

    /// <summary>The configured members that this node cannot reach, while it has no data.</summary>
    public IReadOnlyList<NodeId> WaitingFor => _bootstrap.MissingMembers;

    /// <summary>Voters that returned with an empty folder, if the others cannot elect a leader. Never modified.</summary>
    public IReadOnlyList<NodeId> LostFolders => _membership.LostFolders;

    /// <inheritdoc cref="PeerLinks.InOtherClusters"/>
    public IReadOnlyDictionary<NodeId, ClusterId> InOtherClusters => _links.InOtherClusters;

    /// <inheritdoc cref="SnapshotScheduler.FailedCheck"/>
    public string? FailedSnapshotCheck => _snapshots.FailedCheck;

    /// <inheritdoc cref="ErasureScheduler.ErasedUpTo"/>
    public LogIndex ErasedUpTo => _snapshots.Erasure.ErasedUpTo;

    /// <summary>The cluster's version after the last applied entry; 0 before the first entry.</summary>
    public int ClusterVersion => _version.Applied;

    /// <summary>The cluster version in the node's data at its start; null if it had no data.</summary>
    public int? RecoveredVersion { get; }

    /// <summary>The version of the configuration in force, committed or not; 0 while the node is uninitialised.</summary>
    public int VersionInForce => Core.Membership?.Version ?? 0;

    /// <summary>
    /// The version that peers must support; 0 while the node is uninitialised. An older version in the log is about to rise.
    /// </summary>
    public int AnnouncedVersion => VersionInForce == 0 ? 0 : Math.Max(VersionInForce, Understands.OldestServed);

    public ClusterVersions Understands => _context.Options.Understands;

    /// <summary>The random number that names this process, in handshakes and as the <see cref="OpenRun.Nonce"/>.</summary>
    public ulong Process => _context.Options.Seed;

    /// <summary>The cluster versions that each linked node supports. The dictionary is never modified, only replaced.</summary>
    public IReadOnlyDictionary<NodeId, ClusterVersions> UnderstoodByLinked => _links.UnderstoodByLinked;

    /// <summary>Whether there is work without a new input: entries that wait to be applied.</summary>
    public bool HasWork { get; private set; }

    /// <summary>Why the replica has ended by itself; null while it runs. An ended replica accepts no input.</summary>
    public ReplicaEnd? End => _context.End;

    /// <summary>Whether this leader is stopping and waits for a successor. False if all other nodes are stopping, too.</summary>
    public bool IsHandingOver => _context.HandsOver && Core.Role == Role.Leader && Core.HasPossibleSuccessor;

    public bool IsClusterIdle => _idle.IsClusterIdle;

    /// <summary>The time from the last tick to the next one, in milliseconds.</summary>
    internal int TickMs => _idle.TickMs;

    /// <summary>The nodes to which this node keeps a connection, and their addresses. Never modified in place.</summary>
    public IReadOnlyDictionary<NodeId, string> Peers => _links.Targets.Addresses;

    /// <summary>How many reads wait until their index is applied. Some of them may have ended already.</summary>
    public int ReadsToServe => _reads.ToServe;

    /// <summary>How many invalid messages and entries of peers were found.</summary>
    public long InvalidMessages => _context.InvalidMessages.Count;

    public int ElectionTimeoutMs => _context.ElectionTimeoutMs;

    /// <summary>How long a follower has not replied to this leader; null if that is less than an election timeout.</summary>
    public long? SilentMsOf(PeerProgress peer) => _links.Silence.SilentMsOf(peer);

    /// <summary>Runs one turn. Call it when there are inputs, when <see cref="HasWork"/> is true, or for a due tick.</summary>
    /// <param name="inputs">The oldest input first. Inputs that are not handled stay in the queue.</param>
    /// <param name="wallMs">Unix milliseconds of the wall clock, which may jump.</param>
    /// <returns>Why the replica has ended; null while it runs.</returns>
    public ReplicaEnd? Step(Queue<ReplicaInput> inputs, long monotonicMs, long wallMs)
    {
        if (IsClusterIdle && inputs.Count > 0)
        {
            // Update the clock first. The last tick of an idle node is too old to compute a request's deadline or timestamp.
            Handle(new ClockInput(monotonicMs, wallMs));
        }

        for (int i = 0; i < MaxInputsPerTurn && End is null && inputs.TryDequeue(out ReplicaInput? input); i++)
        {
            _stopStartedMs ??= input is StopInput ? monotonicMs : null;
            Handle(input);
        }

        if (End is null && monotonicMs >= NextTickMs)
        {
            // Skip missed ticks. A burst of ticks would end an election timeout before any message could arrive.
            _lastTickMs = Math.Max(NextTickMs, monotonicMs - TickMs);
            Handle(new TickInput(monotonicMs, wallMs));
        }

        if (End is null)
        {
            EndTurn();
        }

        return End ?? (HasStopped(monotonicMs) ? ReplicaEnd.Stopped : null);
    }

    /// <summary>Ends all requests that still wait. Called when the node is about to end.</summary>
    public void EndAllRequests()
    {
        _context.IsStopping = true;
        _requests.EndAll(RequestOutcome.Stopping);
        _membership.EndAll();
        _backups.Stop();
    }

    /// <summary>Does the work that the inputs of this turn have caused: propose, persist, send, apply, reply.</summary>
    internal void EndTurn()
    {
        // 1. Propose before Drain, so that the new entries share this turn's write and messages. The memory limit and the timer
        // propose first, because batches may use up the limit of uncommitted entries. The sender runs before the intake, because
        // the leader's own batches pass through the intake. AnnounceCommit runs last, because it has nothing to send if new
        // entries carry the commit index.
        _clocks.Update();
        _memory.Update();
        _timer.Update(isWanted: _snapshots.WantsEntry);
        _sender.Update();
        _intake.Update();
        _reports.AnnounceCommit();
        _membership.Update();

        // 2. Persist before sending: a message that must wait for the disk is tied to the last write. The other messages leave
        // before any entry is applied, so that the followers and the disk work in the meantime.
        _output.Clear();
        Core.Drain(_output);
        _persister.Persist(_output, mayBeLate: _context.MayApplyEarly && _output.Append.Count == _sender.BestEffortBatches);
        foreach (RaftMessage message in _output.SendNow)
        {
            _persister.Send(message);
        }

        foreach (LoadRequest load in _output.Loads)
        {
            _context.Stalls.Read(new PeerLoad(load));
        }

        // 3. A backup chooses its snapshot before the relay tells the disk which snapshots to keep.
        _backups.Update();
        Core.HasSpaceForStandbys = _snapshots.HasSpaceForStandbys;
        _relay.Update(_output, isDiskFull: _snapshots.MustFreeSpace, _backups.Snapshot);

        // 4. Apply, which completes operations. An entry may show that a later process of this node has replaced this process. In
        // that case all requests end here, before step 6 can serve a read.
        _context.Ports.Release();
        _reads.Update(_output);

        // The entry that opens the run waits for its commit. Only an open run on the disk tells the next process that a crash may
        // have lost deliveries.
        bool mayApplyEarly = _context.MayApplyEarly && _sender.Run != 0 && _persister.HasSpaceForAllWrites;
        HasWork = _applier.Apply(mayApplyEarly);
        if (_sender.IsReplaced && Core.OlderCopy is null)
        {
            Core.OnReplaced();
            OnOlderCopy(Core.OlderCopy!);
        }

        // 5. Step 4 has delivered messages whose payloads may be only on disk. Request these payloads before any snapshot work,
        // because installing or taking a snapshot deletes the files with the payloads.
        _contents.LoadNext();
        _relay.WritePieces(awaitsBodies: _contents.IsBusy);
        _snapshots.Update(isWanted: _backups.WantsSnapshot, isTruncating: _persister.IsTruncatingUpTo(AppliedIndex));

        // 6. Serve the reads whose index step 4 has applied. This may add a receive request to a batch, so step 7 updates
        // HasWork. After the reads, it is known whether anybody waits for the entries that step 2 has not written.
        _requests.ServeReads();
        _persister.WriteLateIfAwaited();

        // 7. Report what has changed. Update the monitor first: the update of the links asks it whether this node was removed.
        HasWork |= _monitor.Update() || _sender.HasWork || _intake.HasWork;
        _version.Report();
        if (_links.Targets.Update())
        {
            // This node was removed, so it will not learn whether its requests are committed.
            _requests.EndAll(RequestOutcome.NoLeader);
        }
    }

    /// <summary>
    /// Whether a stop is complete. A stopping node transfers leadership, and then waits for the requests that it has sent. Each
    /// of the two steps has a timeout.
    /// </summary>
    private bool HasStopped(long nowMs)
    {
        // Give the leadership transfer time for two attempts of one election timeout each. Limit the time, because the caller
        // does not wait long for the stop.
        int handOverMs = Math.Clamp(2 * ElectionTimeoutMs, 1_000, 2_000);
        bool isDone = !HasRequestsInFlight && !_sender.MustEndRun;
        return nowMs - _stopStartedMs is { } elapsedMs
            && (IsHandingOver ? elapsedMs > handOverMs : isDone || elapsedMs > handOverMs + LastRequestsMs);
    }

    private void OnTick(TickInput tick)
    {
        _context.OnTick(tick);
        Core.Tick();
        _bootstrap.OnTick();
        _membership.OnTick();
        _version.OnTick();
        _bootstrap.SetAside.OnTick(IsMember || (IsStandby && HasAppliedAll));
        _standbys.OnTick();
        _links.OnTick();
        _capacity.OnTick();
        _admission.OnTick();
        _context.Stalls.OnTick(isDiskFull: _capacity.IsExhausted);
        _persister.OnTick();
        _requests.OnTick();
        _sender.OnTick();
        _clocks.OnTick();
        _timer.OnTick();
        _lostRuns.OnTick();
        _cutOff.OnTick(_lostRuns.Contacts.LedMs);
        if (_cutOff.IsCutOff && _context.RunEndedMs is null)
        {
            _requests.EndLongPolls();
        }

        _idle.OnTick();
        _reports.OnTick();
        if (IsHandingOver)
        {
            // Retry, in case the first attempt found no successor or has timed out.
            Core.TransferLeadership(null);
        }
    }

    /// <summary>
    /// Called when the data folder turns out to be an older copy (src/RaftMQ.Consensus/README.md#old-copies). Drops the messages
    /// that wait for the disk, and ends all requests, so that clients try another node.
    /// </summary>
    private void OnOlderCopy(OlderCopy evidence)
    {
        _persister.DropMessages();
        _requests.EndAll(RequestOutcome.NoLeader);
        _context.Ports.Report(new OlderCopyDetected(evidence));
    }

    private void OnStop(bool handOver)
    {
        _context.IsStopping = true;
        Core.IsStopping = true;
        _context.HandsOver = handOver;
        if (IsHandingOver)
        {
            _context.Ports.Report(new LeaderStopping());
            Core.TransferLeadership(null);
        }
    }
}
