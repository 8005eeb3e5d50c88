using RaftMQ.Consensus;
using RaftMQ.Replica.Disk;
using RaftMQ.Simulation.Cluster;
using RaftMQ.Simulation.Runs;

namespace RaftMQ.Simulation.Invariants;

/// <summary>
/// Observes everything that a node writes to its disk. Only durable data is reported to the node as durable (I8).
/// </summary>
internal sealed class DiskRules(
    SimulatedCluster cluster, Observations observations, ConfigurationRules configurations, LeaderRules leaders)
{
    /// <summary>
    /// Checks a write that is passed to the disk: the term never decreases (I3), entries match (I4), and committed entries are
    /// not removed (I7).
    /// </summary>
    public void OnGiven(SimulatedNode node, LogWrite write)
    {
        ObservedServer observed = observations.StateOf(node);
        ClusterHistory history = observations.HistoryOf(node);
        ObservedLog given = observed.Given;
        if (write.Records.HardState is { } state)
        {
            cluster.Findings.Checks++;
            if (state.CurrentTerm < given.HardState.CurrentTerm)
            {
                cluster.Findings.Report(
                    "I3", $"server {observed.Server} stores term {state.CurrentTerm} after {given.HardState.CurrentTerm}");
            }

            given.HardState = state;
        }

        if (write.Records.TruncateFrom is { } from && from.Value <= given.Last)
        {
            history.Committed.RequireNot(observed, from.Value);
            cluster.Situations.Count(Situation.ConflictTruncation);
            if (given.TruncateFrom(from.Value))
            {
                cluster.Situations.Count(Situation.ConfigurationReverted);
            }
        }

        foreach (LogEntry entry in write.Records.Entries)
        {
            if (entry.Index.Value != given.Last + 1 || entry.Term > given.HardState.CurrentTerm
                || entry.Term.Value < given.LastTerm)
            {
                cluster.Findings.Report(
                    "I4", $"server {observed.Server} writes {entry.Position} after {given.Last}@{given.LastTerm}, in term "
                    + $"{given.HardState.CurrentTerm}");
                return;
            }

            history.Entries.Record(observed.Server, entry, given.LastTerm);
            leaders.RequireInTime(node, observed, history, entry);
            if (entry.Kind == EntryKind.Membership)
            {
                configurations.OnAppended(node, given, entry);
            }

            given.Append(entry);
        }

        observed.Give(write.Id, write.Records);
    }

    /// <summary>
    /// Called after a sync of the log. Checks that no page is unsynced, and records the writes so far as durable.
    /// </summary>
    public void OnSynced(SimulatedNode node, ulong write)
    {
        cluster.Findings.Checks++;
        if (node.Disk.UnsyncedLogPages > 0)
        {
            cluster.Findings.Report(
                "I8", $"node {node.Id} considers write {write} durable while {node.Disk.UnsyncedLogPages} pages are not synced");
        }

        ObservedServer observed = observations.StateOf(node);
        observed.OnSynced(write);
        observations.RecordVote(observed, node.Replica!.Identity.Cluster);
    }

    /// <summary>Called when the last piece of a snapshot is passed to the disk. Checks the snapshot.</summary>
    public void OnInstalling(SimulatedNode node, LogPosition snapshot)
    {
        ObservedServer observed = observations.StateOf(node);
        ClusterHistory history = observations.HistoryOf(node);
        observed.Installing = snapshot;
        history.Committed.RequireSnapshot(observed, snapshot);
        for (ulong index = 1; index <= Math.Min(snapshot.Index.Value, observed.Given.Last); index++)
        {
            if (observed.Given.TermAt(index) != history.Committed.TermAt(index))
            {
                cluster.Situations.Count(Situation.InstallOverConflictingLog);
                break;
            }
        }
    }

    /// <summary>Called when the disk has replaced the log with a snapshot.</summary>
    public void OnInstalled(SimulatedNode node, LogPosition snapshot) =>
        observations.StateOf(node).Durable.Install(snapshot, observations.HistoryOf(node).Committed);

    /// <summary>Called just before a node learns that a snapshot was installed.</summary>
    public void OnInstallReported(SimulatedNode node, LogPosition snapshot)
    {
        ObservedServer observed = observations.StateOf(node);
        CommittedLog committed = observations.HistoryOf(node).Committed;
        observed.Installing = null;
        observed.Reported.Install(snapshot, committed);
        observed.Given.Install(snapshot, committed);
    }

    /// <summary>Called just before a node learns that a write is durable. Checks that the write really is durable.</summary>
    public void OnReported(SimulatedNode node, ulong write)
    {
        cluster.Findings.Checks++;
        if (!observations.StateOf(node).OnReported(write))
        {
            cluster.Findings.Report("I8", $"node {node.Id} learns that write {write} is durable, and it is not");
        }
    }
}
