using System.Collections;
using RaftMQ.Consensus;
using RaftMQ.Simulation.Faults;
using RaftMQ.Simulation.Invariants;
using RaftMQ.Simulation.Runs;
using RaftMQ.Simulation.Traces;

namespace RaftMQ.Simulation.Cluster;

/// <summary>
/// A cluster with its clients, network and disks in one thread. Handling one scheduled event schedules the events that follow.
/// </summary>
internal sealed class SimulatedCluster : INetworkHost
{
    private readonly PriorityQueue<Action, (long Events, int Order)> _whenEvents = new();
    private int _ordered;
    private readonly SimulatedNode[] _nodes;
    private HashSet<int>? _serving;

    public SimulatedCluster(Plan plan, Action<string>? trace)
    {
        Plan = plan;
        Trace = new Trace(trace);
        Model = new ReferenceModel(this);
        Network = new SimulatedNetwork(this, plan.Nodes, plan.Network, plan.Random.Fork(Purpose.Messages));
        Faults = new FaultDriver(this, plan);
        _nodes = [.. Enumerable.Range(1, plan.Nodes).Select(id => new SimulatedNode(this, plan, id))];
        Nodes = new NodeList(_nodes);
        Clients = new Clients(this, plan);
    }

    public Plan Plan { get; }

    public EventQueue Schedule { get; } = new();

    public Trace Trace { get; }

    public Findings Findings { get; } = new();

    public SituationCounts Situations { get; } = new();

    public ReferenceModel Model { get; }

    public SimulatedNetwork Network { get; }

    public FaultDriver Faults { get; }

    public NodeList Nodes { get; }

    public Clients Clients { get; }

    /// <summary>The simulated time, in microseconds.</summary>
    public long Now { get; private set; }

    /// <summary>The number of handled inputs: messages, finished disk work and client requests, but not ticks.</summary>
    public long Events { get; set; }

    /// <summary>How often a node became the leader of a term higher than the terms of all earlier leaders.</summary>
    public int LeaderChanges { get; set; }

    /// <summary>The highest term that any node has had, with or without a leader.</summary>
    public Term HighestTerm { get; set; }

    /// <summary>Returns the leader with the highest term among these nodes, or null.</summary>
    public static SimulatedNode? LeaderOf(IEnumerable<SimulatedNode> nodes) =>
        nodes.Where(node => node.Replica?.Core.Role == Role.Leader).MaxBy(node => node.Replica!.Core.CurrentTerm);

    /// <summary>Whether clients can reach a node.</summary>
    public bool MayServe(int node) => _nodes[node - 1].IsRunning && _serving?.Contains(node) != false;

    /// <summary>From now on, clients use only these nodes.</summary>
    public void Serve(IEnumerable<int> nodes) => _serving = [.. nodes];

    /// <summary>Schedules an action for a time.</summary>
    public void At(long time, Action action) => Schedule.Add(Math.Max(time, Now), EventKind.Action, 0, subject: action);

    /// <summary>Schedules an action for when <see cref="Events"/> reaches a count.</summary>
    public void WhenEvents(long events, Action action) => _whenEvents.Enqueue(action, (events, _ordered++));

    /// <summary>Handles events until a condition is true, the timeout expires, or a check fails.</summary>
    /// <returns>Whether the condition became true.</returns>
    public bool Run(Func<bool> until, long atMostUs)
    {
        var wait = new Wait(this, until, atMostUs);
        while (!wait.IsOver())
        {
            HandleNext();
        }

        return wait.IsMet;
    }

    /// <summary>Handles the next event, if there is one.</summary>
    public void HandleNext()
    {
        if (!Schedule.TryTake(out ScheduledEvent due))
        {
            return;
        }

        Now = due.At;
        Dispatch(due);
        while (_whenEvents.TryPeek(out _, out (long Events, int Order) first) && first.Events <= Events)
        {
            _whenEvents.Dequeue()();
        }
    }

    /// <summary>Called when a node refuses to start because its data folder is damaged.</summary>
    public void OnBroken(SimulatedNode node) => Faults.OnBroken(node);

    INetworkNode INetworkHost.NodeOf(int id) => Nodes[id];

    void INetworkHost.Schedule(
        long at, EventKind kind, int node, int other, ulong process, ulong otherProcess, object? subject) =>
        Schedule.Add(at, kind, node, other, process, otherProcess, subject);

    private void Dispatch(in ScheduledEvent due)
    {
        switch (due.Kind)
        {
            case EventKind.Turn:
                Nodes[due.Node].ProcessOf(due)?.Turn();
                break;
            case EventKind.Tick:
                Nodes[due.Node].ProcessOf(due)?.Tick();
                break;
            case EventKind.Deliver:
                Network.Deliver(due);
                break;
            case EventKind.DiskStep:
                Nodes[due.Node].ProcessOf(due)?.DiskThreads.Run(due);
                break;
            case EventKind.DiskResult:
                Nodes[due.Node].ProcessOf(due)?.DiskThreads.Complete(due);
                break;
            case EventKind.Dial:
                Network.Dial(due);
                break;
            case EventKind.ConnectionLost:
                Network.ConnectionLost(due);
                break;
            case EventKind.LinkDown:
                Network.LinkDown(due);
                break;
            case EventKind.Start:
                Nodes[due.Node].Start();
                break;
            case EventKind.Client:
                Clients[due.Node].Act(due);
                break;
            default:
                ((Action)due.Subject!)();
                break;
        }
    }
}

/// <summary>The nodes, indexed by id. Ids start at 1.</summary>
internal sealed class NodeList(SimulatedNode[] nodes) : IEnumerable<SimulatedNode>
{
    public int Count => nodes.Length;

    public SimulatedNode this[int id] => nodes[id - 1];

    public IEnumerator<SimulatedNode> GetEnumerator() => ((IEnumerable<SimulatedNode>)nodes).GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => nodes.GetEnumerator();
}
