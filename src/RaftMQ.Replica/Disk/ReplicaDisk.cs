using RaftMQ.Storage.Scrubbing;

namespace RaftMQ.Replica.Disk;

/// <summary>
/// Does all disk work that no commit waits for: it reads entries and bodies, writes and sends snapshots, deletes old log
/// segments, prepares new segments, and checks all files for damage. The <see cref="LogWorker"/> writes the log.
/// </summary>
public sealed class ReplicaDisk : IDiskWorker, IDisposable
{
    private readonly IFileSystem _files;
    private readonly ReplicaFolder _folder;
    private readonly SnapshotUpkeep _upkeep;
    private readonly SnapshotTransfers _transfers;
    private readonly DiskErasure _erasure;
    private readonly Scrubber _scrub;

    /// <summary>Work that waits until the log is replaced by a received snapshot.</summary>
    private Queue<DiskWork> _postponed = new();
    private (SnapshotPiece Piece, RestoredState State)? _installing;

    /// <summary>A snapshot that waits to be written, because its last entry is not durable in this node's log yet.</summary>
    private SnapshotSave? _early;
    private int _scrubPause;
    private long _ticksWithoutWrite;
    private DiskSpaceInput? _reportedSpace;
    private LogIndex _reportedRelease;

    /// <summary>How many spare segments the log worker waits for. 0 if it does not wait.</summary>
    private int _requiredSpares;

    public ReplicaDisk(IFileSystem files, ReplicaFolder folder)
    {
        (_files, _folder) = (files, folder);
        _upkeep = new SnapshotUpkeep(folder);
        _transfers = new SnapshotTransfers(files, folder, _upkeep);
        _erasure = new DiskErasure(folder, _upkeep);
        _scrub = new Scrubber(files, folder.Log, folder.Bodies, folder.Snapshots, folder.Options);
    }

    /// <summary>
    /// How many bytes are checked for damage in each tick. Default 192 KiB: with ticks of 50 ms, less than 4 MiB per second.
    /// </summary>
    public int ScrubStepBytes { get; init; } = 192 * 1024;

    /// <summary>How many ticks to wait after everything was checked. Default 72,000: with ticks of 50 ms, an hour.</summary>
    public int ScrubPauseTicks { get; init; } = 72_000;

    /// <summary>How many bytes of a snapshot one checksum covers. Default 64 KiB. Smaller only in tests.</summary>
    public int SnapshotChunkBytes { get; init; } = 64 * 1024;

    /// <summary>
    /// How many bytes of a snapshot are written and synced in one step, before other work is done. Default 256 KiB. Smaller only
    /// in tests.
    /// </summary>
    public int SnapshotStepBytes { get; init; } = 256 * 1024;

    /// <summary>
    /// How many bytes the log may grow for each step of a snapshot. Default 512 KiB; smaller only in tests. A large snapshot
    /// takes three steps for each 256 KiB: two to list its bodies, and one to write. So it is complete before the log has grown
    /// by six times its size.
    /// </summary>
    public int LogBytesPerStep { get; init; } = 512 * 1024;

    /// <summary>
    /// Idle ticks before spare segments and dead bodies are freed. Default 300 (15 seconds), so that the snapshot after
    /// <see cref="ReplicaOptions.ShrinkAfterMilliseconds"/> comes first.
    /// </summary>
    public int IdleTicks { get; init; } = 300;

    private WriteAheadLog Log => _folder.Log;

    public void Do(IReadOnlyCollection<DiskWork> work, List<DiskResult> results)
    {
        foreach (DiskWork item in work)
        {
            switch (item)
            {
                case LogWritten written:
                    Log.Apply(written.Update);
                    _ticksWithoutWrite = 0;
                    break;
                case LogReplaced replaced:
                    OnLogReplaced(replaced, results);
                    break;
                default:
                    _postponed.Enqueue(item);
                    break;
            }
        }

        while (_installing is null && _postponed.TryDequeue(out DiskWork? next))
        {
            Do(next, results);
        }

        if (_installing is null)
        {
            BeginEarlySnapshot(results);
        }

        ReportReleased(results);
    }

