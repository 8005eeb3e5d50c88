using RaftMQ.Consensus;
using RaftMQ.Replica;
using RaftMQ.Replica.Disk;
using RaftMQ.Replica.Requests;
using RaftMQ.Simulation.Disk;
using RaftMQ.Simulation.Invariants;
using RaftMQ.Simulation.Runs;
using RaftMQ.Simulation.Traces;

namespace RaftMQ.Simulation.Cluster;

/// <summary>
/// A process on a node. The process drives a replica in turns, like <c>ReplicaHost</c> in production. Each start of the node
/// creates a new instance, so no state survives the end of the process.
/// </summary>
internal sealed class SimulatedProcess : IDisposable
{
    private const int LateTurnUs = 20_000;
    private const int LongestLateTickUs = 50_000;

    private readonly SimulatedCluster _cluster;
    private readonly Plan _plan;
    private readonly RandomSource _random;
    private readonly ReplicaFolder _folder;
    private readonly SimulatedPorts _ports;
    private readonly Queue<ReplicaInput> _inbox = new();
    private bool _turnIsDue;
    private int _requestsInFlight;

    /// <summary>Creates the replica. <see cref="Begin"/> starts the threads.</summary>
    /// <param name="random">The random numbers of the node.</param>
    /// <param name="folder">The opened data folder.</param>
    /// <param name="options">The settings of the replica.</param>
    public SimulatedProcess(
        SimulatedNode node, SimulatedCluster cluster, RandomSource random, ReplicaFolder folder, ReplicaOptions options)
    {
        (Node, Number) = (node, node.ProcessNumber);
        (_cluster, _plan, _random, _folder) = (cluster, cluster.Plan, random, folder);
        CommittedAtStart = cluster.Model.Cluster?.Committed.Last ?? 0;
        DiskThreads = new SimulatedDiskThreads(this, cluster, random, folder);
        _ports = new SimulatedPorts(this, cluster);
        Replica = new QueueReplica(options, folder.Identity, folder.Recovered, folder.Restored, node.Clocks(), _ports);
        long firstTickMs = node.Clock.MonotonicMs(cluster.Now) + random.Between(0, _plan.Replica.Raft.TickMilliseconds);
        (Replica.NextTickMs, Replica.OnInput) = (firstTickMs, _ports.OnInput);
        Nonce = options.Seed;
        if (folder.Restored is { } restored)
        {
            OnRestored(restored);
        }
    }

    public SimulatedNode Node { get; }

    /// <summary>See <see cref="SimulatedNode.ProcessNumber"/>.</summary>
    public ulong Number { get; }

    public QueueReplica Replica { get; }

    /// <summary>The nonce by which the process recognises its runs.</summary>
    public ulong Nonce { get; }

    public SimulatedDiskThreads DiskThreads { get; }

    /// <summary>The commit index of the cluster when this process started.</summary>
    public ulong CommittedAtStart { get; }

    /// <summary>The last index of the snapshot from which the state was restored; 0 for none.</summary>
    public ulong RestoredUpTo { get; private set; }

    /// <summary>Whether the process is paused. Its clocks continue.</summary>
    public bool IsPaused { get; private set; }

    /// <summary>Whether the replica was asked to stop.</summary>
    public bool IsStopping => Replica.IsStopping;

    /// <summary>Whether a snapshot transfer is in progress, and a part of the snapshot is stored.</summary>
    public bool ReceivesSnapshot => _ports.ReceivesSnapshot;

    /// <summary>The client inputs that the replica has not handled yet.</summary>
    public IReadOnlyList<ReplicaInput> WaitingForReplica => [.. _inbox.Where(input => input is ClientInput)];

    /// <summary>The number of turns so far. The replica changes only during a turn.</summary>
    public long Turns { get; private set; }

    /// <summary>When the next tick is due, in microseconds of simulated time.</summary>
    public long NextTickAt => Node.Clock.WhenMonotonic(Replica.NextTickMs);

    private bool IsTickDue => Node.Clock.MonotonicMs(_cluster.Now) >= Replica.NextTickMs;

    /// <summary>The client attempt that this input starts, or null.</summary>
    public static Attempt? AttemptOf(ReplicaInput input) => (input as RequestInput)?.Request.Owner as Attempt;

    public void Begin()
    {
        ScheduleTick();
        DiskThreads.Begin();
    }

    public void Post(ReplicaInput input)
    {
        _requestsInFlight += AttemptOf(input) is null ? 0 : 1;
        _inbox.Enqueue(input);
        ScheduleTurn();
    }

    /// <summary>Passes a client's request to the replica.</summary>
    /// <returns>The input to post if the client disconnects; null if the node has too many requests.</returns>
    public ReplicaInput? Submit(ClientRequest asked, Attempt attempt)
    {
        if (_requestsInFlight >= _plan.MaxRequests)
        {
            _cluster.Events++;
            return null;
        }

        PendingRequest request = asked.Request is { } operation ? new PendingOperation(operation) { Consumer = asked.Consumer }
            : new PendingRead<string[]>(queues => [.. queues.Queues().Select(queue => queue.Name.ToString())]);
        request.Owner = attempt;
        Post(new RequestInput(request));
        return new RequestGoneInput(request);
    }

