using RaftMQ.Consensus;
using RaftMQ.Playground.Views;
using RaftMQ.Replica;
using RaftMQ.Replica.Requests;
using RaftMQ.Simulation.Cluster;
using RaftMQ.Simulation.Runs;

namespace RaftMQ.Playground.Controls;

/// <summary>An operator who starts, stops, wipes, adds and removes nodes.</summary>
internal sealed class Members(SimulatedCluster cluster, Journal journal)
{
    private const long RetryUs = 100_000;
    private const int MaxAttempts = 50;

    /// <summary>How long a removed node stays in the picture, in microseconds.</summary>
    private const long RemovedUs = 300_000;

    private readonly List<SimulatedNode> _leaving = [];
    private int _used;

    /// <summary>The nodes in the picture.</summary>
    public List<SimulatedNode> Shown { get; } = [];

    /// <summary>
    /// Whether a node can be added. The simulated cluster has a fixed number of nodes, and each is added only once.
    /// </summary>
    public bool CanAdd => _used < cluster.Nodes.Count;

    /// <summary>Starts the nodes of the first configuration.</summary>
    public void StartAll()
    {
        while (_used < cluster.Plan.InitialNodes)
        {
            StartNext();
        }
    }

    /// <summary>Kills the process. The node is not restarted automatically.</summary>
    public static void Crash(SimulatedNode node)
    {
        node.StaysDown = true;
        node.Kill(powerIsLost: false);
    }

    public void Restart(SimulatedNode node)
    {
        if (Shown.Contains(node))
        {
            node.StaysDown = false;
            node.Start();
        }
    }

    /// <summary>Gives the node an empty disk, and restarts the node soon.</summary>
    public void Wipe(SimulatedNode node)
    {
        if (Shown.Contains(node))
        {
            journal.Add(NoteKind.Fault, $"Node {node.Id} loses its disk.");
            node.StaysDown = true;
            node.LoseDisk();
            cluster.At(cluster.Now + RetryUs, () => Restart(node));
        }
    }

    public void Add()
    {
        if (CanAdd)
        {
            Member newcomer = Plan.MemberOf(StartNext().Id);
            cluster.Faults.WantedVoters.Add(newcomer.Node);
            Ask(new MemberAddition(newcomer), MaxAttempts);
        }
    }

    public void Remove(SimulatedNode node)
    {
        if (Shown.Contains(node))
        {
            _leaving.Add(node);
            Ask(new MemberRemoval(new NodeId((uint)node.Id)), MaxAttempts);
        }
    }

    /// <summary>Switches a node off after the cluster has removed the node from its configuration.</summary>
    public void Update()
    {
        if (_leaving.Count > 0 && _leaving.Find(HasLeft) is { } node)
        {
            _leaving.Remove(node);
            cluster.At(cluster.Now + RemovedUs, () =>
            {
                Crash(node);
                Shown.Remove(node);
            });
        }
    }

    private bool HasLeft(SimulatedNode node) => node.Replica?.Core.Role != Role.Leader
        && cluster.Model.Cluster?.Committed.Configuration.Membership?.Find(new NodeId((uint)node.Id)) is null;

    private SimulatedNode StartNext()
    {
        Shown.Add(cluster.Nodes[++_used]);
        Shown[^1].Start();
        return Shown[^1];
    }

    /// <summary>
    /// Asks the leader for a membership change, and retries until the change is done or refused, or no attempts are left. Retries
    /// are safe because the request is idempotent.
    /// </summary>
    private void Ask(ClusterChange change, int attemptsLeft)
    {
        var request = new PendingChange(change);
        SimulatedCluster.LeaderOf(Shown)?.Post(new RequestInput(request));
        cluster.At(cluster.Now + RetryUs, () =>
        {
            ChangeOutcome? outcome = request.HasEnded ? request.Result.Outcome : null;
            if (outcome == ChangeOutcome.Refused || (outcome != ChangeOutcome.Done && attemptsLeft == 0))
            {
                string why = outcome == ChangeOutcome.Refused ? "the leader refuses" : "no leader with a majority responds";
                journal.Add(NoteKind.Fault, $"The operator cannot {change}: {why}.");
            }
            else if (outcome != ChangeOutcome.Done)
            {
                Ask(change, attemptsLeft - 1);
            }
        });
    }
}
