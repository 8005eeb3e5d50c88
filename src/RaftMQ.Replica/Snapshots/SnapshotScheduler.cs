namespace RaftMQ.Replica.Snapshots;

/// <summary>
/// Decides when the state is saved as a snapshot (§7; src/RaftMQ.Storage/README.md#snapshots). The next start continues after the
/// snapshot, and the disk can reuse the log before it. Each replica decides for itself.
/// </summary>
/// <param name="contents">
/// Knows which payloads still have to be read from disk. A snapshot waits for these reads, because the disk deletes payloads that
/// no snapshot refers to.
/// </param>
internal sealed class SnapshotScheduler(ReplicaContext context, DiskCapacity capacity, ContentLoader contents)
{
    /// <summary>
    /// A snapshot of a small state is due when the new part of the log is this many times as large as the state. The new part
    /// must also be at least a quarter of <see cref="ReplicaOptions.SnapshotLogBytes"/>.
    /// </summary>
    private const int SmallStateShare = 4;

    /// <summary>
    /// The cost of a snapshot byte relative to a log byte. Writing one byte of a snapshot takes about as much processor time as
    /// writing this many bytes of large messages to the log. Each snapshot lists all waiting messages, so this factor makes
    /// snapshots of a large backlog less frequent.
    /// </summary>
    private const int BacklogShare = 64;

    /// <summary>
    /// Each snapshot also writes and checks all queues, exchanges and bindings. Each of them delays it so much.
    /// </summary>
    private const int LogBytesPerDefinition = 8 * 1024;

    /// <summary>
    /// The usual limit for the log between two snapshots of a large backlog, as a multiple of
    /// <see cref="ReplicaOptions.SnapshotLogBytes"/>. This limits the startup time.
    /// </summary>
    private const int MaxBacklogFactor = 4;

    /// <summary>
    /// The limit for the log between two very large snapshots, as a multiple of the snapshot. With a shorter log, the disk
    /// would spend most of its time on snapshots.
    /// </summary>
    private const int LargeSnapshotFactor = 8;

    /// <summary>
    /// The divisor for padding when deciding whether a snapshot is due. Each write begins on a new page of the log, so small
    /// writes leave most of the log empty. This padding takes disk space but hardly any startup time, so only a quarter of it
    /// counts.
    /// </summary>
    private const int PaddingShare = 4;

    /// <summary>
    /// The maximum size of the log that is kept for a slow follower, as a multiple of the log between two snapshots. Without a
    /// limit, a follower that is always slower than the load would need more and more log.
    /// </summary>
    private const int SlowFollowerShare = 4;

    /// <summary>The rate limit for writing snapshots while the disk is nearly full, in bytes per millisecond.</summary>
    private const int FreeingBytesPerMs = 8 * 1024;

    private const int ShortestFreeingPauseMs = 1_000;

    /// <summary>
    /// The pause after a snapshot has failed its check. The part of the state that caused the failure may be gone by then.
    /// </summary>
    private const int FailedCheckPauseMs = 30_000;

    /// <summary>
    /// The divisor for the threshold below which the queues count as nearly empty. The threshold is the usual log size between
    /// two snapshots divided by this number: 4 MiB by default, about the size of the remaining disk reserve.
    /// </summary>
    private const int NearlyEmptyShare = 16;

    /// <summary>
    /// More than one entry with its padding. With a lower threshold, the entry that <see cref="WantsEntry"/> asks for would
    /// trigger the next one.
    /// </summary>
    private const int SomePagesBytes = 32 * 1024;

    private const int FreedMemoryBytes = 8 * 1024 * 1024;

    private LogTime _appliedTime;

    /// <summary>The largest state since the newest snapshot was taken, without the trash.</summary>
    private long _peakMemoryBytes;
    private long _loggedBytes;
    private long _steps;
    private long _lastSnapshotBytes;
    private long _noSnapshotBeforeMs;
    private long _appliedMs = context.NowMs;
    private (SnapshotMark Mark, EngineSnapshot State)? _saving;
    private bool _savingFreesSpace;
    private bool _isSavingAwaited;
    private SnapshotMark _newest;

    /// <summary>The snapshot before the newest; equal to the newest if there is only one snapshot.</summary>
    private SnapshotMark _older;

    public LogPosition Newest => _newest.Last;

    public ErasureScheduler Erasure { get; } = new(context);

    /// <summary>Why a snapshot has failed its check; null if no check has failed since the newest snapshot.</summary>
    public string? FailedCheck { get; private set; }

