using RaftMQ.Consensus;
using RaftMQ.Queues;
using RaftMQ.Replica.Disk;
using RaftMQ.Replica.Events;

namespace RaftMQ.Replica;

/// <summary>Committed entries, and the requests that end with them.</summary>
public sealed partial class QueueReplica
{
    /// <summary>The highest index applied.</summary>
    public LogIndex AppliedIndex => _context.Applied.Index;

    /// <summary>
    /// Whether another member may be stopped without loss of service: this one has applied
    /// everything that its leader has committed, as far as it has heard, and nothing delays it. A
    /// new voter is not caught up during its joint configuration, because the old voters still need
    /// their own majority (thesis §4.3).
    /// </summary>
    public bool IsCaughtUp => _context.IsCaughtUp
        && (!Core.Membership!.IsJoint || Core.Membership.OldVoters.Contains(_context.Identity.Server));

    /// <summary>
    /// Whether there is still a request that the log may decide: an orderly stop waits for these.
    /// </summary>
    public bool HasRequestsUnderWay => _requests.Operations.IsBusy;

    /// <summary>Ends everything that still waits: the node is about to end.</summary>
    public void EndAllRequests()
    {
        _context.IsStopping = true;
        _requests.EndAll(Requests.RequestOutcome.Stopping);
        _membership.EndAll();
        _backups.Stop();
    }

    private void ApplyCommitted()
    {
        HasWork = false;
        if (Core.IsInstallingSnapshot)
        {
            // The snapshot replaces the log. A message that is taken now would lose its body.
            return;
        }

        for (
            int work = 0;
            work < _context.Options.MaxWorkPerTurn && _applier.TryApplyNext(out LogEntry entry, out bool hasResults);
            work += _applier.Work)
        {
            _snapshots.OnApplied(entry);
            if (entry.Kind == EntryKind.Bootstrap)
            {
                ReportDifferences(_context.Machine.Limits);
            }

            if (hasResults)
            {
                _requests.Operations.OnApplied(entry, _applier.Results);
            }
        }

        Core.OnApplied(AppliedIndex);
        HasWork = _applier.HasWork;
    }

    /// <summary>A snapshot from the leader has replaced the log and the state (§7).</summary>
    private void OnSnapshotInstalled(RestoredState state)
    {
        Core.OnSnapshotInstalled(state.Metadata.Last, state.Metadata.Time, state.Metadata.Configurations);
        _context.Machine = state.Machine;
        _context.Clock.Observe(state.Metadata.Time);
        _applier.OnSnapshotInstalled(state.Metadata.Last.Index);
        Restore(state);
        _context.Ports.Report(new SnapshotInstalled(state.Metadata.Last, state.Machine.MessageCount, state.Machine.QueueCount));
        _requests.Operations.OnSnapshotInstalled();
    }

    /// <summary>Continues from a snapshot.</summary>
    private void Restore(RestoredState restored)
    {
        _context.Applied = restored.Metadata.Last;
        _snapshots.Restore(restored);
        ReportDifferences(_context.Machine.Limits);
    }

    private void ReportDifferences(EngineLimits limits)
    {
        if (limits != _context.Options.Limits)
        {
            _context.Ports.Report(new LimitsDiffer());
        }
    }
}
