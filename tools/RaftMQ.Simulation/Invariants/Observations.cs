using RaftMQ.Consensus;
using RaftMQ.Simulation.Cluster;

namespace RaftMQ.Simulation.Invariants;

/// <summary>The observed state of each incarnation of a node and of each cluster, shared by all rules.</summary>
internal sealed class Observations(SimulatedCluster cluster)
{
    private readonly Dictionary<ServerId, ObservedServer> _servers = [];
    private readonly Dictionary<ClusterId, ClusterHistory> _histories = [];

    /// <summary>
    /// The history of the cluster that has committed entries. Before the first commit, the history of the first cluster.
    /// </summary>
    public ClusterHistory? Cluster { get; private set; }

    public ObservedServer StateOf(SimulatedNode node) => StateOf(node.Replica!.Identity.Server);

    public ObservedServer StateOf(ServerId server)
    {
        if (!_servers.TryGetValue(server, out ObservedServer? observed))
        {
            observed = new ObservedServer(server, 4 * cluster.Plan.Replica.Raft.MaxElectionTimeoutTicks);
            _servers.Add(server, observed);
        }

        return observed;
    }

    public ClusterHistory HistoryOf(SimulatedNode node) => HistoryOf(node.Replica!.Identity.Cluster);

    public ClusterHistory HistoryOf(ClusterId name)
    {
        if (!_histories.TryGetValue(name, out ClusterHistory? history))
        {
            history = new ClusterHistory(cluster.Findings, cluster.Situations, name);
            _histories.Add(name, history);
            Cluster ??= history;
        }

        return history;
    }

    /// <summary>
    /// Records the durable vote of a server, if there is a vote (I2). A vote that is not durable yet cannot have been sent.
    /// </summary>
    public void RecordVote(ObservedServer observed, ClusterId name)
    {
        if (observed.Durable.HardState is { VotedFor: { } candidate } state)
        {
            HistoryOf(name).Elections.RecordVote(observed.Server, state.CurrentTerm, candidate);
        }
    }

    /// <summary>Called when a leader has committed an entry. Checks that no other cluster has committed anything (I14).</summary>
    public void RequireOneCluster(ClusterHistory history)
    {
        cluster.Findings.Checks++;
        if (history == Cluster)
        {
            return;
        }

        if (Cluster!.Committed.Last > 0)
        {
            cluster.Findings.Report(
                "I14", $"cluster {history.Name} commits beside {Cluster.Name}: one of them was created although the other "
                + "existed");
            return;
        }

        Cluster = history;
    }
}
