using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Results;
using RaftMQ.Replica;
using RaftMQ.Replica.Requests;
using RaftMQ.Simulation.Checkers;
using RaftMQ.Simulation.Histories;
using RaftMQ.Simulation.Runs;

namespace RaftMQ.Simulation.Cluster;

/// <summary>
/// A client with one operation at a time. The client may give up, retry at another node with the same key, resend an old request,
/// or use the key of another request. The client settles the messages that it receives, or dies while holding them. After an
/// unknown result the client gets a new id, because the old operation may still take effect.
/// </summary>
internal sealed class SimulatedClient
{
    private const long LastPatienceUs = 60_000_000;
    private const int Connections = 2;
    private const int Devices = 2;

    private readonly SimulatedCluster _cluster;
    private readonly Plan _plan;
    private readonly RandomSource _random;
    private readonly int _id;
    private readonly bool _misbehaves;
    private readonly bool _isImpatient;
    private readonly bool _usesKeys;
    private readonly int _attempts;
    private readonly ClientSettles _settles;
    private readonly SimulatedDevice? _device;
    private ClientRequest? _request;
    private ClientRequest? _responded;
    private Attempt? _inFlight;
    private PendingGone? _pending;
    private SimulatedSession? _session;
    private Probe? _probe;
    private ulong _turn;
    private int _attemptsLeft;
    private int _node;

    public SimulatedClient(SimulatedCluster cluster, Plan plan, int id)
    {
        _cluster = cluster;
        _plan = plan;
        _id = id;
        _random = plan.Random.Fork(Purpose.Client + (ulong)id);
        (bool impatient, bool misbehaves) = (_random.Percent(30), _random.Percent(20));
        _usesKeys = _random.Percent(60);
        _attempts = _random.OneOf<int>([0, 1, 3]);
        _isImpatient = impatient && plan.IsOn(FaultKind.Clients);
        _misbehaves = (misbehaves || plan.Settings.HasShortKeyWindow) && plan.IsOn(FaultKind.Clients);
        _usesKeys |= _misbehaves && plan.Settings.HasShortKeyWindow;
        _settles = new ClientSettles(cluster, _random, _usesKeys);
        bool hasDevice = id < Devices && plan.Random.Fork(Purpose.Clients).Fork(6).Percent(20);
        _device = hasDevice ? new SimulatedDevice(cluster, id, _random.Fork(1)) : null;
        Number = -id;
    }

    /// <summary>The client id, which changes after every unknown result.</summary>
    public int Number { get; private set; }

    public bool IsWaiting => _inFlight is not null;

    /// <summary>The node that the client waits for; 0 if the client is not waiting.</summary>
    public int WaitsFor => _inFlight?.Node ?? 0;

    /// <summary>The input to send to a node when the client disconnects.</summary>
    private sealed record PendingGone(SimulatedNode Node, ulong ProcessNumber, ReplicaInput Gone);

    public long Think() => 100 + _random.Exponential(_cluster.Clients.Drain ? 300 : _plan.ThinkUs);

    public void ScheduleAction(long wait) => _cluster.Schedule.Add(_cluster.Now + wait, EventKind.Client, _id, process: ++_turn);

    /// <summary>Starts a new operation, or abandons the current operation.</summary>
    public void Act(in ScheduledEvent due)
    {
        if (due.ProcessNumber != _turn)
        {
            return;
        }

        if (_inFlight is null && _cluster.Clients.MayBegin)
        {
            Begin();
        }
        else if (_inFlight is not null && _cluster.Clients.MayAsk)
        {
            // In the liveness phase, clients never give up.
            GiveUp();
        }
    }