    /// <summary>Called when the replica has completed a client's request. Checks that no request is completed twice.</summary>
    public void OnEnded(Attempt attempt)
    {
        _requestsInFlight--;
        if (attempt.HasEnded)
        {
            _cluster.Findings.Report("I22", $"node {Node.Id} ends a request twice");
        }

        attempt.HasEnded = true;
    }

    /// <summary>Called when the state was restored from a snapshot, either the node's own or the leader's.</summary>
    public void OnRestored(RestoredState state)
    {
        RestoredUpTo = state.Metadata.Last.Index.Value;
        _cluster.Situations.CountIf(QueueSituations.HasWorkLeft(state.Machine), Situation.WorkLeftInSnapshot);
        _cluster.Situations.CountIf(state.Machine.LiveRuns.Any(run => run.Nonce == Nonce), Situation.InstallInLiveRun);
    }

    public void Tick()
    {
        if (!IsPaused && IsTickDue)
        {
            RunTurn();
        }
    }

    public void Turn()
    {
        _turnIsDue = false;
        if (!IsPaused)
        {
            RunTurn();
        }
    }

    public void Pause()
    {
        IsPaused = true;
        _cluster.Trace.Record(_cluster.Now, Node.Id, TraceKind.Pause);
    }

    public void Resume()
    {
        if (!IsPaused)
        {
            return;
        }

        IsPaused = false;
        _cluster.Trace.Record(_cluster.Now, Node.Id, TraceKind.Resume);
        ScheduleTurn();
        DiskThreads.Begin();
        if (IsTickDue)
        {
            RunTurn();
        }
    }

    /// <summary>Asks the process to stop gracefully, as an operator does before a restart.</summary>
    public void Stop(bool handOver)
    {
        if (!IsStopping)
        {
            _cluster.Trace.Record(_cluster.Now, Node.Id, TraceKind.Stop, handOver ? 1 : 0);
            Post(new StopInput(handOver));
        }
    }

    /// <summary>Kills the process if a graceful stop is in progress.</summary>
    public void FinishStopping()
    {
        if (IsStopping || _inbox.Any(input => input is StopInput))
        {
            Node.Kill(powerIsLost: false);
        }
    }

    /// <summary>Makes the replica respond to all pending requests, because the process ends.</summary>
    public void EndRequests()
    {
        try
        {
            Replica.EndAllRequests();
        }
        catch (Exception e)
        {
            _cluster.Findings.Report("I22", $"node {Node.Id} cannot end its requests: {e}");
        }
    }

    public void Dispose()
    {
        DiskThreads.Dispose();
        _folder.Dispose();
    }

    private void RunTurn()
    {
        IReadOnlyDictionary<NodeId, string> peers = Replica.Peers;
        long tickDueMs = Replica.NextTickMs;
        ReplicaEnd? end = null;
        bool crashed = false;
        Turns++;
        try
        {
            Replica.MaxInputsPerTurn = Node.AppliesNow(_plan.Settings.ShortensTurns) ? 1 : _plan.MaxInputsPerTurn;
            end = Replica.Step(_inbox, Node.Clock.MonotonicMs(_cluster.Now), Node.Clock.WallMs(_cluster.Now));
        }
        catch (SimulatedCrashException)
        {
            crashed = true;
        }
        catch (Exception e)
        {
            _cluster.Findings.Report("I22", $"node {Node.Id} ends: {e}");
            return;
        }

        _cluster.Model.Observe(Node, isWhole: !crashed && Replica.End is null);
        if (crashed)
        {
            Node.Kill(powerIsLost: false);
            return;
        }

        if (Replica.NextTickMs != tickDueMs)
        {
            ScheduleTick();
        }

        if (!ReferenceEquals(peers, Replica.Peers))
        {
            _cluster.Network.SetPeers(Node);
        }

        if (end is { } reason)
        {
            Node.OnReplicaEnded(reason);
            return;
        }

        Node.RecordReturn();
        if (_inbox.Count > 0 || Replica.HasWork)
        {
            ScheduleTurn();
        }
    }

    private void ScheduleTurn()
    {
        if (!_turnIsDue && !IsPaused)
        {
            _turnIsDue = true;
            int longest = Node.AppliesNow(_plan.Settings.DelaysTurns) ? LateTurnUs : _plan.MaxTurnDelayUs;
            _cluster.Schedule.Add(_cluster.Now + 2 + _random.Below(longest), EventKind.Turn, Node.Id, process: Number);
        }
    }

    private void ScheduleTick()
    {
        long due = Math.Max(_cluster.Now + 1, Node.Clock.WhenMonotonic(Replica.NextTickMs));
        long late = Node.AppliesNow(_plan.Settings.DelaysTicks) ? _random.Between(1, LongestLateTickUs) : 0;
        _cluster.Schedule.Add(due + late, EventKind.Tick, Node.Id, process: Number);
    }
}
