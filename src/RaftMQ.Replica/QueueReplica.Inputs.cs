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
        switch (input)
        {
            case RequestInput { Request: PendingOperation operation }:
                _requests.Start(operation);
                break;
            case RequestInput { Request: PendingStreamPoll poll }:
                _requests.Start(poll);
                break;
            case RequestInput { Request: PendingChange change }:
                _membership.Start(change);
                break;
            case RequestInput { Request: PendingBackup backup }:
                _backups.Start(backup);
                break;
            case RequestInput { Request: var read }:
                _sender.StopLingering();
                _reads.Start(read);
                break;
            case PeerMessageInput peer:
                _messages.OnMessage(peer);
                break;
            case PeerBytesInput bytes:
                Core.OnBytesFrom(bytes.From);
                _cutOff.OnBytesFrom(bytes.From);
                break;
            case PersistedInput persisted:
                _snapshots.PaddingBytes = persisted.PaddingBytes;
                _persister.OnPersisted(persisted.WriteId, persisted.AssuredBytes);
                break;
            case TickInput tick:
                OnTick(tick);
                break;
            case ClockInput now:
                _context.UpdateTime(now);
                break;
            case SkipTimeInput skip:
                _timer.SkipTo(skip.TimeMs);
                break;
            case RequestGoneInput { Request: PendingChange change }:
                _membership.Cancel(change);
                break;
            case RequestGoneInput { Request: PendingBackup backup }:
                _backups.Cancel(backup);
                break;
            case RequestGoneInput { Request: var request }:
                _requests.Cancel(request);
                break;
            case ApplyEntriesLoadedInput loaded:
                _applier.OnLoaded(loaded);
                break;
            case PeerEntriesLoadedInput loaded:
                Core.OnEntriesLoaded(loaded.Request, loaded.Entries);
                break;
            case SnapshotSavedInput saved:
                _snapshots.OnSaved(saved);
                break;
            case ErasureInput erasure:
                _snapshots.Erasure.OnAsked(erasure);
                break;
            case SegmentsEndedInput ended:
                _snapshots.Erasure.OnSegmentsEnded(ended);
                break;
            case ErasureEndedInput ended:
                _snapshots.Erasure.OnEnded(ended);
                break;
            case LogReleasedInput released:
                _persister.OnReleased(released.UpTo);
                break;
            case SnapshotLoadedInput loaded when BackupReader.IsForBackup(loaded.Request):
                _backups.OnLoaded(loaded);
                break;
            case SnapshotGoneInput gone when BackupReader.IsForBackup(gone.Request):
                _backups.OnSnapshotGone(gone.Request);
                break;
            case SnapshotLoadedInput loaded:
                Core.OnSnapshotLoaded(loaded.Request, loaded.Data, loaded.IsLast, loaded.TotalBytes);
                break;
            case SnapshotGoneInput gone:
                Core.OnSnapshotGone(gone.Request);
                break;
            case SnapshotPieceSavedInput saved:
                Core.OnSnapshotPieceSaved(saved.Piece, saved.KeptUpTo);
                break;
            case SnapshotPieceFailedInput failed:
                _relay.OnPieceFailed(failed);
                break;
            case SnapshotInstalledInput installed:
                _applier.OnSnapshotInstalled(installed.State);
                break;
            case ContentsLoadedInput loaded:
                _requests.OnLoaded(loaded.Contents);
                break;
            case LinkUpInput up:
                _links.OnLinkUp(up);
                break;
            case LinkDownInput down:
                _links.OnLinkDown(down.Server);
                break;
            case ProcessEndedInput ended:
                _links.OnProcessEnded(ended);
                break;
            case PeerMetInput met:
                _links.OnPeerMet(met.Peer, met.Address);
                break;
            case UnknownNodeInput stranger:
                _version.OnUnknownNode(stranger);
                break;
            case AsideRemovedInput removed:
                _bootstrap.SetAside.OnRemoved(removed);
                break;
            case DiskSpaceInput space:
                _capacity.OnDiskSpace(space);
                break;
            case HeapPressureInput pressure:
                _memory.OnPressure(pressure);
                break;
            case StopInput stop:
                OnStop(stop.HandOver);
                break;
            case KillInput:
                _context.End = ReplicaEnd.Stopped;
                break;
            default:
                Invariant.Require(false, "every kind of input is handled");
                break;
        }
    }
}