    public bool WorkInBackground(bool isTick, List<DiskResult> results)
    {
        if (_installing is not null)
        {
            return false;
        }

        if (isTick)
        {
            _upkeep.OnTick(isIdle: ++_ticksWithoutWrite > IdleTicks);
        }

        _transfers.ReadAhead();
        bool hasUpkeepWork = _upkeep.HasWork;
        bool mustWait = _upkeep.MustWait(isTick);
        bool more = Log.PrepareSpares() | (hasUpkeepWork && !mustWait);
        if (!mustWait && _upkeep.Step(SnapshotStepBytes, LogBytesPerStep) is { } saved)
        {
            if (saved is { Bytes: 0, FailedCheck: null })
            {
                // The snapshot did not fit on the disk. Let the next attempt use the reserve.
                Log.UseReserve();
            }

            results.Add(saved);
            _erasure.OnSaved(saved, results);
            ReportReleased(results);
        }

        if (isTick && !hasUpkeepWork)
        {
            CheckForDamage();
        }

        if (_requiredSpares > 0)
        {
            RequireSpares();
        }

        SegmentEndRequired? segmentEnd = _erasure.Continue(isTick, results);
        GiveSpares(results);
        if (segmentEnd is not null)
        {
            results.Add(segmentEnd);
        }

        ReportSpace(results);
        return more;
    }

    /// <summary>Closes the files of snapshots that are being sent. The folder stays open.</summary>
    public void Dispose() => _transfers.Dispose();

    private Handled Do(DiskWork item, List<DiskResult> results) => item switch
    {
        SparesRequired required => Handled.By(OnSparesRequired, required.Count, results),
        PeerLoad load => Handled.By<DiskResult>(results.Add, Load(load.Request)),
        ApplyLoad load => Handled.By<DiskResult>(results.Add, Load(load)),
        SnapshotSave save => Handled.By(OnSnapshotSave, save),
        ErasureBegin => Handled.By(_erasure.Begin),
        SnapshotAwaited => Handled.By(OnSnapshotAwaited),
        SnapshotRead { Request: var load } => Handled.By<DiskResult>(results.Add, _transfers.Read(load)),
        SnapshotPieceWrite { Piece: var piece } => Handled.By(Take, piece, results),
        NextSnapshotSize size => Handled.By(OnNextSnapshotSize, size.Bytes),
        SnapshotsKept kept => Handled.By(_transfers.Keep, kept.Snapshots),
        OlderSnapshotDropped => Handled.By(_upkeep.DropOlder),
        SnapshotDropped => Handled.By(_transfers.Drop),
        AsideRemoval => Handled.By(RemoveAside, results),
        ContentLoad load => Handled.By<DiskResult>(results.Add, new ContentsLoadedInput(Read(load.Messages))),
        LogWritten or LogReplaced => throw new InvariantViolatedException("a reply of the log's worker is never postponed"),
        LogWrite or CommitHinted or SpareAdded or SegmentEndRequired or LogReplacement =>
            throw new InvariantViolatedException("work for the log goes to the log's worker"),
    };

    private void OnSparesRequired(int count, List<DiskResult> results)
    {
        _requiredSpares = count;
        RequireSpares();
        GiveSpares(results);
    }

    private void OnSnapshotSave(SnapshotSave save) => _early = save;

    private void OnSnapshotAwaited() => _upkeep.IsSnapshotUrgent = true;

    private void OnNextSnapshotSize(long bytes) => Log.SnapshotBytes = bytes;

    private PeerEntriesLoadedInput Load(LoadRequest load)
    {
        bool stillExists = load.First >= Log.FirstIndex && load.Last <= Log.LastIndex;
        return new PeerEntriesLoadedInput(load, stillExists ? Read(load.First, load.Last, load.MaxBytes) : default);
    }

    private ApplyEntriesLoadedInput Load(ApplyLoad load)
    {
        bool isReplaced = load.First < Log.FirstIndex;
        return new ApplyEntriesLoadedInput(load.First, isReplaced ? default : Read(load.First, load.Last, load.MaxBytes));
    }

    private void CheckForDamage()
    {
        if (_scrubPause > 0)
        {
            _scrubPause--;
        }
        else if (_scrub.Step(ScrubStepBytes))
        {
            _scrubPause = ScrubPauseTicks;
        }
    }

    private void RemoveAside(List<DiskResult> results)
    {
        if (DataFolder.RemoveAside(_files) is > 0 and int count)
        {
            results.Add(new AsideRemovedInput(count));
        }
    }

    /// <summary>
    /// Begins to write the requested snapshot when all its entries are in this node's log, because a restart needs these entries.
    /// The local log can be behind the state: the replica applies an entry as soon as a majority has stored the entry. If the
    /// local disk is full, the entries may never be written, so this method cancels the snapshot.
    /// </summary>
    private void BeginEarlySnapshot(List<DiskResult> results)
    {
        if (_early is not { } save)
        {
            return;
        }

        if (Log.Holds(save.Metadata.Last))
        {
            _early = null;
            _upkeep.Begin(save, SnapshotChunkBytes, _erasure.OnSaving(save));
        }
        else if (_requiredSpares > 0)
        {
            _early = null;
            results.Add(new SnapshotSavedInput(0));
            if (save.Erases)
            {
                _erasure.Cancel(results);
            }
        }
    }

