using RaftMQ.Consensus;
using RaftMQ.Queues;
using RaftMQ.Replica.Apply;
using RaftMQ.Replica.Batches;
using RaftMQ.Replica.Capacity;
using RaftMQ.Replica.Disk;
using RaftMQ.Replica.Events;
using RaftMQ.Replica.Formation;
using RaftMQ.Replica.Members;
using RaftMQ.Replica.Peers;
using RaftMQ.Replica.Persistence;
using RaftMQ.Replica.Requests;
using RaftMQ.Replica.Snapshots;
using RaftMQ.Storage.Identity;

namespace RaftMQ.Replica;

/// <summary>
/// One replica of the queues: the Raft core, the state machine and the requests of clients. The
/// <see cref="ReplicaDriver"/> gives it inputs with <see cref="Handle"/>, and after a few of them
/// calls <see cref="EndTurn"/>, which does everything that follows: persist, send, apply, reply.
/// </summary>
public sealed partial class QueueReplica
{
    private readonly ReplicaContext _context;
    private readonly RaftOutput _output = new();
    private readonly ApplyLoop _apply;
    private readonly ContentLoader _contents;
    private readonly DiskCapacity _capacity;
    private readonly SnapshotScheduler _snapshots;
    private readonly SnapshotRelay _relay;
    private readonly BackupReader _backups;
    private readonly EntrySources _entries;
    private readonly RequestTracker _requests;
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

    /// <summary>Continues with the content of a data folder.</summary>
    /// <param name="options">The settings.</param>
    /// <param name="identity">Cluster, node and incarnation of the folder.</param>
    /// <param name="recovered">The log. All of it is durable.</param>
    /// <param name="restored">The state from the newest snapshot, if there is one. The entries
    /// after it are applied again.</param>
    /// <param name="start">The time, for the deadlines of requests that arrive before the first
    /// tick.</param>
    /// <param name="ports">The owner of the replica.</param>
    public QueueReplica(
        ReplicaOptions options, ServerIdentity identity, RecoveredLog recovered, RestoredState? restored, ClockInput start,
        IReplicaPorts ports)
    {
        var core = new RaftCore(options.Raft with { Self = identity.Server, Seed = options.Seed }, recovered);
        _context = new ReplicaContext(options, identity, core, restored?.Machine ?? new QueueEngine(), ports);
        _context.Clock.Observe(recovered.LastTime);
        _context.UpdateTime(start);
        _contents = new ContentLoader(_context);
        _capacity = new DiskCapacity(_context);
        _snapshots = new SnapshotScheduler(_context, _capacity, _contents);
        _relay = new SnapshotRelay(_context);
        _backups = new BackupReader(_context, _snapshots);
        var peers = new PeerDirectory(_context);
        _cutOff = new CutOffDetector(_context, peers);
        _entries = new EntrySources(_context, _capacity, peers, _contents);
        _requests = new RequestTracker(_context, _entries.Own, _contents, _capacity);
        _apply = new ApplyLoop(_context, _snapshots, _requests.Operations);
        _idle = new IdleDetector(_context, _cutOff);
        _reports = new StatusReports(
            _context, _capacity, _entries.MemoryLimit, _requests.Operations, _idle, _cutOff, _entries.LostRuns, peers);
        _bootstrap = new Bootstrap(_context, peers, recovered);
        _persister = new OutputPersister(_context, _bootstrap, _capacity);
        _version = new VersionController(_context, peers, _snapshots);
        _membership = new MembershipController(_context, peers, _version);
        _messages = new PeerMessageRouter(_context, _bootstrap, _entries, _reports, _version, OnOlderCopy);
        var addresses = new AddressCheck(_context, peers);
        _links = new PeerLinks(_context, peers, addresses, _bootstrap, _entries);
        _monitor = new ClusterMonitor(_context, _bootstrap, addresses, peers);
        if (restored is not null)
        {
            _apply.Restore(restored);
        }
    }

