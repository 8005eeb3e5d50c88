using RaftMQ.Consensus;
using RaftMQ.Replica.Apply;
using RaftMQ.Replica.Disk;
using RaftMQ.Replica.Events;
using RaftMQ.Replica.Requests;
using RaftMQ.Replica.Snapshots;

namespace RaftMQ.Replica;

/// <summary>
/// Brings the state machine up to date, with committed entries or with a snapshot. Passes the
/// results to the requests that wait for them.
/// </summary>
/// <param name="context">What all parts of the replica share.</param>
/// <param name="snapshots">Counts the applied entries.</param>
/// <param name="operations">Gets the results.</param>
internal sealed class ApplyLoop(ReplicaContext context, SnapshotScheduler snapshots, OperationTracker operations)
{
    private readonly Applier _applier = new(context);

    /// <summary>Applies committed entries, up to the limit of work for one turn.</summary>
    /// <returns>Whether more entries can be applied at once.</returns>
    public bool ApplyCommitted()
    {
        if (context.Core.IsInstallingSnapshot)
        {
            // The snapshot replaces the log. A message that is taken now would lose its body.
            return false;
        }

        for (
            long work = 0;
            work < context.Options.MaxWorkPerTurn && _applier.TryApplyNext(out LogEntry entry, out bool hasResults);
            work += _applier.Work)
        {
            context.Options.Heap.Require(context.Machine.MemoryBytes, context.Machine.Limits);
            snapshots.OnApplied(entry);
            if (entry.Kind == EntryKind.Bootstrap)
            {
                CompareLimits();
            }

            if (hasResults)
            {
                context.LeaderEntryWork = _applier.Results.Run == 0 ? _applier.Work : context.LeaderEntryWork;
                operations.OnApplied(entry, _applier.Results);
            }
        }

        context.Core.OnApplied(context.Applied.Index);
        return _applier.HasWork;
    }

    public void OnLoaded(ApplyEntriesLoadedInput loaded) => _applier.OnLoaded(loaded);

    /// <summary>A snapshot from the leader has replaced the log and the state (§7).</summary>
    public void OnSnapshotInstalled(RestoredState state)
    {
        context.Core.OnSnapshotInstalled(state.Metadata.Last, state.Metadata.Time, state.Metadata.Configurations);
        context.Machine = state.Machine;
        context.Clock.Observe(state.Metadata.Time);
        _applier.OnSnapshotInstalled(state.Metadata.Last.Index);
        Restore(state);
        context.Ports.Report(new SnapshotInstalled(state.Metadata.Last, state.Machine.MessageCount, state.Machine.QueueCount));
        operations.OnSnapshotInstalled();
    }

    /// <summary>Continues from a snapshot.</summary>
    public void Restore(RestoredState restored)
    {
        context.Applied = restored.Metadata.Last;
        snapshots.Restore(restored);
        CompareLimits();
    }

    private void CompareLimits()
    {
        if (context.Machine.Limits with { MaxMemoryBytes = context.Options.Limits.MaxMemoryBytes } != context.Options.Limits)
        {
            context.Ports.Report(new LimitsDiffer());
        }
    }
}
