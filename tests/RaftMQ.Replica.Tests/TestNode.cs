using System.Runtime.CompilerServices;
using System.Text;
using RaftMQ.Consensus;
using RaftMQ.Queues;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Publishes;
using RaftMQ.Replica.Capacity;
using RaftMQ.Replica.Disk;
using RaftMQ.Replica.Events;
using RaftMQ.Replica.Peers;
using RaftMQ.Replica.Requests;
using RaftMQ.Simulation.Disk;
using RaftMQ.Storage;
using RaftMQ.Storage.Files;
using RaftMQ.Storage.Identity;
using RaftMQ.Storage.Wal;

namespace RaftMQ.Replica.Tests;

/// <summary>One node of the test cluster. It has a log and a replica while it runs. Its disk survives restarts.</summary>
internal sealed class TestNode(TestCluster cluster, uint id, ReplicaOptions options) : IReplicaPorts
{
    private readonly HashSet<uint> _links = [];
    private readonly Queue<IReadOnlyList<ReceivedMessage>> _popped = new();
    private readonly Queue<ReplicaInput> _waiting = new();
    private readonly Queue<DiskWork> _heldReads = new();
    private WriteAheadLog? _log;
    private DiskWorkers? _disk;
    private QueueReplica? _replica;
    private ServerIdentity _identity;
    private bool _dirty;
    private long _lastTickMs;
    private readonly ConditionalWeakTable<PendingRequest, TestNode> _completed = [];
    private readonly List<DiskWork> _laterWrites = [];

    public static WalOptions WalOptions { get; } = new() { SegmentBytes = 64 * 1024, MaxPayloadBytes = 16 * 1024 };

    public uint Id { get; } = id;

    public SimulatedDisk Disk { get; private set; } = new((ulong)id);

    /// <summary>The size of the folder without the freed files that wait for reuse. An idle disk deletes these files.</summary>
    public long NeededDiskBytes => Disk.UsedBytes - (WalOptions.SegmentBytes * (long)Math.Max(
        0, Disk.List().Count(name => name.EndsWith(".spare", StringComparison.Ordinal)) - WalOptions.SpareSegments - 1));

    /// <summary>The size limit of the folder from the next start on; null for the whole disk.</summary>
    public long? DiskBudgetBytes { get; set; }

    /// <summary>The cluster versions that the node supports from the next start on.</summary>
    public ClusterVersions Understands { get; set; } = ClusterVersions.OfThisProgram;

    /// <summary>The memory budget and the heap from the next start on.</summary>
    public long MemoryBudgetBytes { get; set; } = long.MaxValue;

    public Heap Heap { get; set; } = Heap.Unlimited;

    public bool IsRunning => _replica is not null;

    public QueueReplica Replica => _replica!;

    public List<ReplicaEvent> Reports { get; } = [];

    /// <summary>The bodies of the direct replies. They all go to the session with id 1.</summary>
    public List<string> Replies { get; } = [];

    /// <summary>Damage that was found at the start and does not prevent it.</summary>
    public List<string> Damage { get; } = [];

    /// <summary>How far the wall clock of this node is ahead of the others.</summary>
    public long WallAheadMs { get; set; }

    public TickInput Clocks => new(cluster.NowMs, 1_700_000_000_000 + cluster.NowMs + WallAheadMs);

    /// <summary>Whether the owner of the replica would close its client connections now.</summary>
    public bool IsCutOff => cluster.NowMs >= Replica.ServesUntilMs;

    /// <summary>A paused node gets no ticks. Its inputs wait until the pause ends.</summary>
    public bool IsPaused
    {
        get;
        set
        {
            field = value;
            while (!value && _waiting.TryDequeue(out ReplicaInput? input))
            {
                Handle(input);
            }
        }
    }

    /// <summary>While held, the disk completes nothing.</summary>
    public bool DiskIsHeld { get; set; }

    /// <summary>Whether a write misses the sync that an earlier write has begun, as with a real log thread.</summary>
    public bool SyncBeginsAtOnce { get; set; }

    public bool HasDiskWork => _disk!.HasWork;

    /// <summary>While held, the disk writes, but completes no read of entries or messages.</summary>
    public bool ReadsAreHeld
    {
        get;
        set
        {
            field = value;
            while (!value && _heldReads.TryDequeue(out DiskWork? read))
            {
                _disk!.Post(read);
            }
        }
    }

    /// <summary>The size of a step of a snapshot from the next start on; null for the default.</summary>
    public int? SnapshotStepBytes { get; set; }

