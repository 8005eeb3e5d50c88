namespace RaftMQ.Replica;

// Which part of the replica handles which input.
public sealed partial class QueueReplica
{
    /// <summary>Handles one input. <see cref="EndTurn"/> later does the work that the input causes.</summary>
    internal void Handle(ReplicaInput input)
    {
        OnInput?.Invoke(input);
        _idle.OnInput(input);
        _context.Stalls.OnInput(input);
        Dispatch(input);
    }

    private Handled Dispatch(ReplicaInput input) => input switch
    {
        RequestInput { Request: PendingOperation operation } => Handled.By(_requests.Start, operation),
        RequestInput { Request: PendingStreamPoll poll } => Handled.By(_requests.Start, poll),
        RequestInput { Request: PendingChange change } => Handled.By(_membership.Start, change),
        RequestInput { Request: PendingBackup backup } => Handled.By(_backups.Start, backup),
        RequestInput { Request: var read } => Handled.By(StartRead, read),
        PeerMessageInput peer => Handled.By(_messages.OnMessage, peer),
        PeerBytesInput bytes => Handled.By(OnBytesFrom, bytes.From),
        PersistedInput persisted => Handled.By(OnPersisted, persisted),
        TickInput tick => Handled.By(OnTick, tick),
        ClockInput now => Handled.By(_context.UpdateTime, now),
        SkipTimeInput skip => Handled.By(_timer.SkipTo, skip.TimeMs),
        RequestGoneInput { Request: PendingChange change } => Handled.By(_membership.Cancel, change),
        RequestGoneInput { Request: PendingBackup backup } => Handled.By(_backups.Cancel, backup),
        RequestGoneInput { Request: var request } => Handled.By(_requests.Cancel, request),
        ApplyEntriesLoadedInput loaded => Handled.By(_applier.OnLoaded, loaded),
        PeerEntriesLoadedInput loaded => Handled.By(Core.OnEntriesLoaded, loaded.Request, loaded.Entries),
        SnapshotSavedInput saved => Handled.By(_snapshots.OnSaved, saved),
        ErasureInput erasure => Handled.By(_snapshots.Erasure.OnAsked, erasure),
        SegmentsEndedInput ended => Handled.By(_snapshots.Erasure.OnSegmentsEnded, ended),
        ErasureEndedInput ended => Handled.By(_snapshots.Erasure.OnEnded, ended),
        LogReleasedInput released => Handled.By(_persister.OnReleased, released.UpTo),
        SnapshotLoadedInput loaded when BackupReader.IsForBackup(loaded.Request) => Handled.By(_backups.OnLoaded, loaded),
        SnapshotGoneInput gone when BackupReader.IsForBackup(gone.Request) => Handled.By(_backups.OnSnapshotGone, gone.Request),
        SnapshotLoadedInput loaded => Handled.By(OnSnapshotLoaded, loaded),
        SnapshotGoneInput gone => Handled.By(Core.OnSnapshotGone, gone.Request),
        SnapshotPieceSavedInput saved => Handled.By(Core.OnSnapshotPieceSaved, saved.Piece, saved.KeptUpTo),
        SnapshotPieceFailedInput failed => Handled.By(_relay.OnPieceFailed, failed),
        SnapshotInstalledInput installed => Handled.By(_applier.OnSnapshotInstalled, installed.State),
        ContentsLoadedInput loaded => Handled.By(_requests.OnLoaded, loaded.Contents),
        LinkUpInput up => Handled.By(_links.OnLinkUp, up),
        LinkDownInput down => Handled.By(_links.OnLinkDown, down.Server),
        ProcessEndedInput ended => Handled.By(_links.OnProcessEnded, ended),
        PeerMetInput met => Handled.By(_links.OnPeerMet, met.Peer, met.Address),
        UnknownNodeInput stranger => Handled.By(_version.OnUnknownNode, stranger),
        AsideRemovedInput removed => Handled.By(_bootstrap.SetAside.OnRemoved, removed),
        DiskSpaceInput space => Handled.By(_capacity.OnDiskSpace, space),
        HeapPressureInput pressure => Handled.By(_memory.OnPressure, pressure),
        StopInput stop => Handled.By(OnStop, stop.HandOver),
        KillInput => Handled.By(OnKill),
    };

    private void StartRead(PendingRequest read)
    {
        _sender.StopLingering();
        _reads.Start(read);
    }

    private void OnBytesFrom(ServerId peer)
    {
        Core.OnBytesFrom(peer);
        _cutOff.OnBytesFrom(peer);
    }

    private void OnPersisted(PersistedInput persisted)
    {
        _snapshots.PaddingBytes = persisted.PaddingBytes;
        _persister.OnPersisted(persisted.WriteId, persisted.AssuredBytes);
    }

    private void OnSnapshotLoaded(SnapshotLoadedInput loaded) =>
        Core.OnSnapshotLoaded(loaded.Request, loaded.Data, loaded.IsLast, loaded.TotalBytes);

    private void OnKill() => _context.End = ReplicaEnd.Stopped;
}
