namespace RaftMQ.Replica.Disk;

/// <summary>
/// Writes and checks snapshots in small steps. When a new snapshot has passed its check and is durable, this class frees the disk
/// space that the oldest remaining snapshot does not need.
/// </summary>
internal sealed class SnapshotUpkeep
{
    /// <summary>
    /// The number of message bodies that one step adds to the list of a new snapshot. Other writes run between the steps.
    /// </summary>
    private const int BodiesPerStep = 16_384;

    /// <summary>The ticks between two deletions of files that wait for reuse. See <see cref="DeletionPause"/> for why.</summary>
    private const int TicksPerTrim = 4;

    /// <summary>The number of overdue steps that are tolerated. Small snapshots never delay other work.</summary>
    private const int ToleratedSteps = 64;

    private readonly ReplicaFolder _folder;
    private readonly List<(LogPosition Snapshot, LiveBodies Live)> _live = [];
    private readonly DeletionPause _pause = new();
    private IEnumerator<Message>? _toList;
    private ExactBodies? _exact;
    private long _ticks;

    /// <summary>The <see cref="WriteAheadLog.EndOffset"/> up to which the steps of the current snapshot have kept pace.</summary>
    private long _pacedOffset;

    /// <summary>The value of <see cref="ReleasedUpTo"/> for which a thorough compaction has run, or is running.</summary>
    private LogIndex _thoroughUpTo;

    public SnapshotUpkeep(ReplicaFolder folder)
    {
        _folder = folder;
        if (folder.Restored is { } restored)
        {
            AddListOf(restored);

            // The previous process may have ended before everything was freed.
            Release();
        }
    }

    public bool IsSaving => Snapshots.IsSaving;

    /// <summary>The index up to which the log may be deleted, because the oldest snapshot contains these entries.</summary>
    public LogIndex ReleasedUpTo { get; private set; }

    /// <summary>
    /// The number of snapshots that have a list of their bodies in memory. Each list needs memory for every message.
    /// </summary>
    public int Lists => _live.Count;

    /// <summary>Whether the next snapshot is written before a running compaction continues.</summary>
    public bool IsSnapshotUrgent { get; set; }

    public bool HasWork => IsSaving || _folder.Compaction.IsRunning;

    private SnapshotStore Snapshots => _folder.Snapshots;

    /// <param name="exact">Gets the messages of the snapshot; null for none.</param>
    public void Begin(SnapshotSave save, int chunkBytes, ExactBodies? exact = null)
    {
        LogIndex previous = _live is [.., var newest] ? newest.Snapshot.Index : LogIndex.Zero;
        _live.Add((save.Metadata.Last, new LiveBodies()));
        IsSnapshotUrgent |= save.FreesSpace;
        _pacedOffset = _folder.Log.EndOffset;
        _exact = exact;
        _toList = save.State.Messages(isExact: exact is not null).GetEnumerator();
        IEnumerable<ReadOnlyMemory<byte>> chunks = StateCheck.Checked(save.Metadata, save.State.Encode(chunkBytes), previous);
        Snapshots.Begin(save.Metadata, chunks, save.FreesSpace);
    }

    /// <summary>
    /// Frees spare segments and the dead parts of body files. They are kept under load only because deleting is slow.
    /// </summary>
    /// <param name="isIdle">Whether the log was not written for a while.</param>
    public void OnTick(bool isIdle)
    {
        if (++_ticks % TicksPerTrim == 0)
        {
            _folder.Log.TrimSpares(isIdle);
        }

        LogCompaction compaction = _folder.Compaction;
        if (!isIdle || _folder.Log.Space != WalSpace.Ample)
        {
            _thoroughUpTo = compaction is { IsThorough: true, IsRunning: true } ? LogIndex.Zero : _thoroughUpTo;
            compaction.IsThorough = false;
        }
        else if (!HasWork && _thoroughUpTo != ReleasedUpTo)
        {
            (_thoroughUpTo, compaction.IsThorough) = (ReleasedUpTo, true);
            Compact();
        }
    }

    /// <summary>Whether the next step must wait, so that commits can use the disk.</summary>
    /// <param name="isTick">Whether 50 ms have passed since the last tick.</param>
    public bool MustWait(bool isTick) =>
        _pause.Update(_folder.Log.DeletedBytes, isTick) && !IsSaving && _folder.Log.Space == WalSpace.Ample;

    /// <summary>
    /// Does one small step of writing a snapshot or of compaction, and more steps if the log has outrun the snapshot. The same
    /// thread supplies new segments. So a slow disk slows the publishers, and the folder does not grow with the delay.
    /// </summary>
    /// <param name="stepBytes">The number of bytes of a snapshot to write in one step.</param>
    /// <param name="logBytesPerStep">See <see cref="ReplicaDisk.LogBytesPerStep"/>.</param>
    /// <returns>The result of the snapshot if this step has completed or cancelled it; otherwise null.</returns>
    public SnapshotSavedInput? Step(int stepBytes, long logBytesPerStep)
    {
        SnapshotSavedInput? saved;
        do
        {
            saved = StepOnce(stepBytes);
            _pacedOffset += logBytesPerStep;
        }
        while (IsSaving && _folder.Log.EndOffset - _pacedOffset > ToleratedSteps * logBytesPerStep);

        return saved;
    }