    /// <summary>While held, snapshots make no progress.</summary>
    public bool UpkeepIsHeld { get; set; }

    /// <summary>
    /// Whether the log thread reports durable entries only after the other disk thread has reported their consequences.
    /// </summary>
    public bool ReportsLogLast { get; set; }

    /// <summary>How many snapshots the replica has asked its disk for.</summary>
    public int SnapshotsAsked { get; private set; }

    public void Start()
    {
        IFileSystem files = DiskBudgetBytes is { } budget ? new BudgetedFileSystem(Disk, budget, WalOptions.ReserveBytes) : Disk;
        WalOptions wal = WalOptions with { TailBytes = Math.Min(WalOptions.TailBytes, options.Raft.TailBytes) };
        ReplicaFolder folder = ReplicaFolder.Open(
            files, new NodeId(Id), wal, cluster.DrawId, null, understands: Understands, heap: Heap);
        _identity = folder.Identity;
        _log = folder.Log;
        _disk = new DiskWorkers(files, folder, stepBytes: SnapshotStepBytes);
        Damage.AddRange(folder.Damage);
        _replica = new QueueReplica(
            options with
            {
                MemoryBudgetBytes = MemoryBudgetBytes,
                Heap = Heap,
                Understands = Understands,
                Seed = cluster.DrawId(),
                FreshCluster = new ClusterId(new UInt128(cluster.DrawId(), cluster.DrawId()))
            }, _identity, folder.Recovered,
            folder.Restored, Clocks, this);
        _dirty = true;
    }

    /// <summary>Kills the node between two steps, like kill -9. Data that was not synced may or may not be on disk.</summary>
    /// <param name="isNoticed">Whether the other nodes notice the kill before the restart.</param>
    public void Kill(bool isNoticed = true)
    {
        ulong process = _replica?.Process ?? 0;
        _replica = null;
        _log = null;
        _links.Clear();
        _popped.Clear();
        Disk.Crash();
        foreach (TestNode other in cluster.Running.Where(_ => isNoticed))
        {
            other.LoseLink(this);
            other.Handle(new ProcessEndedInput(_identity.Server, process));
        }
    }

    public void Wipe()
    {
        Disk = new SimulatedDisk(cluster.DrawId());
    }

    /// <summary>Sets the folder aside, as a real node does after damage.</summary>
    public string? SetAside() => DamagedFolder.SetAside(Disk, new NodeId(Id), options, WalOptions, "a byte is wrong");

    /// <summary>Replaces the disk, for example with a disk that was taken out before.</summary>
    public void UseDisk(SimulatedDisk disk) => Disk = disk;

    public void LoseLink(TestNode peer)
    {
        if (_links.Remove(peer.Id) && IsRunning)
        {
            Handle(new LinkDownInput(peer._identity.Server));
        }
    }

    public void UpdateLinks()
    {
        foreach (TestNode other in cluster.Nodes.Where(other => other.Id != Id))
        {
            bool canLink = cluster.IsLinked(Id, other.Id);
            bool sameCluster = canLink && (!other._identity.Cluster.IsSet || !_identity.Cluster.IsSet
                || other._identity.Cluster == _identity.Cluster);
            if (canLink && !_links.Contains(other.Id))
            {
                Handle(new PeerMetInput(other.Replica.Identity));
                if (sameCluster)
                {
                    _links.Add(other.Id);
                    Handle(new LinkUpInput(other._identity.Server, other.Understands));
                }
            }
            else if (canLink && !sameCluster)
            {
                _links.Remove(other.Id);
            }
            else if (!canLink)
            {
                // A partition is not noticed. Only the end of a process is noticed at once.
                _links.Remove(other.Id);
            }
        }
    }

    public void Handle(ReplicaInput input)
    {
        if (IsPaused)
        {
            _waiting.Enqueue(input);
        }
        else if (IsRunning && _replica!.End is null)
        {
            _replica.Handle(input);
            _dirty = true;
        }
    }

    /// <summary>Gives the replica a tick. An idle cluster gets fewer.</summary>
    public void Tick()
    {
        if (!IsPaused && (!Replica.IsClusterIdle || cluster.NowMs - _lastTickMs >= Replica.TickMs))
        {
            _lastTickMs = cluster.NowMs;
            Handle(Clocks);
        }
    }

