namespace RaftMQ.Replica;

/// <summary>
/// An event that a replica handles. A replica depends only on its inputs, so they can be recorded and replayed.
/// </summary>
public closed record ReplicaInput;

/// <summary>
/// An input from a client or an operator of this node. If a new replica starts in the same process, it gets the client inputs
/// that the previous replica has not handled.
/// </summary>
public closed record ClientInput : ReplicaInput;

public sealed record RequestInput(PendingRequest Request) : ClientInput;

/// <summary>The client of a request has disconnected. The request ends. If it was not proposed yet, it is not executed.</summary>
public sealed record RequestGoneInput(PendingRequest Request) : ClientInput;

/// <summary>The node is about to stop. The node accepts no new requests, and a leader can transfer leadership.</summary>
public sealed record StopInput(bool HandOver) : ClientInput;

/// <summary>The node has measured that its heap is nearly full, or that it has room again.</summary>
/// <param name="HeadroomBytes">By how much the state may still grow; null if the heap has room.</param>
public sealed record HeapPressureInput(long? HeadroomBytes) : ClientInput;

/// <summary>An operator wants no message on this disk that had left the state at an entry. Repeating this is harmless.</summary>
public sealed record ErasureInput(LogIndex UpTo) : ClientInput;

/// <summary>A test ends the node as a crash would. The replica ends at once, and sends nothing more.</summary>
public sealed record KillInput : ClientInput;

/// <summary>A test lets time pass. Log time jumps forward, and the leader appends an entry with the new time.</summary>
/// <param name="TimeMs">The log time to reach. An earlier time has no effect.</param>
public sealed record SkipTimeInput(long TimeMs) : ClientInput;

/// <summary>The current time. The replica has no clock of its own.</summary>
/// <param name="MonotonicMs">Milliseconds of a clock that never goes backwards.</param>
/// <param name="WallMs">Unix milliseconds of the wall clock, which may jump.</param>
public record ClockInput(long MonotonicMs, long WallMs) : ReplicaInput;

/// <summary>A tick, with the current time. Raft counts its timeouts in ticks.</summary>
/// <param name="MonotonicMs">Milliseconds of a clock that never goes backwards.</param>
/// <param name="WallMs">Unix milliseconds of the wall clock, which may jump.</param>
public sealed record TickInput(long MonotonicMs, long WallMs) : ClockInput(MonotonicMs, WallMs);

/// <summary>
/// Another node has introduced itself in a handshake. Its connection may still be refused, if the node belongs to another
/// cluster.
/// </summary>
/// <param name="Address">The address of the other node as host:port, if it sent one.</param>
public sealed record PeerMetInput(ServerIdentity Peer, string? Address = null) : ReplicaInput;

/// <summary>
/// A node that has no cluster and is not a known member tried to connect, and was refused. An operator may add the node soon.
/// </summary>
public sealed record UnknownNodeInput(NodeId Node, ClusterVersions Understands) : ReplicaInput;

/// <summary>There is a connection to another server, in both directions.</summary>
public sealed record LinkUpInput(ServerId Server, ClusterVersions Understands) : ReplicaInput;

/// <summary>The connection to a server was closed, and the server refuses new connections.</summary>
public sealed record LinkDownInput(ServerId Server) : ReplicaInput;

/// <summary>
/// The process of a server was found to have ended, after its link went down. Silence alone does not cause this input, because a
/// silent server may still be alive.
/// </summary>
public sealed record ProcessEndedInput(ServerId Server, ulong Process) : ReplicaInput;

/// <summary>More bytes of a large message from a server have arrived. The message is not complete yet.</summary>
public sealed record PeerBytesInput(ServerId From) : ReplicaInput;

/// <summary>A message from another node.</summary>
/// <param name="Cluster">The cluster of the sender when it sent the message; none if it was uninitialised.</param>
public sealed record PeerMessageInput(ClusterId Cluster, PeerMessage Message) : ReplicaInput
{
    /// <summary>The message. It cannot be replaced, because <see cref="AreBatchesReadable"/> depends on it.</summary>
    public PeerMessage Message { get; } = Message;

    /// <summary>Whether all batches in the message are valid. The thread that receives the message does this work.</summary>
    internal bool AreBatchesReadable { get; } = EntryRules.AreBatchesReadable(Message);
}

/// <summary>All writes up to the given id are durable.</summary>
/// <param name="PaddingBytes">The total padding in the log since it was opened (<see cref="LogWriter.PaddingBytes"/>).</param>
/// <param name="AssuredBytes">What the later writes may take together (<see cref="LogWriter.AssuredBytes"/>).</param>
public sealed record PersistedInput(ulong WriteId, long PaddingBytes, int AssuredBytes) : ReplicaInput;

