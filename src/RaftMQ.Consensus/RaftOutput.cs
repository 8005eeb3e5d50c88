namespace RaftMQ.Consensus;

/// <summary>
/// A read whose read index is confirmed. The read may use the state of any server that has applied <paramref name="Index"/>.
/// </summary>
public readonly record struct ReadReady(ReadId Read, LogIndex Index);

/// <summary>
/// A request to load log entries that a follower needs and that are no longer in memory. Complete the request with
/// <see cref="RaftCore.OnEntriesLoaded"/>.
/// </summary>
/// <param name="Last">The last entry that may be loaded. This entry exists and is durable.</param>
/// <param name="MaxBytes">
/// The maximum total size of the payloads in bytes. The first entry is loaded even if it exceeds the limit.
/// </param>
public readonly record struct LoadRequest(ServerId For, LogIndex First, LogIndex Last, int MaxBytes);

/// <summary>
/// A request to load a piece of a snapshot for a follower. Complete the request with <see cref="RaftCore.OnSnapshotLoaded"/> or
/// <see cref="RaftCore.OnSnapshotGone"/>.
/// </summary>
/// <param name="Snapshot">The last entry that the snapshot covers.</param>
/// <param name="Offset">The offset of the piece in the snapshot, in bytes.</param>
/// <param name="MaxBytes">The maximum size of the piece in bytes.</param>
/// <param name="KeptUpTo">The follower needs no message bodies up to this entry.</param>
public readonly record struct SnapshotLoad(
    ServerId For, LogPosition Snapshot, long Offset, int MaxBytes, LogIndex KeptUpTo = default);

/// <summary>
/// A received piece of a snapshot that must be written to disk. A piece with offset 0 starts a new transfer: delete the pieces of
/// any other transfer. After the write, call <see cref="RaftCore.OnSnapshotPieceSaved"/>, or
/// <see cref="RaftCore.OnSnapshotInstalled"/> for the last piece. If the write fails, call
/// <see cref="RaftCore.OnSnapshotPieceFailed"/>.
/// </summary>
/// <param name="From">The leader. A transfer is identified by the leader, the term and the snapshot.</param>
/// <param name="Term">The leader's term.</param>
/// <param name="Snapshot">The last entry that the snapshot covers.</param>
/// <param name="Offset">The offset of the piece in the snapshot, in bytes.</param>
/// <param name="IsLast">Whether this is the last piece. If so, the snapshot must then replace the log and the state.</param>
public sealed record SnapshotPiece(
    ServerId From, Term Term, LogPosition Snapshot, long Offset, ReadOnlyMemory<byte> Data, bool IsLast);

/// <summary>
/// The actions that result from the inputs since the last <see cref="RaftCore.Drain"/>. The caller owns and reuses this object.
/// The order matters:
/// Write <see cref="HardState"/>, <see cref="TruncateFrom"/> and <see cref="Append"/> to disk as one write, in this order, and
/// then <see cref="SnapshotPieces"/>.
/// <see cref="SendNow"/> may be sent at once.
/// <see cref="SendAfterPersist"/> may be sent only when this write and all earlier writes are durable.
/// </summary>
public sealed class RaftOutput
{
    /// <summary>The term and the vote to write, if they changed.</summary>
    public HardState? HardState { get; set; }

    /// <summary>The first index to remove from the log, if any.</summary>
    public LogIndex? TruncateFrom { get; set; }

    /// <summary>Entries to append after the truncation.</summary>
    public List<LogEntry> Append { get; } = [];

    /// <summary>Messages that may be sent at once, because they depend only on durable state.</summary>
    public List<RaftMessage> SendNow { get; } = [];

    /// <summary>Messages that may be sent only when this write and all earlier writes are durable.</summary>
    public List<RaftMessage> SendAfterPersist { get; } = [];

    /// <summary>The new commit index, if it changed. Entries up to it may be applied.</summary>
    public LogIndex? CommitIndex { get; set; }

    /// <summary>Reads whose read index is confirmed.</summary>
    public List<ReadReady> ReadsReady { get; } = [];

    /// <summary>Reads that failed because the leader changed. The caller may retry them.</summary>
    public List<ReadId> ReadsLost { get; } = [];

    /// <summary>Log entries to load from disk.</summary>
    public List<LoadRequest> Loads { get; } = [];

    /// <summary>Pieces of snapshots to load from disk.</summary>
    public List<SnapshotLoad> SnapshotLoads { get; } = [];

    /// <summary>Received snapshot pieces, to be stored in order after the log write. No message waits for the pieces.</summary>
    public List<SnapshotPiece> SnapshotPieces { get; } = [];

    /// <summary>Whether there is a hard state, a truncation or an entry to write to disk.</summary>
    public bool HasPersist => HardState is not null || TruncateFrom is not null || Append.Count > 0;

    /// <summary>Prepares this object for the next step. The lists keep their memory.</summary>
    public void Clear()
    {
        HardState = null;
        TruncateFrom = null;
        CommitIndex = null;
        Append.Clear();
        SendNow.Clear();
        SendAfterPersist.Clear();
        ReadsReady.Clear();
        ReadsLost.Clear();
        Loads.Clear();
        SnapshotLoads.Clear();
        SnapshotPieces.Clear();
    }
}
