namespace RaftMQ.Consensus;

/// <summary>
/// The state of a snapshot transfer on the follower (§7). The leader, the term and the snapshot identify the transfer. A piece at
/// offset 0 can start a new transfer or restart this transfer. Any other piece is stored only if it belongs to this transfer and
/// has the expected offset.
/// </summary>
internal sealed class SnapshotReception
{
    private readonly ServerId _leader;
    private readonly LogPosition _snapshot;
    private ulong _latestNumber;
    private ulong _readRound;
    private int _pauseTicks;

    public SnapshotReception(InstallSnapshot first)
    {
        Invariant.Require(first.Offset == 0, "a transfer starts at offset 0");
        (_leader, Term, _snapshot) = (first.From, first.Term, first.Snapshot);
    }

    public Term Term { get; }

    /// <summary>The number of bytes that are on this server's disk.</summary>
    public long NextOffset { get; private set; }

    /// <summary>The entry up to which this server keeps its own message bodies. Valid if a piece is stored.</summary>
    public LogIndex KeptUpTo { get; set; }

    /// <summary>
    /// Ticks since the last message of this transfer. Time during which the disk writes a piece does not count.
    /// </summary>
    public int StalledTicks { get; private set; }

    public SnapshotPiece? Writing { get; private set; }

    /// <summary>Whether the disk is writing the last piece, after which the snapshot replaces the log and the state.</summary>
    public bool IsInstalling => Writing is { IsLast: true };

    /// <summary>
    /// Whether pieces are temporarily rejected, because a piece is being written or a piece recently could not be stored.
    /// </summary>
    public bool IsBusy => Writing is not null || _pauseTicks > 0;

    public bool Matches(InstallSnapshot request) =>
        request.From == _leader && request.Term == Term && request.Snapshot == _snapshot;

    /// <summary>Whether the leader sent this request after all other requests that have arrived.</summary>
    public bool IsLatest(InstallSnapshot request) => request.Number > _latestNumber;

    /// <summary>Whether this transfer has the same leader and term as the request, but a newer snapshot.</summary>
    public bool IsNewerThan(InstallSnapshot request) =>
        request.From == _leader && request.Term == Term && request.Snapshot.Index < _snapshot.Index;

    public bool IsWriting(SnapshotPiece piece) =>
        Writing is { } writing && (writing.From, writing.Term) == (piece.From, piece.Term)
            && (writing.Snapshot, writing.Offset, writing.IsLast) == (piece.Snapshot, piece.Offset, piece.IsLast);

    /// <summary>Records the sequence number and the read round of a request, for the next response.</summary>
    public void Record(InstallSnapshot request)
    {
        StalledTicks = 0;
        _latestNumber = Math.Max(_latestNumber, request.Number);
        _readRound = Math.Max(_readRound, request.ReadRound);
    }

    public SnapshotPiece StartWriting(InstallSnapshot request)
    {
        Writing = new SnapshotPiece(request.From, request.Term, request.Snapshot, request.Offset, request.Data, request.IsLast);
        return Writing;
    }

    public void OnSaved()
    {
        NextOffset += Writing!.Data.Length;
        Writing = null;
    }

    /// <summary>Resets the transfer after a piece could not be stored and all pieces were deleted.</summary>
    public void OnFailed(int pauseTicks)
    {
        (NextOffset, KeptUpTo) = (0, LogIndex.Zero);
        Writing = null;
        _pauseTicks = pauseTicks;
    }

    public void Tick()
    {
        _pauseTicks = Math.Max(0, _pauseTicks - 1);
        StalledTicks = Writing is null ? StalledTicks + 1 : 0;
    }

    /// <summary>Creates the response to the latest request of this transfer.</summary>
    public InstallSnapshotResponse Respond(ServerId self, bool isInstalled, bool acceptsPublishes) =>
        new(self, _leader, Term, _snapshot, NextOffset, isInstalled, _readRound, acceptsPublishes, _latestNumber, IsBusy,
            KeptUpTo);
}