    /// <summary>
    /// The configuration entries that a snapshot must include, because the log may no longer have them: the first entry of the
    /// cluster, and the last applied membership change. Empty until the first entry is applied.
    /// </summary>
    public IReadOnlyList<LogEntry> Configurations { get; private set; } = [];

    /// <summary>The empty bytes between writes in the log, as last reported by the disk.</summary>
    public long PaddingBytes { get; set; }

    /// <summary>
    /// Whether a snapshot is needed now to free disk space. True if the disk is full, if the snapshot would free more than half
    /// as much as is free now, or if the snapshot may help a follower with a full disk.
    /// </summary>
    public bool MustFreeSpace => capacity.IsFull || ReclaimableBytes > capacity.FreeBytes / 2 || MayFreeFollower;

    /// <summary>
    /// Whether the disk may keep data for a standby. The margin frees that data long before the disk would refuse a publish.
    /// It grows with the backlog, because <see cref="DiskShare"/> refuses a virtual host while a ninth of its messages and 3.6
    /// of its snapshots would still fit.
    /// </summary>
    public bool HasSpaceForStandbys => ReclaimableBytes <= capacity.FreeBytes / 2 && capacity.FreeBytes
        >= (SlowFollowerShare * context.Options.SnapshotLogBytes) + (LiveBytes / 4) + (5 * context.Machine.MaxSnapshotBytes);

    /// <summary>
    /// Whether an idle single node needs one more log entry, so that it can shrink its folder with a second snapshot. Unlike a
    /// node of a cluster, it must keep two snapshots, because no other node could replace a damaged one.
    /// </summary>
    public bool WantsEntry => (IsOnlyVoter && context.Applied == Newest && ShouldShrink) || Erasure.WantsEntry;

    /// <summary>Whether a follower with a full disk may have space for a snapshot of the current state.</summary>
    private bool MayFreeFollower =>
        capacity.Followers.IsAnyStalled && Math.Max(LiveBytes, StateBytes) <= NearlyEmptyBytes;

    private long NearlyEmptyBytes => context.Options.SnapshotLogBytes / NearlyEmptyShare;

    /// <summary>
    /// Roughly the size of the state without the bodies. Request keys can make it large while the queues are empty.
    /// </summary>
    private long StateBytes => Math.Min(_lastSnapshotBytes, context.Machine.MaxSnapshotBytes);

    private SnapshotMark Now => new(context.Applied, LiveBytes, _loggedBytes, PaddingBytes, _steps);

    /// <summary>Roughly the bytes of the log that the queues and the trash refer to.</summary>
    private long LiveBytes => context.Machine.MessageBytes + context.Machine.TrashUse.Bytes;

    private long Definitions =>
        context.Machine.Used(Resource.Queues) + context.Machine.Used(Resource.Exchanges)
        + context.Machine.Used(Resource.Bindings);

    /// <summary>Roughly the number of bytes that a new snapshot would free.</summary>
    private long ReclaimableBytes => _newest.HoldsBack(Now);

    private long FreeingPauseMs => Math.Max(ShortestFreeingPauseMs, _lastSnapshotBytes / FreeingBytesPerMs);

    /// <summary>The last snapshot may overstate the size of the next, because many of its messages may be consumed.</summary>
    private long NextSnapshotBytes => Math.Min(_lastSnapshotBytes, SnapshotStore.FileBytesOf(context.Machine.MaxSnapshotBytes));

    /// <summary>
    /// The steps of <see cref="Work"/> after which a snapshot is due, however short the log is. A few bytes can cause much work,
    /// for example by a fan-out or a chain of dead letters, and a restart repeats all of it. A step takes about as long as a byte
    /// of small messages in the log, or a byte of a snapshot. So the limit is about a second by default, and four times the cost
    /// of a snapshot if that is more.
    /// </summary>
    private long DueSteps => Math.Max(context.Options.SnapshotLogBytes / SmallStateShare, SmallStateShare * NextSnapshotBytes);

    /// <summary>Whether a restart would have to apply too much.</summary>
    private bool IsReplayLong => _loggedBytes - _newest.LoggedBytes >= DueBytes || _steps - _newest.Steps >= DueSteps;