    /// <summary>Ends the turn and lets the disk complete what it was given.</summary>
    /// <returns>Whether anything happened.</returns>
    public bool EndTurn()
    {
        if (_replica!.End is { } end)
        {
            end.ShouldBe(ReplicaEnd.ClusterAbandoned);
            StartWithEmptyFolder();
            return true;
        }

        bool moved = _dirty || _replica.HasWork;
        if (moved)
        {
            _dirty = false;
            _replica.EndTurn();
            while (_popped.TryDequeue(out IReadOnlyList<ReceivedMessage>? messages))
            {
                Submit(Ask.Accept([.. messages.Select(message => message.Delivery)]));
            }
        }

        if (!DiskIsHeld && _disk!.HasWork)
        {
            DoDiskWork();
            moved = true;
        }

        _identity = _replica.Identity;
        return moved;
    }

    public PendingOperation Submit(QueueRequest asked)
    {
        var request = new PendingOperation(asked);
        Handle(new RequestInput(request));
        return request;
    }

    /// <summary>Whether the client has the result. On a single node, a request ends before its result may leave.</summary>
    public bool HasCompleted(PendingRequest request) => _completed.TryGetValue(request, out _);

    public PendingChange Change(ClusterChange change)
    {
        var request = new PendingChange(change);
        Handle(new RequestInput(request));
        return request;
    }

    /// <summary>Reads the names of all queues.</summary>
    public PendingRead<string[]> AskQueues()
    {
        PendingRead<string[]> request = Ask.Queues();
        Handle(new RequestInput(request));
        return request;
    }

    /// <summary>Lets the disk be idle for a moment, so that it checks its free space again.</summary>
    public void RestDisk()
    {
        var done = new List<ReplicaInput>();
        _disk!.WorkInBackground(isTick: true, done);
        done.ForEach(Handle);
    }

    public string Describe() =>
        IsRunning
            ? $"node {Id}: {Replica.Core.Role} term {Replica.Core.CurrentTerm} leader {Replica.Core.Leader} log "
                + $"{Replica.Core.Log.Last} commit {Replica.Core.CommitIndex} "
                + $"applied {Replica.AppliedIndex} member {Replica.IsMember} cluster {Replica.Identity.Cluster.IsSet}; "
                + $"{string.Join(" | ", Reports.TakeLast(4))}"
            : $"node {Id}: down";

    /// <summary>Lets the disk complete what it was given, also while it is held.</summary>
    public void DoDiskWork()
    {
        var done = new List<ReplicaInput>();
        _disk!.Do([], done);
        while (!UpkeepIsHeld && _disk.WorkInBackground(isTick: false, done))
        {
        }

        _laterWrites.ForEach(_disk.Post);
        _laterWrites.Clear();
        foreach (ReplicaInput input in done.OrderBy(input => ReportsLogLast && input is PersistedInput))
        {
            Handle(input);
        }
    }

    private void StartWithEmptyFolder()
    {
        _log!.Dispose();
        DataFolder.Discard(Disk);
        foreach (TestNode other in cluster.Running.Where(other => other.Id != Id))
        {
            other.LoseLink(this);
        }

        _links.Clear();
        Start();
    }

    bool IReplicaPorts.Send(PeerMessage message)
    {
        if (!_links.Contains(message.To.Node.Value))
        {
            return false;
        }

        cluster.Send(message, _replica is null ? _identity.Cluster : _replica.Identity.Cluster);
        return true;
    }

    void IReplicaPorts.AskDisk(DiskWork work)
    {
        SnapshotsAsked += work is SnapshotSave ? 1 : 0;
        if (ReadsAreHeld && work is ContentLoad or ApplyLoad or PeerLoad)
        {
            _heldReads.Enqueue(work);
        }
        else if (SyncBeginsAtOnce && work is LogWrite && HasDiskWork)
        {
            _laterWrites.Add(work);
        }
        else
        {
            _disk!.Post(work);
        }
    }

    void IReplicaPorts.Complete(PendingRequest request)
    {
        request.HasEnded.ShouldBeTrue();
        _completed.TryAdd(request, this).ShouldBeTrue("a request is completed once");
        if (request is PendingOperation { Request.Key.IsEmpty: true, Result.Messages: { Count: > 0 } messages })
        {
            _popped.Enqueue(messages);
        }
    }

    void IReplicaPorts.Identify(ServerIdentity identity)
    {
    }

    void IReplicaPorts.Reply(in DirectReply reply) => Replies.Add(Encoding.UTF8.GetString(reply.Content.Body.Span));

    uint IReplicaPorts.SessionAwaiting(Utf8Text replyName) => 1;

    void IReplicaPorts.Report(ReplicaEvent happened) => Reports.Add(happened);
}