/// <summary>The reply to a read of the disk. Each read gets exactly one reply.</summary>
public closed record ReadResultInput : ReplicaInput;

/// <summary>The reply to a <see cref="PeerLoad"/>.</summary>
/// <param name="Entries">The entries; none if the log no longer has them.</param>
public sealed record PeerEntriesLoadedInput(LoadRequest Request, ReadOnlyMemory<LogEntry> Entries) : ReadResultInput;

/// <summary>The reply to an <see cref="ApplyLoad"/>.</summary>
/// <param name="Entries">The entries; none if a snapshot has replaced the log in the meantime.</param>
public sealed record ApplyEntriesLoadedInput(LogIndex First, ReadOnlyMemory<LogEntry> Entries) : ReadResultInput;

/// <summary>The reply to a <see cref="ContentLoad"/>.</summary>
/// <param name="Contents">The encoded payloads of the messages, in the requested order.</param>
public sealed record ContentsLoadedInput(IReadOnlyList<ReadOnlyMemory<byte>> Contents) : ReadResultInput;

/// <summary>The reply to a <see cref="SnapshotSave"/>.</summary>
/// <param name="Bytes">The size of the durable snapshot. 0 if the disk had no space for it, if its check has failed, or if a
/// snapshot from the leader was installed in the meantime.</param>
/// <param name="FailedCheck">Why the snapshot could not have been restored; null unless its check has failed.</param>
public sealed record SnapshotSavedInput(long Bytes, string? FailedCheck = null) : ReplicaInput;

/// <summary>The disk may delete the log up to an entry, because the oldest snapshot contains these entries.</summary>
public sealed record LogReleasedInput(LogIndex UpTo) : ReplicaInput;

/// <summary>The log continues in a file without old data. A snapshot up to this entry lets the disk delete all others.</summary>
public sealed record SegmentsEndedInput(LogIndex Last) : ReplicaInput;

/// <param name="IsComplete">False if the erasure has to begin again.</param>
public sealed record ErasureEndedInput(bool IsComplete) : ReplicaInput;

/// <summary>The reply to a <see cref="SnapshotRead"/>.</summary>
public sealed record SnapshotLoadedInput(SnapshotLoad Request, ReadOnlyMemory<byte> Data, bool IsLast) : ReadResultInput
{
    /// <inheritdoc cref="SnapshotSource.TotalBytes"/>
    public long TotalBytes { get; init; }
}

/// <summary>The snapshot of a <see cref="SnapshotRead"/> no longer exists.</summary>
public sealed record SnapshotGoneInput(SnapshotLoad Request) : ReadResultInput;

/// <summary>The piece of a <see cref="SnapshotPieceWrite"/> is stored.</summary>
/// <param name="KeptUpTo">The entry up to which this node keeps its own bodies.</param>
public sealed record SnapshotPieceSavedInput(SnapshotPiece Piece, LogIndex KeptUpTo) : ReplicaInput;

/// <summary>
/// The piece of a <see cref="SnapshotPieceWrite"/> could not be stored. The earlier pieces of the snapshot were deleted.
/// </summary>
public sealed record SnapshotPieceFailedInput(SnapshotPiece Piece, string Reason) : ReplicaInput;

/// <summary>A snapshot from the leader has replaced log and state.</summary>
public sealed record SnapshotInstalledInput(RestoredState State) : ReplicaInput;

/// <summary>The free space on this node's disk has changed.</summary>
/// <param name="Space">Whether there is space for publishes, only for other entries, or for nothing.</param>
/// <param name="FreeBytes">The space for publishes in bytes (<see cref="WriteAheadLog.FreeBytes"/>).</param>
/// <param name="BudgetBytes">The budget of the folder, if it leaves less space than the disk has; otherwise null.</param>
public sealed record DiskSpaceInput(WalSpace Space, long FreeBytes, long? BudgetBytes = null) : ReplicaInput
{
    /// <summary>
    /// The free space that the virtual hosts share (<see cref="WriteAheadLog.UnusedBytes"/>); null if it is not known.
    /// </summary>
    public long? UnusedBytes { get; init; }

    /// <summary>The unit in which space returns.</summary>
    public int SegmentBytes { get; init; }

    /// <inheritdoc cref="WriteAheadLog.Headroom"/>
    public (long Left, long Size) Headroom { get; init; }

    /// <inheritdoc cref="WriteAheadLog.HasRoomForCleanup"/>
    public bool HasRoomForCleanup { get; init; }
}

/// <summary>The reply to an <see cref="AsideRemoval"/>, if there was something to delete.</summary>
public sealed record AsideRemovedInput(int Files) : ReplicaInput;