    /// <summary>Handles one input. <see cref="EndTurn"/> does what follows from it.</summary>
    public void Handle(ReplicaInput input)
    {
        _idle.OnInput(input);
        switch (input)
        {
            case RequestInput { Request: var request }:
                Start(request);
                break;
            case PeerMessageInput peer:
                _messages.OnMessage(peer.Cluster, peer.Message);
                break;
            case PersistedInput persisted:
                _snapshots.PaddingBytes = persisted.PaddingBytes;
                _persister.OnPersisted(persisted.WriteId);
                break;
            case TickInput tick:
                OnTick(tick);
                break;
            case ClockInput now:
                _context.UpdateTime(now);
                break;
            case RequestGoneInput { Request: var request }:
                Cancel(request);
                break;
            case ApplyEntriesLoadedInput loaded:
                _apply.OnLoaded(loaded);
                break;
            case PeerEntriesLoadedInput loaded:
                Core.OnEntriesLoaded(loaded.Request, loaded.Entries);
                break;
            case SnapshotSavedInput saved:
                _snapshots.OnSaved(saved);
                break;
            case LogReleasedInput released:
                _persister.OnReleased(released.UpTo);
                break;
            case SnapshotLoadedInput loaded when BackupReader.IsForBackup(loaded.Request):
                _backups.OnLoaded(loaded);
                break;
            case SnapshotGoneInput gone when BackupReader.IsForBackup(gone.Request):
                _backups.OnSnapshotGone(gone.Request);
                break;
            case SnapshotLoadedInput loaded:
                Core.OnSnapshotLoaded(loaded.Request, loaded.Data, loaded.IsLast);
                break;
            case SnapshotGoneInput gone:
                Core.OnSnapshotGone(gone.Request);
                break;
            case SnapshotPieceSavedInput saved:
                Core.OnSnapshotPieceSaved(saved.Piece);
                break;
            case SnapshotPieceFailedInput failed:
                _relay.OnPieceFailed(failed);
                break;
            case SnapshotInstalledInput installed:
                _apply.OnSnapshotInstalled(installed.State);
                break;
            case ContentsLoadedInput loaded:
                _requests.OnLoaded(loaded.Contents);
                break;
            case LinkUpInput up:
                _links.OnLinkUp(up);
                break;
            case LinkDownInput down:
                _links.OnLinkDown(down.Server);
                break;
            case ProcessEndedInput ended:
                _links.OnProcessEnded(ended.Server);
                break;
            case PeerMetInput met:
                _links.OnPeerMet(met.Peer, met.Address);
                break;
            case StrangerInput stranger:
                _version.OnStranger(stranger);
                break;
            case AsideRemovedInput removed:
                _bootstrap.SetAside.OnRemoved(removed);
                break;
            case DiskSpaceInput space:
                _capacity.OnDiskSpace(space);
                break;
            case StopInput stop:
                OnStop(stop.HandOver);
                break;
            default:
                Invariant.Require(false, "every kind of input is handled");
                break;
        }
    }

    /// <summary>
    /// Does what follows from the inputs of this turn: persist, send, apply, reply.
    /// </summary>
    public void EndTurn()
    {
        _entries.Update();
        _reports.AnnounceCommit();
        _membership.Update();
        _output.Clear();
        Core.Drain(_output);
        _persister.Persist(_output);
        foreach (Consensus.Messages.Message message in _output.SendNow)
        {
            _persister.Send(message);
        }

        foreach (LoadRequest load in _output.Loads)
        {
            _context.Ports.AskDisk(new PeerLoad(load));
        }

        _backups.Update();
        _relay.Update(_output, isDiskFull: _snapshots.MustFreeSpace, _backups.Snapshot);
        _requests.Reads.Update(_output);
        HasWork = _apply.ApplyCommitted();
        if (_entries.Own.IsReplaced && Core.OlderCopy is null)
        {
            Core.OnReplaced();
            OnOlderCopy(Core.OlderCopy!);
        }

        _contents.LoadNext();
        _relay.WritePieces(awaitsBodies: _contents.IsBusy);
        _snapshots.Update(isWanted: _backups.WantsSnapshot, isTruncating: _persister.IsTruncatingUpTo(AppliedIndex));
        _requests.ServeReads();
        HasWork |= _monitor.Update() || _entries.Own.HasWork;
        _version.Report();
        if (_links.Targets.Update())
        {
            // This node was removed, and will not learn what the cluster decides.
            _requests.EndAll(RequestOutcome.NoLeader);
        }
    }

    /// <summary>Ends everything that still waits: the node is about to end.</summary>
    public void EndAllRequests()
    {
        _context.IsStopping = true;
        _requests.EndAll(RequestOutcome.Stopping);
        _membership.EndAll();
        _backups.Stop();
    }

    private void Start(PendingRequest request)
    {
        switch (request)
        {
            case PendingChange change:
                _membership.Start(change);
                break;
            case PendingBackup backup:
                _backups.Start(backup);
                break;
            default:
                _requests.Start(request);
                break;
        }
    }

    private void Cancel(PendingRequest request)
    {
        switch (request)
        {
            case PendingChange change:
                _membership.Cancel(change);
                break;
            case PendingBackup backup:
                _backups.Cancel(backup);
                break;
            default:
                _requests.Cancel(request);
                break;
        }
    }

    private void OnTick(TickInput tick)
    {
        _context.OnTick(tick);
        Core.Tick();
        _bootstrap.OnTick();
        _membership.OnTick();
        _version.OnTick();
        _bootstrap.SetAside.OnTick(IsMember);
        _links.OnTick();
        _capacity.OnTick();
        _persister.OnTick();
        _requests.OnTick();
        _entries.OnTick();
        _cutOff.OnTick(_entries.LostRuns.Contacts.LedMs);
        if (_cutOff.IsCutOff)
        {
            _requests.Operations.EndLongPolls();
        }

        _idle.OnTick();
        _reports.OnTick();
        if (IsHandingOver)
        {
            // Again, if the first attempt found nobody or has been given up.
            Core.TransferLeadership(null);
        }
    }

    /// <summary>
    /// The data folder is an older copy (docs/decisions/0004). Drops the messages that wait for the
    /// disk, and ends all requests, so that clients try another node.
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