    /// <summary>
    /// The number of applied log bytes after which a snapshot is due. The number limits how much log a restart must apply again.
    /// It is lower for a small state, which is cheap to save (src/RaftMQ.Storage/README.md#snapshots).
    /// </summary>
    private long DueBytes
    {
        get
        {
            long bytes = NextSnapshotBytes;
            long usual = context.Options.SnapshotLogBytes;
            long soonest = usual / SmallStateShare;
            long longest = Math.Max(MaxBacklogFactor * usual, LargeSnapshotFactor * bytes);
            long ofMessages = Math.Min(LiveBytes / 2, BacklogShare * bytes);
            long ofBacklog = Math.Min(ofMessages + (Definitions * LogBytesPerDefinition), longest);
            return Math.Max(Math.Max(bytes, ofBacklog), Math.Clamp(SmallStateShare * bytes, soonest, Math.Max(soonest, usual)));
        }
    }

    /// <summary>
    /// The size in bytes of consumed messages on disk at which a snapshot is due. The value grows with the size of the waiting
    /// messages. So disk usage stays proportional to the backlog, and a follower that catches up gets few consumed messages.
    /// </summary>
    private long MaxHeldBackBytes => Math.Max(DueBytes, LiveBytes);

    /// <summary>
    /// Whether the log is idle, and keeps enough consumed messages or padding to be worth a snapshot. Without new entries, no
    /// other rule would free this space. A node without a leader waits, and so does a leader whose follower lacks entries.
    /// </summary>
    private bool ShouldShrink => context.NowMs - _appliedMs >= context.Options.ShrinkAfterMilliseconds
        && _older.HoldsBack(Now) >= Math.Max(context.Options.SnapshotLogBytes / SmallStateShare, StateBytes + SomePagesBytes)
        && context.Core.Leader is not null && context.Core.Peers.All(peer => peer.MatchIndex >= context.Applied.Index);

    /// <summary>
    /// Whether a start would need much more memory than the queues do now, because it would pass through a backlog that was
    /// purged or consumed since. An operator may be about to lower the memory of the node.
    /// </summary>
    private bool HasFreedMuchMemory => _peakMemoryBytes > (4 * context.Machine.MemoryBytes) + FreedMemoryBytes;

    private bool IsOnlyVoter => context.Core.Membership is { Voters.Count: 1 };

    /// <summary>Continues from a snapshot: at a start, or after a snapshot from the leader was installed.</summary>
    public void Restore(RestoredState restored)
    {
        SnapshotMetadata metadata = restored.Metadata;
        Invariant.Require(metadata.StateHash == context.Machine.StateHash, "a snapshot restores the state that was saved (I11)");
        (_appliedTime, Configurations) = (metadata.Time, metadata.Configurations);

        // The times of the entries in a snapshot are unknown. None is older than the first entry of the cluster.
        context.EntryTimes.Add(metadata.Last.Index, Configurations is [var first, ..] ? first.Time : default);
        FailedCheck = null;
        Erasure.OnSnapshotInstalled();
        _peakMemoryBytes = context.Machine.MemoryBytes;
        _lastSnapshotBytes = restored.Bytes;
        _newest = Now;
        _older = restored.BytesBelow > 0 ? _newest with { LiveBytes = restored.BytesBelow } : _newest;
        context.Core.OnSnapshotSaved(metadata.Last);
    }

    /// <param name="steps">The <see cref="Work"/> of the entry.</param>
    public void OnApplied(in LogEntry entry, long steps = Work.Request)
    {
        _steps += steps;
        _loggedBytes += WriteAheadLog.SpaceFor(entry.Payload.Length);
        _appliedMs = context.NowMs;
        _peakMemoryBytes = Math.Max(_peakMemoryBytes, context.Machine.MemoryBytes);
        _appliedTime = Applier.TimeFor(context.Machine, entry.Time);
        if (entry.Kind is EntryKind.Bootstrap or EntryKind.Command)
        {
            context.EntryTimes.Add(entry.Index, entry.Time);
        }

        if (entry.Kind is EntryKind.Bootstrap or EntryKind.Membership)
        {
            Configurations = Configurations.Count == 0 ? [entry] : [Configurations[0], entry];
        }
    }

