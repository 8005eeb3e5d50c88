namespace RaftMQ.Replica.Disk;

/// <summary>
/// A request from a replica to its disk, or from one disk worker to the other. The <see cref="LogWorker"/> gets the log writes,
/// and the <see cref="ReplicaDisk"/> gets everything else. Each worker does its work in order.
/// </summary>
public closed record DiskWork
{
    /// <summary>Whether this work wakes the worker. If not, the work waits until other work wakes the worker.</summary>
    public virtual bool IsUrgent => true;

    /// <summary>Whether the replica gives this work to the <see cref="LogWorker"/>.</summary>
    public virtual bool IsForLog => false;
}

/// <summary>
/// Appends records to the log. The result is a <see cref="PersistedInput"/> when this write and all earlier writes are durable.
/// </summary>
/// <param name="Id">Increases with each write.</param>
/// <param name="Cluster">
/// Set if this write contains the first entry of a cluster that the node creates or joins. The cluster id is written to the
/// identity file after the log is durable.
/// </param>
public sealed record LogWrite(ulong Id, WalWrite Records, ClusterId? Cluster) : DiskWork
{
    public override bool IsForLog => true;

    /// <inheritdoc cref="RaftCore.CommitHint"/>
    public LogIndex CommitHint { get; init; }
}

/// <summary>Gives the log a newer <see cref="RaftCore.CommitHint"/> after the last write, for its sync mark.</summary>
public sealed record CommitHinted(LogIndex Index) : DiskWork
{
    public override bool IsUrgent => false;

    public override bool IsForLog => true;
}

/// <summary>
/// Reads durable entries for a follower. Completed by <see cref="PeerEntriesLoadedInput"/>, without entries if the log no longer
/// has them.
/// </summary>
public sealed record PeerLoad(LoadRequest Request) : DiskWork;

/// <summary>Reads durable, committed entries to apply. Completed by <see cref="ApplyEntriesLoadedInput"/>.</summary>
/// <param name="Last">The last entry that may be read.</param>
/// <param name="MaxBytes">
/// The maximum total size of the payloads to read. The first entry is always read, even if it is larger.
/// </param>
public sealed record ApplyLoad(LogIndex First, LogIndex Last, int MaxBytes) : DiskWork;

/// <summary>Reads messages from durable, applied entries. Completed by <see cref="ContentsLoadedInput"/>.</summary>
/// <param name="Messages">The messages, sorted by entry and offset. A message may occur more than once.</param>
public sealed record ContentLoad(IReadOnlyList<Message> Messages) : DiskWork;

/// <summary>
/// Reads a piece of a snapshot for a follower. Completed by <see cref="SnapshotLoadedInput"/>, or by
/// <see cref="SnapshotGoneInput"/> if the snapshot was deleted.
/// </summary>
public sealed record SnapshotRead(SnapshotLoad Request) : DiskWork;

/// <summary>
/// Writes a piece of a snapshot from the leader. Completed by <see cref="SnapshotPieceSavedInput"/>, or by
/// <see cref="SnapshotPieceFailedInput"/> if the piece is damaged or there is no space. After the last piece, the snapshot
/// replaces the log, the state and the message bodies, and the reply is <see cref="SnapshotInstalledInput"/>.
/// </summary>
public sealed record SnapshotPieceWrite(SnapshotPiece Piece) : DiskWork;

/// <summary>Reports the expected size of the next snapshot. The log keeps this much space free for the snapshot.</summary>
public sealed record NextSnapshotSize(long Bytes) : DiskWork;

/// <summary>
/// Lists the snapshots that are being sent to other nodes. The disk keeps these snapshots and all data that they need. Each list
/// replaces the previous list.
/// </summary>
/// <param name="Snapshots">The last entry of each snapshot.</param>
public sealed record SnapshotsKept(IReadOnlyList<LogPosition> Snapshots) : DiskWork;

/// <summary>Deletes all snapshots except the newest, because the older snapshot keeps too much of the log on disk.</summary>
public sealed record OlderSnapshotDropped : DiskWork;

/// <summary>Deletes the received part of a snapshot, because the leader does not send the rest.</summary>
public sealed record SnapshotDropped : DiskWork;

/// <summary>
/// Writes a snapshot in small steps between other writes. Completed by <see cref="SnapshotSavedInput"/>. Only one snapshot is
/// written at a time.
/// </summary>
/// <param name="FreesSpace">Whether the snapshot is taken to free disk space. If true, all older snapshots are deleted.</param>
public sealed record SnapshotSave(SnapshotMetadata Metadata, EngineSnapshot State, bool FreesSpace) : DiskWork
{
    /// <summary>Whether the running erasure keeps the messages of this state. <see cref="ErasureEndedInput"/> follows.</summary>
    public bool Erases { get; init; }
}

/// <summary>
/// Begins an erasure (src/RaftMQ.Storage/README.md#erasure). Completed by <see cref="SegmentsEndedInput"/>, or by
/// <see cref="ErasureEndedInput"/> if a received snapshot replaces the log.
/// </summary>
public sealed record ErasureBegin : DiskWork;

/// <summary>A backup waits for the requested snapshot. So the disk writes it before it continues a compaction.</summary>
public sealed record SnapshotAwaited : DiskWork;

/// <summary>
/// Deletes the files of a damaged folder that were set aside. The replica requests the deletion when this server is a voter again
/// and has caught up. Completed by <see cref="AsideRemovedInput"/> if any files were deleted.
/// </summary>
public sealed record AsideRemoval : DiskWork;
