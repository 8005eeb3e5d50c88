using RaftMQ.Queues.Consumers;
using RaftMQ.Replica.Requests;
using RaftMQ.Simulation.Histories;
using RaftMQ.Simulation.Runs;
using RaftMQ.Simulation.Traces;

namespace RaftMQ.Simulation.Cluster;

/// <summary>All clients of a simulation, and all their operations.</summary>
internal sealed partial class Clients
{
    private readonly SimulatedCluster _cluster;
    private readonly SimulatedClient[] _clients;
    private readonly List<Operation> _operations = [];
    private readonly StreamReaders? _readers;
    private int _lastNumber;
    private long _moment;

    public Clients(SimulatedCluster cluster, Plan plan)
    {
        _cluster = cluster;
        Requests = new RequestMix(cluster, plan);
        _readers = Requests.Topology.Stream is { } stream
            ? new StreamReaders(cluster, stream, plan.Random.Fork(Purpose.Clients).Fork(5))
            : null;
        _clients = [.. Enumerable.Range(0, plan.Clients).Select(id => new SimulatedClient(cluster, plan, id))];
    }

    public RequestMix Requests { get; }

    public IReadOnlyList<Operation> Operations => _operations;

    /// <summary>Requests that must get a reply after the faults have ended.</summary>
    public Probes Probes { get; } = new();

    /// <summary>Whether clients send random requests, and abandon a request when it times out.</summary>
    public bool MayAsk { get; set; } = true;

    /// <summary>Whether clients only drain the queues.</summary>
    public bool Drain { get; set; }

    public bool MayBegin => MayAsk || Drain || Probes.Left > 0;

    public bool AnyWaits => _clients.Any(client => client.IsWaiting);

    public SimulatedClient this[int id] => _clients[id];

    public void BeginAll()
    {
        foreach (SimulatedClient client in _clients)
        {
            client.ScheduleAction(client.Think());
        }
    }

    /// <summary>Abandons the operations that wait for any node outside <paramref name="nodes"/>.</summary>
    public void KeepOnly(IReadOnlyCollection<SimulatedNode> nodes)
    {
        foreach (SimulatedClient client in _clients)
        {
            if (client.IsWaiting && !nodes.Any(node => node.Id == client.WaitsFor))
            {
                client.LeaveOpen();
            }
        }
    }

    /// <summary>
    /// Queues one probe of each request kind for each of these nodes. <see cref="Probe.Leader"/> stands for the current leader.
    /// </summary>
    public void BeginProbes(IEnumerable<int> nodes)
    {
        foreach (int node in nodes)
        {
            foreach (Func<ClientRequest> draw in Requests.Probes)
            {
                Probes.Add(new Probe(node, draw));
            }
        }

        StartOver();
    }

    /// <summary>From now on, clients only receive the remaining messages.</summary>
    public void BeginDrain()
    {
        Drain = true;
        StartOver();
    }

    public int NextNumber() => ++_lastNumber;

    /// <summary>
    /// Checks that a process that stopped gracefully has responded to all its clients. Up to <paramref name="kept"/> clients may
    /// still wait: the replica is being replaced, and the new replica takes over their requests.
    /// </summary>
    public void RequireResponse(SimulatedNode node, int kept)
    {
        _cluster.Findings.Checks++;
        int waiting = _clients.Count(client => client.WaitsFor == node.Id);
        if (waiting > kept)
        {
            _cluster.Findings.Report("I22", $"node {node.Id} has ended in order and left {waiting} clients without a response");
        }
    }

    public Operation Begin(SimulatedClient client, ClientRequest request, SimulatedNode node)
    {
        var operation = new Operation
        {
            Number = _operations.Count + 1,
            Client = client.Number,
            Request = request.Request,
            Process = (node.Id, node.ProcessNumber),
            InvokedAt = ++_moment,
        };
        _operations.Add(operation);
        _readers?.MayRead(node);
        _cluster.Trace.Record(
            _cluster.Now, node.Id, TraceKind.Ask, operation.Number, (long)(request.Request?.Kind ?? default), client.Number);
        _cluster.Trace.Add(request.Request?.Encoded ?? default);
        return operation;
    }