    private void ReportReleased(List<DiskResult> results)
    {
        if (_upkeep.ReleasedUpTo > _reportedRelease)
        {
            _reportedRelease = _upkeep.ReleasedUpTo;
            results.Add(new LogReleasedInput(_reportedRelease));
        }
    }

    private void RequireSpares()
    {
        try
        {
            Log.RequireSpares(_requiredSpares);
            _requiredSpares = 0;
        }
        catch (DiskFullException)
        {
            // Keep the request for spare segments. The log worker waits until a later attempt finds space.
        }
    }

    private void GiveSpares(List<DiskResult> results)
    {
        foreach (SpareSegment spare in Log.TakeSpares())
        {
            results.Add(new SpareAdded(spare));
        }
    }

    private void ReportSpace(List<DiskResult> results)
    {
        WalSpace space = _requiredSpares > 0 ? WalSpace.Exhausted : Log.Space;
        var report = new DiskSpaceInput(space, Log.FreeBytes, _files.BudgetInForce)
        {
            UnusedBytes = Log.UnusedBytes,
            SegmentBytes = Log.SegmentBytes,
            Headroom = Log.Headroom,
            HasRoomForCleanup = space == WalSpace.Exhausted && _requiredSpares == 0 && Log.HasRoomForCleanup,
        };
        if (report != _reportedSpace)
        {
            _reportedSpace = report;
            results.Add(report);
        }
    }

    private void Take(SnapshotPiece piece, List<DiskResult> results)
    {
        try
        {
            if (_transfers.Take(piece) is { } state)
            {
                _installing = (piece, state);
                _transfers.Keep([]);
                _upkeep.Pause();
                ReplaceLog(results);
            }
            else
            {
                results.Add(new SnapshotPieceSavedInput(piece, _transfers.Kept.UpTo));
            }
        }
        catch (Exception e) when (e is FormatException or StorageRefusedException)
        {
            results.Add(new SnapshotPieceFailedInput(piece, e.Message));
        }
        catch (DiskFullException e)
        {
            results.Add(NoSpaceFor(piece, e.Message));
        }
    }

    private void ReplaceLog(List<DiskResult> results)
    {
        try
        {
            Log.RequireSpares(LogWriter.SparesForSnapshot);
            GiveSpares(results);
            results.Add(new LogReplacement(_installing!.Value.State.Metadata, _transfers.Kept));
        }
        catch (DiskFullException e)
        {
            CancelInstallation(e.Message, results);
        }
    }

    private void OnLogReplaced(LogReplaced replaced, List<DiskResult> results)
    {
        if (replaced.Update is not { } update)
        {
            if (replaced.DiskFull is { } reason)
            {
                CancelInstallation(reason, results);
            }
            else
            {
                ReplaceLog(results);
            }

            return;
        }

        RestoredState state = _installing!.Value.State;
        bool isSaving = _upkeep.IsSaving || _early is not null;
        (_installing, _early, _requiredSpares) = (null, null, 0);
        _postponed = new Queue<DiskWork>(_postponed.Where(work => work is not SparesRequired));
        Log.OnReplaced(update, state.Metadata);
        _transfers.OnLogReplaced();
        _erasure.Cancel(results);
        _upkeep.OnLogReplaced(state);

        // Nothing has read the kept files, so check them for damage soon.
        _scrub.Restart();
        _scrubPause = 0;
        if (isSaving)
        {
            results.Add(new SnapshotSavedInput(0));
        }

        results.Add(new SnapshotInstalledInput(state));
    }

    private void CancelInstallation(string reason, List<DiskResult> results)
    {
        SnapshotPiece piece = _installing!.Value.Piece;
        _installing = null;
        _transfers.Drop();
        _upkeep.Continue();
        results.Add(NoSpaceFor(piece, reason));
    }

    private static SnapshotPieceFailedInput NoSpaceFor(SnapshotPiece piece, string reason) =>
        new(piece, $"{reason}; {SnapshotNotStored.NoSpaceAdvice("this node")}");

    private ReadOnlyMemory<byte>[] Read(IReadOnlyList<Message> messages)
    {
        var parts = new List<ReadOnlyMemory<byte>>(messages.Count);
        _folder.ReadParts([.. messages.Select(RestoredState.PartOf)], parts);
        return [.. parts];
    }

    private LogEntry[] Read(LogIndex first, LogIndex last, int maxBytes)
    {
        var entries = new List<LogEntry>();
        Log.Read(first, last, maxBytes, entries);
        return [.. entries];
    }
}