    /// <summary>Returns the bodies that a snapshot refers to, or null if the snapshot was deleted.</summary>
    public LiveBodies? LiveOf(LogPosition snapshot) =>
        Snapshots.Keeps(snapshot) ? _live.Find(listed => listed.Snapshot == snapshot).Live : null;

    /// <summary>
    /// Keeps the newest snapshot and the snapshots that are being sent. Deletes all other snapshots, and the data that only the
    /// deleted snapshots needed.
    /// </summary>
    public void Keep(IReadOnlyList<LogPosition> beingSent)
    {
        Snapshots.Keep(beingSent);
        Release();
    }

    /// <summary>Deletes all snapshots except the newest, with everything that only they need.</summary>
    public void DropOlder()
    {
        Snapshots.DropOlder();
        Release();
    }

    /// <summary>Ends the compaction, because a received snapshot is about to replace everything.</summary>
    public void Pause() => _folder.Compaction.End();

    /// <summary>Begins the compaction again, for example because a received snapshot could not be installed.</summary>
    public void Continue() => Compact();

    /// <summary>Called when a received snapshot has replaced the log and all other snapshots.</summary>
    public void OnLogReplaced(RestoredState state)
    {
        _toList?.Dispose();
        _toList = null;
        _exact = null;
        _live.Clear();
        AddListOf(state);

        // The files that the installation has kept may have few or no live bodies.
        Release();
    }

    /// <summary>Without a list, a snapshot is not sent, and nothing is compacted while it is the oldest.</summary>
    private void AddListOf(RestoredState state)
    {
        if (!state.IsLivePartial)
        {
            _live.Add((state.Metadata.Last, state.Live));
        }
    }

    private SnapshotSavedInput? StepOnce(int stepBytes)
    {
        // Compaction has priority. With a large backlog, snapshots follow each other without a break, and would starve it.
        bool isUrgent = IsSaving && (IsSnapshotUrgent || _folder.Log.Space != WalSpace.Ample);
        if (_folder.Compaction.IsRunning && !isUrgent)
        {
            _folder.Compaction.Step();
        }
        else if (_toList is not null)
        {
            ListBodies();
        }
        else if (IsSaving)
        {
            return Save(stepBytes);
        }

        return null;
    }

    private void ListBodies()
    {
        LiveBodies live = _live[^1].Live;
        for (int i = 0; i < BodiesPerStep; i++)
        {
            if (!_toList!.MoveNext())
            {
                _toList.Dispose();
                _toList = null;
                _exact = null;
                if (_live is [.., var previous, _])
                {
                    live.ShareWith(previous.Live);
                }

                return;
            }

            EntryPart part = RestoredState.PartOf(_toList.Current);
            live.Add(part.Entry, part.Offset, part.Length);
            _exact?.Add(part);
        }
    }

    private SnapshotSavedInput? Save(int stepBytes)
    {
        SnapshotSavedInput saved;
        try
        {
            if (!Snapshots.Step(stepBytes, out long savedBytes))
            {
                return null;
            }

            saved = new SnapshotSavedInput(savedBytes);
        }
        catch (FormatException failure)
        {
            saved = new SnapshotSavedInput(0, failure.Message);
        }

        IsSnapshotUrgent = false;
        if (saved.Bytes == 0)
        {
            _live.RemoveAt(_live.Count - 1);
        }
        else
        {
            Release();
        }

        return saved;
    }

    private void Release()
    {
        RemoveOldLists();
        if (Snapshots.ReleasableUpTo > ReleasedUpTo)
        {
            ReleasedUpTo = Snapshots.ReleasableUpTo;
            Compact();
        }
    }

    /// <summary>Removes the lists of snapshots that were deleted.</summary>
    private void RemoveOldLists()
    {
        int written = IsSaving ? _live.Count - 1 : _live.Count;
        for (int at = written - 1; at >= 0; at--)
        {
            if (!Snapshots.Keeps(_live[at].Snapshot))
            {
                _live.RemoveAt(at);
            }
        }
    }

    /// <summary>
    /// Starts to compact the log up to the end of the oldest snapshot. Only the message bodies that this snapshot refers to are
    /// kept, because no later state can need any other body from this part of the log.
    /// </summary>
    private void Compact()
    {
        if (_live.Count > 0 && _live[0].Snapshot.Index == Snapshots.ReleasableUpTo)
        {
            _folder.Compaction.Begin(_live[0].Snapshot.Index, _live[0].Live);
        }
    }
}
