using RaftMQ.Consensus;
using RaftMQ.Queues.Apply;
using RaftMQ.Simulation.Cluster;
using RaftMQ.Simulation.Runs;

namespace RaftMQ.Simulation.Invariants;

/// <summary>
/// Checks that no leader ends the run of a process that may still serve its connections (I25). A deposed leader may propose an
/// entry that ends such a run, but no server must commit the entry. The rule is checked only if all clocks have the same rate.
/// </summary>
internal sealed class CutOffRules(SimulatedCluster cluster)
{
    private readonly List<(LogPosition Entry, uint Node)> _tooEarly = [];

    /// <summary>
    /// Called when a leader has appended an entry that ends a run. Remembers the entry if the process of the run still serves
    /// clients.
    /// </summary>
    public void OnProposed(LogPosition entry, NodeRunInfo run)
    {
        cluster.Findings.Checks++;
        SimulatedNode node = cluster.Nodes[(int)run.Node];
        if (!cluster.Plan.IsOn(FaultKind.ClockRate) && node.Process is { } process && process.Nonce == run.Nonce
            && node.Clock.MonotonicMs(cluster.Now) < process.Replica.ServesUntilMs)
        {
            _tooEarly.Add((entry, run.Node));
        }
    }

    public void Check(CommittedLog committed)
    {
        foreach ((LogPosition entry, uint node) in _tooEarly)
        {
            if (committed.TermAt(entry.Index.Value) == entry.Term.Value)
            {
                cluster.Findings.Report(
                    "I25", $"entry {entry.Index} ends the run of node {node}, which still serves its clients");
            }
        }
    }
}