    public void OnEnded(PendingOperation request, Attempt attempt, SimulatedNode node)
    {
        OperationResult result = request.Result;
        Count(result, attempt, node);
        if (request.Request is ReceiveRequest { EarlySession: not 0 } && result.Messages is [var message])
        {
            bool isCommitted = result.Index <= node.Replica!.Core.CommitIndex.Value;
            _cluster.Model.Outputs.OnDelivered(node, message.Delivery, () => isCommitted);

            // A crash may still lose the request, so the checks of the history must not rely on it.
            result = isCommitted ? result : new OperationResult(RequestOutcome.OutcomeUnknown, result.Leader);
        }

        if (request.IsBestEffort && result.Outcome == RequestOutcome.Replied)
        {
            _cluster.Model.Outputs.OnBestEffortResult(node, request.Request, result.Index, attempt.CommittedBefore);

            // The request may be in no entry, or in one that a crash loses.
            result = new OperationResult(RequestOutcome.OutcomeUnknown, result.Leader);
        }

        _cluster.Model.Outputs.RequireCommitted(node, result.Index, "a result");
        if (attempt.IsAwaited && result.Outcome == RequestOutcome.Replied)
        {
            (attempt.Operation.Result, attempt.Operation.Index) = (result, result.Index);
        }

        OnEnded(attempt, EndingOf(result.Outcome));
    }

    public void OnEnded(PendingRead<string[]> request, Attempt attempt, SimulatedNode node)
    {
        ReadResult<string[]> result = request.Result;
        _cluster.Model.Outputs.RequireCommitted(node, result.Index, "a read");
        if (result.Outcome == RequestOutcome.Replied && result.Index < attempt.CommittedBefore)
        {
            _cluster.Findings.Report(
                "I13", $"node {node.Id} reads at index {result.Index}; {attempt.CommittedBefore} was committed before the read");
        }

        if (attempt.IsAwaited && result.Outcome == RequestOutcome.Replied)
        {
            (attempt.Operation.Queues, attempt.Operation.Index) = (result.Value, result.Index);
            bool outlived = attempt.LeaderBefore is { } before && before.Term < node.Replica!.Core.CurrentTerm
                && before.Server != node.Replica.Core.Leader;
            if (outlived)
            {
                _cluster.Situations.Count(Situation.ReadOutlivedLeader);
            }
        }

        OnEnded(attempt, EndingOf(result.Outcome));
    }

    private static Ending EndingOf(RequestOutcome outcome) => outcome switch
    {
        RequestOutcome.Replied => Ending.Replied,
        RequestOutcome.OutcomeUnknown => Ending.Unknown,
        _ => Ending.NotDone,
    };

    public void OnEnded(Attempt attempt, Ending ending)
    {
        if (!attempt.IsAwaited)
        {
            return;
        }

        attempt.IsAwaited = false;
        Operation operation = attempt.Operation;
        operation.Ending = ending;
        operation.EndedAt = ++_moment;
        _cluster.Trace.Record(
            _cluster.Now, attempt.Node, TraceKind.Response, operation.Number, (long)ending,
            (long)operation.Result.Reply.Refusal, (long)operation.Index);
        foreach (ReceivedMessage message in operation.Result.Messages ?? [])
        {
            _cluster.Trace.Add(message.Content.Body);
        }

        attempt.Client.OnEnded(ending);
    }

    public void Abandon(Attempt attempt)
    {
        attempt.IsAwaited = false;
        _cluster.Trace.Record(_cluster.Now, attempt.Node, TraceKind.GiveUp, attempt.Operation.Number, c: attempt.Client.Number);
    }

    /// <summary>
    /// Called when a process has ended. The clients that waited for the process notice that their connections are closed.
    /// </summary>
    public void OnNodeEnded(SimulatedNode node)
    {
        foreach (SimulatedClient client in _clients)
        {
            client.OnNodeEnded(node.Id);
        }
    }

    private void StartOver()
    {
        foreach (SimulatedClient client in _clients)
        {
            client.StartOver();
        }
    }
}