    /// <summary>Takes a snapshot if one is due.</summary>
    /// <param name="isWanted">Whether a backup waits for a new snapshot.</param>
    /// <param name="isTruncating">
    /// Whether a log truncation at or before an applied entry is not durable yet. If true, no snapshot is taken. The pending
    /// writes may remove the applied entry from the disk and write it again later (Figure 8). After a crash between these writes,
    /// a snapshot with that entry would not match the log.
    /// </param>
    public void Update(bool isWanted, bool isTruncating = false)
    {
        if (context.Machine.HasUnloadedTrash)
        {
            return;
        }

        Erasure.Update();
        isWanted |= Erasure.WantsSnapshot;
        if (isWanted && _saving is not null && !_isSavingAwaited)
        {
            _isSavingAwaited = true;
            context.Ports.AskDisk(new SnapshotAwaited());
        }

        if (_saving is not null || context.Core.IsInstallingSnapshot || (!isWanted && KeepsLogForFollower()))
        {
            return;
        }

        bool isDue = isWanted || MustFreeSpace || ShouldShrink || IsReplayLong
            || _newest.HoldsBack(Now, PaddingShare) >= MaxHeldBackBytes || FailedCheck is not null || HasFreedMuchMemory;
        bool isNew = context.Applied.Index > Newest.Index && context.NowMs >= _noSnapshotBeforeMs && !isTruncating;

        // Wait for payload reads: after a new snapshot, the disk deletes the data that only the oldest snapshot needs.
        if (isDue && isNew && !contents.IsWaitingUpTo(Newest.Index))
        {
            TakeSnapshot();
        }
        else if (Erasure.IsCompacting)
        {
            DropOlderSnapshot();
        }
        else if ((ShouldShrink && !IsOnlyVoter) || _older.HoldsBack(_newest, PaddingShare) >= 2 * MaxHeldBackBytes)
        {
            // Free the space now: many messages were consumed at once, and there may be no further entries that make a snapshot
            // due. The threshold is doubled, because up to MaxHeldBackBytes is normal between two snapshots.
            DropOlderSnapshot();
        }
        else if (MayFreeFollower || (isTruncating && capacity.IsFull))
        {
            // Delete the old part of the log. A follower with a full disk gets a snapshot only if the entries that it lacks are
            // deleted. The deletion also frees disk space for a pending truncation.
            DropOlderSnapshot();
        }
    }

    public void OnSaved(SnapshotSavedInput saved)
    {
        Invariant.Require(_saving is not null, "only a requested snapshot is saved");
        (SnapshotMark mark, EngineSnapshot state) = _saving.Value;
        (_saving, _isSavingAwaited) = (null, false);
        state.Dispose();
        if (saved.FailedCheck is { } reason)
        {
            FailedCheck = reason;
            _noSnapshotBeforeMs = context.NowMs + FailedCheckPauseMs;
            context.Ports.Report(new SnapshotCheckFailed(mark.Last.Index, reason));
            return;
        }

        if (saved.Bytes == 0)
        {
            // The disk had no space for the new snapshot. Retry after a pause, and if necessary drop the older snapshot to make
            // room.
            _noSnapshotBeforeMs = context.NowMs + FreeingPauseMs;
            if (MustFreeSpace)
            {
                DropOlderSnapshot();
            }

            return;
        }

        FailedCheck = null;
        _lastSnapshotBytes = saved.Bytes;
        (_older, _newest) = (_savingFreesSpace ? mark : _newest, mark);
        context.Core.OnSnapshotSaved(mark.Last);
    }

    /// <summary>Whether the next snapshot must wait, because it would release entries that a slow follower needs.</summary>
    private bool KeepsLogForFollower() =>
        context.Core.FollowerNeedsOlderLog && !MustFreeSpace
        && _newest.LogBytesTo(Now, PaddingShare) < SlowFollowerShare * Math.Max(DueBytes, context.Options.SnapshotLogBytes)
        && _steps - _newest.Steps < SlowFollowerShare * Math.Max(DueSteps, context.Options.SnapshotLogBytes);

    private void TakeSnapshot()
    {
        // A snapshot that frees space replaces all older snapshots, so all data that it does not refer to can be deleted.
        bool freesSpace = MustFreeSpace && !contents.IsWaitingUpTo(context.Applied.Index);
        EngineSnapshot state = context.Machine.Capture();
        _saving = (Now, state);
        _savingFreesSpace = freesSpace;
        _noSnapshotBeforeMs = MustFreeSpace ? context.NowMs + FreeingPauseMs : 0;
        var metadata = new SnapshotMetadata(context.Applied, _appliedTime, state.StateHash, Configurations)
        {
            TermStarts = context.Core.Log.TermStartsUpTo(context.Applied.Index),
        };
        _peakMemoryBytes = context.Machine.MemoryBytes;
        context.Ports.AskDisk(new SnapshotSave(metadata, state, freesSpace) { Erases = Erasure.WantsSnapshot });
        if (Erasure.WantsSnapshot)
        {
            Erasure.OnSnapshotTaken();
        }
    }

    private void DropOlderSnapshot()
    {
        if (_older != _newest && FailedCheck is null && !contents.IsWaitingUpTo(Newest.Index))
        {
            _older = _newest;
            context.Ports.AskDisk(new OlderSnapshotDropped());
        }
    }
}
