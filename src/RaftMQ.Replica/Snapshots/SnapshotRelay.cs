namespace RaftMQ.Replica.Snapshots;

/// <summary>
/// Passes pieces of snapshots between Raft and the disk (§7). A leader sends a snapshot to a follower that needs entries which
/// the log no longer has. This class handles both the sending and the receiving side.
/// </summary>
internal sealed class SnapshotRelay(ReplicaContext context)
{
    /// <summary>
    /// The shortest time between two reports that a snapshot could not be received. The leader tries again about once a second.
    /// </summary>
    private const int BetweenReportsMs = 60_000;

    private readonly Queue<SnapshotPiece> _piecesToWrite = new();
    private readonly List<LogPosition> _snapshotsInUse = [];
    private readonly ReportThrottle _failureReports = new(BetweenReportsMs);
    private LogPosition[] _kept = [];
    private bool _isReceiving;

    /// <summary>Tells the disk which snapshots to keep and to read.</summary>
    /// <param name="isDiskFull">Whether the disk is too full to keep old entries for followers that catch up.</param>
    public void Update(RaftOutput output, bool isDiskFull, LogPosition? backup)
    {
        KeepSnapshotsInUse(isDiskFull, backup);
        if (_isReceiving && !context.Core.IsReceivingSnapshot)
        {
            context.Ports.AskDisk(new SnapshotDropped());
        }

        _isReceiving = context.Core.IsReceivingSnapshot;
        foreach (SnapshotLoad load in output.SnapshotLoads)
        {
            context.Stalls.Read(new SnapshotRead(load));
        }

        foreach (SnapshotPiece piece in output.SnapshotPieces)
        {
            _piecesToWrite.Enqueue(piece);
        }
    }

    /// <summary>Gives the received pieces to the disk.</summary>
    /// <param name="awaitsBodies">Whether clients wait for the payloads of received messages. The last piece replaces the files
    /// with these payloads, so it has to wait.</param>
    public void WritePieces(bool awaitsBodies)
    {
        while (_piecesToWrite.TryPeek(out SnapshotPiece? piece) && !(piece.IsLast && awaitsBodies))
        {
            context.Ports.AskDisk(new SnapshotPieceWrite(_piecesToWrite.Dequeue()));
        }
    }

    public void OnPieceFailed(SnapshotPieceFailedInput failed)
    {
        if (_failureReports.TryPass(context.NowMs))
        {
            context.Ports.Report(new SnapshotNotStored(failed.Piece.Snapshot.Index, failed.Piece.From.Node, failed.Reason));
        }

        context.Core.OnSnapshotPieceFailed(failed.Piece);
    }

    private void KeepSnapshotsInUse(bool isDiskFull, LogPosition? backup)
    {
        _snapshotsInUse.Clear();
        context.Core.CollectSnapshotsInUse(_snapshotsInUse, isDiskFull);
        if (backup is { } snapshot)
        {
            _snapshotsInUse.Add(snapshot);
        }

        if (_snapshotsInUse.Count + _kept.Length > 0 && !_snapshotsInUse.SequenceEqual(_kept))
        {
            _kept = [.. _snapshotsInUse];
            context.Ports.AskDisk(new SnapshotsKept(_kept));
        }
    }
}