    /// <summary>Called when the current operation has ended. Schedules a retry or the next operation.</summary>
    public void OnEnded(Ending ending)
    {
        bool isInDoubt = ending is Ending.Unknown or Ending.Open;
        bool isDone = ending == Ending.Replied && _inFlight!.Operation.Result.Reply.Refusal == Refusal.None;
        if (isDone && _inFlight!.Operation.Result.Messages is { Count: > 0 } messages)
        {
            var receive = (Receive)RequestIdentity.Read(_request!.Request!.Encoded).ReadOperation();
            _settles.Plan(receive, messages, _cluster.Nodes[_inFlight.Node].Replica?.Machine.LastTimeMs);
        }

        _session?.OnEnded(_request!, ending);
        _device?.OnEnded(_request!, ending, _inFlight!.Operation.Result.Reply.Refusal);
        (_inFlight, _pending) = (null, null);
        if (_probe is { } probe)
        {
            _cluster.Clients.Probes.OnEnded(probe, ending);
            _probe = null;
        }

        bool mayAgain = _request!.HasKey && ending != Ending.Replied && _attemptsLeft-- > 0 && _cluster.Clients.MayAsk;
        if (mayAgain)
        {
            _node = 0;
            ScheduleAction(5 * Think());
            return;
        }

        if (ending == Ending.Replied && _request.HasKey)
        {
            Remember(_request, isDone);
        }

        _request = null;
        if (isInDoubt)
        {
            Rename();
        }

        ScheduleAction(ending == Ending.Replied ? Think() : 5 * Think());
    }

    /// <summary>Called when the process of a node has ended, which closes the connections to the node.</summary>
    public void OnNodeEnded(int node)
    {
        if (_inFlight?.Node == node)
        {
            LeaveOpen();
        }

        _node = _node == node ? 0 : _node;
    }

    /// <summary>Abandons the current operation without a result.</summary>
    public void LeaveOpen()
    {
        _cluster.Clients.Abandon(_inFlight!);
        OnEnded(Ending.Open);
    }

    /// <summary>Drops the planned request, so that the client joins the next phase.</summary>
    public void StartOver()
    {
        if (!IsWaiting)
        {
            _request = null;
            ScheduleAction(Think());
        }
    }

    private void Begin()
    {
        if (_cluster.Clients.Probes.TryTake(out Probe? probe))
        {
            int node = probe.Node == Probe.Leader
                ? SimulatedCluster.LeaderOf(_cluster.Nodes.Where(each => _cluster.MayServe(each.Id)))?.Id ?? 0 : probe.Node;
            (_probe, _node, _request, _attemptsLeft) = (probe, node, probe.Draw(), 0);
        }
        else if (_node == 0 || !_cluster.MayServe(_node) || _random.Percent(10))
        {
            _node = PickNode();
        }

        if (_node == 0 || !_cluster.MayServe(_node))
        {
            if (_probe is not null)
            {
                _cluster.Clients.Probes.OnEnded(_probe, Ending.NotDone);
                (_probe, _request) = (null, null);
            }

            ScheduleAction(100_000);
            return;
        }

        if (_request is null)
        {
            _request = NextRequest();
            _attemptsLeft = _attempts;
        }

        if (_request is null)
        {
            ScheduleAction(5_000);
            return;
        }

        if (Number <= 0)
        {
            Rename();
        }

        Ask(_cluster.Nodes[_node], _request);
    }

    private ClientRequest? NextRequest()
    {
        if (_settles.Next() is { } settle)
        {
            return settle;
        }

        if (!_cluster.Clients.MayAsk)
        {
            return _cluster.Clients.Drain ? _cluster.Clients.Requests.DrawRemaining(_random) : null;
        }

        if ((NextOfDevice() ?? NextOfSession()) is { } ofSession)
        {
            return ofSession;
        }

        bool comesLate = _misbehaves && _responded is not null && _random.Percent(8);
        if (comesLate)
        {
            return _responded;
        }

        if (_misbehaves && _random.Percent(3))
        {
            // Use a new client id, because the checks assume that a client never sends different requests with the same key.
            Rename();
            return _cluster.Clients.Requests.DrawWithUsedKey(_random) ?? _cluster.Clients.Requests.Draw(_random, _usesKeys);
        }

        return _cluster.Clients.Requests.Draw(_random, _usesKeys);
    }

