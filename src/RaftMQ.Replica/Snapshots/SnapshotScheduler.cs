using RaftMQ.Consensus;
using RaftMQ.Queues;
using RaftMQ.Replica.Apply;
using RaftMQ.Replica.Capacity;
using RaftMQ.Replica.Disk;
using RaftMQ.Storage.Snapshots;
using RaftMQ.Storage.Wal;

namespace RaftMQ.Replica.Snapshots;

/// <summary>
/// Decides when the state is saved as a snapshot (§7; docs/decisions/0008). The next start continues after the snapshot, and the
/// disk can reuse the log before it. Each replica decides for itself.
/// </summary>
/// <param name="capacity">The free space on the disk.</param>
/// <param name="contents">The messages that still have to be read. A new snapshot may not refer to them, and the disk deletes
/// what no snapshot refers to.</param>
internal sealed class SnapshotScheduler(ReplicaContext context, DiskCapacity capacity, ContentLoader contents)
{
    /// <summary>
    /// A small state is saved when the log after the last snapshot is this many times as large, but not before a quarter of
    /// <see cref="ReplicaOptions.SnapshotLogBytes"/>.
    /// </summary>
    private const int SmallStateShare = 4;

    /// <summary>
    /// Each snapshot lists all waiting messages again. One of its bytes takes about as much processor time as this many bytes of
    /// large messages. So a large backlog is saved less often.
    /// </summary>
    private const int BacklogShare = 64;

    /// <summary>
    /// The most log between two snapshots of a large backlog, as a multiple of <see cref="ReplicaOptions.SnapshotLogBytes"/>. It
    /// limits the time of a start.
    /// </summary>
    private const int MaxBacklogFactor = 4;

    /// <summary>
    /// Each write begins on a new page of the log, so small writes leave most of the log empty. Empty bytes take disk space, but
    /// hardly any time at a start. So they count for a quarter when a snapshot is due.
    /// </summary>
    private const int PaddingShare = 4;

    /// <summary>
    /// How much log is kept for a slow follower, as a multiple of what lies between two snapshots. A follower that is always
    /// slower than the load would otherwise need more and more of it.
    /// </summary>
    private const int SlowFollowerShare = 4;

    /// <summary>How fast snapshots may follow each other while the disk is nearly full, in bytes per millisecond.</summary>
    private const int FreeingBytesPerMs = 8 * 1024;

    private const int ShortestFreeingPauseMs = 1_000;

    /// <summary>
    /// The queues are nearly empty below this share of the log between two snapshots. That is 4 MiB by default, about what
    /// remains of the disk reserve.
    /// </summary>
    private const int NearlyEmptyShare = 16;

    private LogTime _appliedTime;
    private long _loggedBytes;
    private long _lastSnapshotBytes;
    private long _noSnapshotBeforeMs;
    private (SnapshotMark Mark, EngineSnapshot State)? _saving;
    private bool _savingFreesSpace;
    private SnapshotMark _newest;

    /// <summary>The snapshot before the newest; the same as the newest if that is the only one.</summary>
    private SnapshotMark _older;

    /// <summary>The last entry in the newest snapshot.</summary>
    public LogPosition Newest => _newest.Last;

    /// <summary>
    /// The entries that a snapshot carries because the log no longer has them: the first of the cluster, and the last applied one
    /// that changed the members. Empty before the first.
    /// </summary>
    public IReadOnlyList<LogEntry> Configurations { get; private set; } = [];

    /// <summary>The empty bytes between writes in the log, as last reported by the disk.</summary>
    public long PaddingBytes { get; set; }

    /// <summary>
    /// Whether a snapshot must free disk space before publishes have to be refused. It can wait while there is twice as much free
    /// space as it would add.
    /// </summary>
    public bool MustFreeSpace => capacity.IsFull || ReclaimableBytes > capacity.FreeBytes / 2 || MayFreeFollower;

    /// <summary>Whether a follower with a full disk may have space for a snapshot of the current state.</summary>
    private bool MayFreeFollower =>
        capacity.Followers.IsAnyStalled && Math.Max(LiveBytes, StateBytes) <= NearlyEmptyBytes;

    private long NearlyEmptyBytes => context.Options.SnapshotLogBytes / NearlyEmptyShare;

    /// <summary>
    /// Roughly the size of the state without the bodies. Request keys can make it large while the queues are empty.
    /// </summary>
    private long StateBytes => Math.Min(_lastSnapshotBytes, context.Machine.MaxSnapshotBytes);

    private SnapshotMark Now => new(context.Applied, LiveBytes, _loggedBytes, PaddingBytes);

    /// <summary>Roughly the bytes of the log that the queues refer to.</summary>
    private long LiveBytes => context.Machine.MessageBytes;

    /// <summary>Roughly what a snapshot would free.</summary>
    private long ReclaimableBytes => _newest.HoldsBack(Now);

    private long FreeingPauseMs => Math.Max(ShortestFreeingPauseMs, _lastSnapshotBytes / FreeingBytesPerMs);

    /// <summary>
    /// The amount of applied log that makes a snapshot due. A start has to apply it again, and only a snapshot saves that time. A
    /// small state is cheap to save, so it is saved sooner (docs/decisions/0008).
    /// </summary>
    private long DueBytes
    {
        get
        {
            // The last snapshot may contain many messages that are consumed by now.
            long bytes = Math.Min(_lastSnapshotBytes, SnapshotStore.FileBytesOf(context.Machine.MaxSnapshotBytes));
            long usual = context.Options.SnapshotLogBytes;
            long soonest = usual / SmallStateShare;
            long ofBacklog = Math.Min(Math.Min(LiveBytes / 2, BacklogShare * bytes), MaxBacklogFactor * usual);
            return Math.Max(Math.Max(bytes, ofBacklog), Math.Clamp(SmallStateShare * bytes, soonest, Math.Max(soonest, usual)));
        }
    }

