namespace RaftMQ.Replica.Disk;

/// <summary>
/// The disk's part of an erasure (src/RaftMQ.Storage/README.md#erasure). <see cref="ErasureScheduler"/> is the replica's part.
/// <code>
/// off ──ErasureBegin──▶ ends segments ──▶ awaits the snapshot ──▶ saves it ──▶ compacts ──▶ off
/// </code>
/// </summary>
internal sealed class DiskErasure(ReplicaFolder folder, SnapshotUpkeep upkeep)
{
    /// <summary>The ticks after which a step is repeated that has found no space, or has met a snapshot in transfer.</summary>
    private const int RetryTicks = 20;

    private Phase _phase;
    private int _firstCleanSegment;
    private int _askedToEnd;
    private int _ticks;

    private enum Phase
    {
        Off,
        EndsSegments,
        AwaitsSnapshot,
        SavesSnapshot,
        Compacts,
    }

    private WriteAheadLog Log => folder.Log;

    public void Begin()
    {
        Invariant.Require(_phase == Phase.Off, "one erasure runs at a time");
        _firstCleanSegment = Log.StopReuse();
        _phase = Phase.EndsSegments;
    }

    /// <summary>Returns the list that a new snapshot has to fill; null if the snapshot is an ordinary one.</summary>
    public ExactBodies? OnSaving(SnapshotSave save)
    {
        if (!save.Erases || _phase != Phase.AwaitsSnapshot)
        {
            return null;
        }

        var exact = new ExactBodies(save.Metadata.Last.Index);
        folder.Compaction.Erase(exact);
        _phase = Phase.SavesSnapshot;
        return exact;
    }

    public void OnSaved(SnapshotSavedInput saved, List<DiskResult> results)
    {
        if (_phase == Phase.SavesSnapshot && saved.Bytes == 0)
        {
            Cancel(results);
        }
        else if (_phase == Phase.SavesSnapshot)
        {
            _phase = Phase.Compacts;
        }
    }

    public void Cancel(List<DiskResult> results)
    {
        if (_phase != Phase.Off)
        {
            End(isComplete: false, results);
        }
    }

    /// <summary>Call this before the spare segments are given to the log worker.</summary>
    /// <returns>A request for the log worker, which must follow these spare segments; null for none.</returns>
    public SegmentEndRequired? Continue(bool isTick, List<DiskResult> results)
    {
        bool retries = isTick && ++_ticks % RetryTicks == 0;
        (int first, int last) = Log.SegmentNumbers;
        if (_phase == Phase.EndsSegments && last >= _firstCleanSegment)
        {
            _phase = Phase.AwaitsSnapshot;
            results.Add(new SegmentsEndedInput(Log.LastIndex));
        }
        else if (_phase == Phase.EndsSegments && (_askedToEnd != last || retries) && Log.TryPrepareNewSegment())
        {
            _askedToEnd = last;
            return new SegmentEndRequired(last);
        }
        else if (_phase == Phase.Compacts && !folder.Compaction.IsRunning)
        {
            if (first >= _firstCleanSegment && folder.Compaction.AreFilesClean)
            {
                End(isComplete: true, results);
            }
            else if (retries)
            {
                upkeep.Continue();
            }
        }

        return null;
    }

    private void End(bool isComplete, List<DiskResult> results)
    {
        _phase = Phase.Off;
        Log.ResumeReuse();
        folder.Compaction.Erase(null);
        results.Add(new ErasureEndedInput(isComplete));
    }
}