    /// <summary>
    /// Returns the next request of the client's session, or null. A client sometimes opens a session with a consumer. All
    /// requests of a session go to the same node.
    /// </summary>
    private ClientRequest? NextOfSession()
    {
        if (_session is { IsOpen: true } session)
        {
            if (!_cluster.MayServe(session.Node) || _random.Percent(50))
            {
                return null;
            }

            _node = session.Node;
            return session.Next();
        }

        // Only sessions get early deliveries, and only on a single node.
        int percent = _plan.InitialNodes == 1 ? 10 : 3;
        _session = _random.Percent(percent) ? new SimulatedSession(_cluster, _cluster.Nodes[_node].Process!, _random) : null;
        return _session?.Next();
    }

    /// <summary>Returns the next request of the client's MQTT device, or null. A device stays with a node that serves.</summary>
    private ClientRequest? NextOfDevice()
    {
        if (_device is null || _random.Percent(30))
        {
            return null;
        }

        if (_random.Percent(20))
        {
            _node = PickNode();
            return _device.NextReading();
        }

        _node = _device.Node != 0 && _cluster.MayServe(_device.Node) ? _device.Node : _node;
        return _device.Next(_cluster.Nodes[_node].Process!);
    }

    private void Ask(SimulatedNode node, ClientRequest request)
    {
        // Several clients share a connection, so that the connection has several requests in flight.
        request = request with { Request = request.Request is { } own ? OnConnection(own) : null };
        Operation operation = _cluster.Clients.Begin(this, request, node);
        Consensus.RaftCore core = node.Replica!.Core;
        var attempt = new Attempt(operation, this, node.Id)
        {
            LeaseEndsMs = request.LeaseEndsMs > node.Replica.Machine.LastTimeMs ? request.LeaseEndsMs : null,
            CommittedBefore = _cluster.Model.Cluster?.Committed.Last ?? 0,
            LeaderBefore = core.Leader is { } leader ? (leader, core.CurrentTerm) : null,
        };
        _inFlight = attempt;
        bool loses = _isImpatient && _cluster.Clients.MayAsk && _random.Percent(40);
        ScheduleAction(loses ? 5_000 + _random.Exponential(1_000_000) : LastPatienceUs);
        ReplicaInput? gone = node.Submit(request, attempt);
        if (gone is null)
        {
            _cluster.Clients.OnEnded(attempt, Ending.NotDone);
            return;
        }

        _pending = new PendingGone(node, node.ProcessNumber, gone);
    }

    /// <summary>
    /// Abandons the current operation after a timeout. Usually the client also closes its connection, so that the node notices.
    /// </summary>
    private void GiveUp()
    {
        if (_pending is { } pending && pending.Node.ProcessNumber == pending.ProcessNumber && _random.Percent(70))
        {
            pending.Node.Post(pending.Gone);
        }

        LeaveOpen();
    }

    /// <summary>
    /// Stores a request, so that the client can resend it later. Publishes are not stored if keys expire quickly: the resent
    /// publish could be executed again, and a duplicate message would confuse the checks. Other requests, such as creating a
    /// topic or receiving a message, are harmless to execute twice.
    /// </summary>
    private void Remember(ClientRequest request, bool isDone)
    {
        if (!_plan.Settings.HasShortKeyWindow)
        {
            _responded = request;
        }
        else if (isDone && request.Request?.Kind is not (OperationKind.Publish or OperationKind.Transaction))
        {
            _responded ??= request;
        }
    }

    private QueueRequest OnConnection(QueueRequest request) =>
        request with { Client = request.Client with { Connection = _id % Connections } };

    private void Rename() => Number = _cluster.Clients.NextNumber();

    private int PickNode()
    {
        int first = 1 + _random.Below(_plan.Nodes);
        for (int i = 0; i < _plan.Nodes; i++)
        {
            int node = 1 + ((first + i) % _plan.Nodes);
            if (_cluster.MayServe(node))
            {
                return node;
            }
        }

        return 0;
    }
}