    /// <summary>
    /// The number of consumed bytes that makes a snapshot due. It grows with the size of the waiting messages. So disk usage
    /// follows the backlog, and a returning follower is sent few consumed messages.
    /// </summary>
    private long MaxHeldBackBytes => Math.Max(DueBytes, LiveBytes);

    /// <summary>Continues from a snapshot, at a start or after one from the leader was installed.</summary>
    public void Restore(RestoredState restored)
    {
        SnapshotMetadata metadata = restored.Metadata;
        Invariant.Require(metadata.StateHash == context.Machine.StateHash, "a snapshot restores the state that was saved (I11)");
        (_appliedTime, Configurations) = (metadata.Time, metadata.Configurations);
        _lastSnapshotBytes = restored.Bytes;
        _newest = Now;
        _older = restored.BytesBelow > 0 ? _newest with { LiveBytes = restored.BytesBelow } : _newest;
        context.Core.OnSnapshotSaved(metadata.Last);
    }

    public void OnApplied(in LogEntry entry)
    {
        _loggedBytes += WriteAheadLog.RecordOverheadBytes + entry.Payload.Length;
        _appliedTime = Applier.TimeFor(context.Machine, entry.Time);
        if (entry.Kind is EntryKind.Bootstrap or EntryKind.Membership)
        {
            Configurations = Configurations.Count == 0 ? [entry] : [Configurations[0], entry];
        }
    }

    /// <summary>Takes a snapshot if one is due.</summary>
    /// <param name="isWanted">Whether a backup waits for a new snapshot.</param>
    /// <param name="isTruncating">Whether the disk has yet to replace an applied entry. The disk may have the right entry now,
    /// lose it with the next write, and get it back with a later write (Figure 8). After a crash in between, a snapshot with that
    /// entry would not match the log.</param>
    public void Update(bool isWanted, bool isTruncating = false)
    {
        if (_saving is not null || context.Core.IsInstallingSnapshot || (!isWanted && KeepsLogForFollower()))
        {
            return;
        }

        bool isDue = isWanted || MustFreeSpace || _loggedBytes - _newest.LoggedBytes >= DueBytes
            || _newest.HoldsBack(Now, PaddingShare) >= MaxHeldBackBytes;
        bool isNew = context.Applied.Index > Newest.Index && context.NowMs >= _noSnapshotBeforeMs && !isTruncating;

        // Once the new snapshot is saved, the disk deletes what only the snapshot before the newest refers to.
        if (isDue && isNew && !contents.IsWaitingUpTo(Newest.Index))
        {
            TakeSnapshot();
        }
        else if (_older.HoldsBack(_newest, PaddingShare) >= 2 * MaxHeldBackBytes)
        {
            // After many messages were consumed at once, perhaps nothing follows that would bring the next snapshot. Half of this
            // lies between two snapshots in any case.
            DropOlderSnapshot();
        }
        else if (MayFreeFollower || (isTruncating && capacity.IsFull))
        {
            // The follower gets a snapshot only when the log that it lacks is gone. And a truncation may itself wait for space.
            DropOlderSnapshot();
        }
    }

    public void OnSaved(SnapshotSavedInput saved)
    {
        Invariant.Require(_saving is not null, "only a requested snapshot is saved");
        (SnapshotMark mark, EngineSnapshot state) = _saving.Value;
        _saving = null;
        state.Dispose();
        if (saved.Bytes == 0)
        {
            // The disk had no space for the new snapshot, which matters more than keeping the older one.
            _noSnapshotBeforeMs = context.NowMs + FreeingPauseMs;
            if (MustFreeSpace)
            {
                DropOlderSnapshot();
            }

            return;
        }

        _lastSnapshotBytes = saved.Bytes;
        (_older, _newest) = (_savingFreesSpace ? mark : _newest, mark);
        context.Core.OnSnapshotSaved(mark.Last);
    }

    /// <summary>Whether the next snapshot waits, because it would release log that a slow follower needs.</summary>
    private bool KeepsLogForFollower() =>
        context.Core.FollowerNeedsOlderLog && !MustFreeSpace
        && _newest.LogBytesTo(Now, PaddingShare) < SlowFollowerShare * Math.Max(DueBytes, context.Options.SnapshotLogBytes);

    private void TakeSnapshot()
    {
        // No older snapshot is kept beside one that frees space, so everything that it does not refer to can be deleted.
        bool freesSpace = MustFreeSpace && !contents.IsWaitingUpTo(context.Applied.Index);
        EngineSnapshot state = context.Machine.Capture();
        _saving = (Now, state);
        _savingFreesSpace = freesSpace;
        _noSnapshotBeforeMs = MustFreeSpace ? context.NowMs + FreeingPauseMs : 0;
        var metadata = new SnapshotMetadata(context.Applied, _appliedTime, state.StateHash, Configurations);
        context.Ports.AskDisk(new SnapshotSave(metadata, state, freesSpace));
    }

    private void DropOlderSnapshot()
    {
        if (_older != _newest && !contents.IsWaitingUpTo(Newest.Index))
        {
            _older = _newest;
            context.Ports.AskDisk(new OlderSnapshotDropped());
        }
    }
}
