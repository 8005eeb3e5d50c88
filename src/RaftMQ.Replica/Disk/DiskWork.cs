using RaftMQ.Consensus;
using RaftMQ.Queues;
using RaftMQ.Storage.Snapshots;
using RaftMQ.Storage.Wal;

namespace RaftMQ.Replica.Disk;

/// <summary>
/// What a replica asks of its disk, and what the two disk workers ask of each other. The <see cref="LogWorker"/> gets the log
/// writes, the <see cref="ReplicaDisk"/> everything else. Each does its work in order.
/// </summary>
public abstract record DiskWork
{
    /// <summary>Whether this work wakes the worker. If not, it is done with the next work.</summary>
    public virtual bool IsUrgent => true;
}

/// <summary>
/// Appends records to the log. The result is a <see cref="PersistedInput"/> when this write and all earlier writes are durable.
/// </summary>
/// <param name="Id">Increases with each write.</param>
/// <param name="Records">The content of the write.</param>
/// <param name="Cluster">The cluster that the first entry in this write creates or joins. It is written to the identity file
/// after the log is durable.</param>
public sealed record LogWrite(ulong Id, WalWrite Records, ClusterId? Cluster) : DiskWork;

/// <summary>
/// Reads durable entries for a follower. Completed by <see cref="PeerEntriesLoadedInput"/>, without entries if the log no longer
/// has them.
/// </summary>
/// <param name="Request">The range of entries.</param>
public sealed record PeerLoad(LoadRequest Request) : DiskWork;

/// <summary>Reads durable, committed entries to apply. Completed by <see cref="ApplyEntriesLoadedInput"/>.</summary>
/// <param name="First">The first entry.</param>
/// <param name="Last">The last entry that may be read.</param>
/// <param name="MaxBytes">The most payload to read. The first entry is read whatever its size.</param>
public sealed record ApplyLoad(LogIndex First, LogIndex Last, int MaxBytes) : DiskWork;

/// <summary>Reads messages from durable, applied entries. Completed by <see cref="ContentsLoadedInput"/>.</summary>
/// <param name="Messages">The messages by ascending entry and offset. One may occur more than once.</param>
public sealed record ContentLoad(IReadOnlyList<Message> Messages) : DiskWork;

/// <summary>
/// Reads a piece of a snapshot for a follower. Completed by <see cref="SnapshotLoadedInput"/>, or by
/// <see cref="SnapshotGoneInput"/> if the snapshot was deleted.
/// </summary>
/// <param name="Request">The piece.</param>
public sealed record SnapshotRead(SnapshotLoad Request) : DiskWork;

/// <summary>
/// Writes a piece of a snapshot from the leader. Completed by <see cref="SnapshotPieceSavedInput"/>, or by
/// <see cref="SnapshotPieceFailedInput"/> if it is damaged or there is no space. With the last piece the snapshot replaces log,
/// state and bodies, and the reply is <see cref="SnapshotInstalledInput"/>.
/// </summary>
public sealed record SnapshotPieceWrite(SnapshotPiece Piece) : DiskWork;

/// <summary>Reports the expected size of the next snapshot. The log keeps so much space free for it.</summary>
/// <param name="Bytes">The size in bytes.</param>
public sealed record NextSnapshotSize(long Bytes) : DiskWork;

/// <summary>
/// Names the snapshots that are being sent to other nodes. They are kept with everything that they need. Snapshots that an
/// earlier list named may be deleted.
/// </summary>
/// <param name="Snapshots">The last entry of each.</param>
public sealed record SnapshotsKept(IReadOnlyList<LogPosition> Snapshots) : DiskWork;

/// <summary>Deletes all snapshots except the newest, because the older one needs too much log.</summary>
public sealed record OlderSnapshotDropped : DiskWork;

/// <summary>Deletes the received part of a snapshot, because the leader does not send the rest.</summary>
public sealed record SnapshotDropped : DiskWork;

/// <summary>
/// Writes a snapshot in small steps between writes. Completed by <see cref="SnapshotSavedInput"/>. Only one is written at a time.
/// </summary>
/// <param name="Metadata">The metadata of the snapshot.</param>
/// <param name="FreesSpace">Whether the disk is full. Then no older snapshot is kept beside this one.</param>
public sealed record SnapshotSave(SnapshotMetadata Metadata, EngineSnapshot State, bool FreesSpace) : DiskWork;

/// <summary>
/// Deletes the files of a damaged folder that were set aside, because this server is a voter again and has all entries that were
/// committed before. Completed by <see cref="AsideRemovedInput"/> if there were any.
/// </summary>
public sealed record AsideRemoval : DiskWork;
