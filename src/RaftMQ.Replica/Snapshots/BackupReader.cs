namespace RaftMQ.Replica.Snapshots;

/// <summary>
/// Reads a snapshot for a client that makes a backup, piece by piece, as for a follower. The snapshot contains all entries that
/// were applied when the backup began. Only one backup can run at a time.
/// </summary>
internal sealed class BackupReader(ReplicaContext context, SnapshotScheduler snapshots)
{
    /// <summary>A client that does not ask for the next piece within this time counts as disconnected.</summary>
    private const int ClientTimeoutMs = 60_000;

    /// <summary>A client that reads 10 kB/s needs less than half of its timeout for a piece.</summary>
    private const int PieceBytes = 256 * 1024;

    private BackupProgress? _backup;

    /// <summary>The request for the piece that the client waits for.</summary>
    private PendingBackup? _request;
    private ulong _lastReader;

    /// <summary>Whether the backup waits for a new snapshot.</summary>
    public bool WantsSnapshot => _backup is { Snapshot: null } backup && snapshots.Newest.Index < backup.From;

    public LogPosition? Snapshot => _backup?.Snapshot;

    public static bool IsForBackup(SnapshotLoad load) => load.For.Node == default;

    /// <summary>Starts a client's request for the next piece, or for the first piece of a new backup.</summary>
    public void Start(PendingBackup request)
    {
        RequestOutcome outcome = request.IsFirst switch
        {
            false => _backup == request.Progress ? RequestOutcome.Replied : RequestOutcome.OutcomeUnknown,
            true when context.IsStopping => RequestOutcome.Stopping,
            true when _backup is not null => RequestOutcome.Overloaded,
            true => context.Applied.Index == LogIndex.Zero ? RequestOutcome.NoLeader : RequestOutcome.Replied,
        };
        if (outcome != RequestOutcome.Replied)
        {
            End(request, new BackupPiece(outcome));
            return;
        }

        if (request.IsFirst)
        {
            _backup = request.Progress;
            (_backup.Reader, _backup.From) = (new ServerId(default, ++_lastReader), context.Applied.Index);
        }

        _request = request;
        _backup!.ActiveAtMs = context.NowMs;
        if (_backup.Snapshot is not null)
        {
            AskDisk(_backup);
        }
    }

    /// <summary>Ends the backup of a client that has disconnected.</summary>
    public void Cancel(PendingBackup request)
    {
        if (_backup == request.Progress)
        {
            EndBackup(RequestOutcome.Cancelled);
        }
    }

    /// <summary>Begins to read once the snapshot is saved, and ends the backup if its client has timed out.</summary>
    public void Update()
    {
        if (_backup is not { } backup)
        {
            return;
        }

        // The time in which the client waits for this node does not count.
        if (_request is null && context.NowMs - backup.ActiveAtMs >= ClientTimeoutMs)
        {
            EndBackup(RequestOutcome.OutcomeUnknown);
        }
        else if (WantsSnapshot && snapshots.FailedCheck is not null)
        {
            EndBackup(RequestOutcome.ReadFailed);
        }
        else if (backup.Snapshot is null && snapshots.Newest.Index >= backup.From)
        {
            backup.Snapshot = snapshots.Newest;
            AskDisk(backup);
        }
    }

    public void OnLoaded(SnapshotLoadedInput loaded)
    {
        if (_request is not { } request || request.Progress.Reader != loaded.Request.For)
        {
            return;
        }

        request.Progress.Offset += loaded.Data.Length;
        request.Progress.ActiveAtMs = context.NowMs;
        (_request, _backup) = (null, loaded.IsLast ? null : _backup);
        End(request, new BackupPiece(RequestOutcome.Replied, loaded.Data, loaded.IsLast));
    }

    /// <summary>Ends the backup, because the disk no longer has its snapshot.</summary>
    public void OnSnapshotGone(SnapshotLoad request)
    {
        if (_backup?.Reader == request.For)
        {
            EndBackup(RequestOutcome.OutcomeUnknown);
        }
    }

    /// <summary>Ends the backup, because the node is stopping.</summary>
    public void Stop() => EndBackup(RequestOutcome.Stopping);

    private void AskDisk(BackupProgress backup)
    {
        var load = new SnapshotLoad(backup.Reader, backup.Snapshot!.Value, backup.Offset, PieceBytes);
        context.Stalls.Read(new SnapshotRead(load));
    }

    private void EndBackup(RequestOutcome outcome)
    {
        PendingBackup? request = _request;
        (_backup, _request) = (null, null);
        if (request is not null)
        {
            End(request, new BackupPiece(outcome));
        }
    }

    private void End(PendingBackup request, in BackupPiece piece)
    {
        request.End(piece);
        context.Ports.Complete(request);
    }
}
