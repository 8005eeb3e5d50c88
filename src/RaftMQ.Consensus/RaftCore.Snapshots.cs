using RaftMQ.Consensus.Messages;

namespace RaftMQ.Consensus;

/// <summary>
/// Log compaction on the leader (§7). The owner saves snapshots of its state and then removes the
/// log before them. If a follower needs removed entries, the leader sends it the newest snapshot in
/// pieces. The content of a snapshot is unknown here.
/// </summary>
public sealed partial class RaftCore
{
    /// <summary>
    /// Limits how long the log after a snapshot is kept for a follower that catches up, as a
    /// multiple of <see cref="RaftOptions.SnapshotPatienceTicks"/>.
    /// </summary>
    private const int MaxCatchUpPatiences = 15;

    private readonly List<SnapshotLoad> _snapshotLoads = [];
    private LogPosition _newestSnapshot;

    /// <summary>
    /// While leading: the snapshots that are being sent, and those that followers have installed
    /// while they still need the log after them. The owner must keep these snapshots and the log
    /// after them.
    /// </summary>
    /// <param name="into">Receives each snapshot once.</param>
    /// <param name="isShortOfSpace">Whether the disk is too full to keep the log for followers that
    /// catch up. They may need another snapshot then.</param>
    public void CollectSnapshotsInUse(List<LogPosition> into, bool isShortOfSpace)
    {
        if (Role != Role.Leader)
        {
            return;
        }

        foreach (PeerProgress peer in _peers)
        {
            LogPosition? needed = peer.Transfer?.Snapshot ?? (isShortOfSpace ? null : peer.CatchesUpFrom);
            if (needed is { } snapshot && !into.Contains(snapshot))
            {
                into.Add(snapshot);
            }
        }
    }

    /// <summary>
    /// While leading: whether a follower still needs the log before the newest snapshot. The next
    /// snapshot would remove that log, so the owner waits. A follower without progress for
    /// <see cref="RaftOptions.SnapshotPatienceTicks"/> does not count.
    /// </summary>
    public bool FollowerNeedsOlderLog
    {
        get
        {
            foreach (PeerProgress peer in _peers)
            {
                bool catchesUp = peer.Mode != PeerMode.Snapshot && peer.StalledTicks < _options.SnapshotPatienceTicks;
                if (catchesUp && peer.RemovedAt is null && peer.MatchIndex < _newestSnapshot.Index)
                {
                    return true;
                }
            }

            return false;
        }
    }

    /// <summary>
    /// The owner has a durable snapshot up to this entry. Also call this after a start, for the
    /// newest snapshot on disk. An older snapshot than the last one has no effect.
    /// </summary>
    public void OnSnapshotSaved(LogPosition last)
    {
        Invariant.Require(last.Index <= CommitIndex, "a snapshot covers only committed entries");
        _newestSnapshot = last.Index > _newestSnapshot.Index ? last : _newestSnapshot;
    }

    /// <summary>
    /// The owner is about to remove the log up to this index, at most up to the newest snapshot. An
    /// index at or before the log's base has no effect.
    /// </summary>
    public void CompactLog(LogIndex upTo)
    {
        if (upTo <= _log.Base.Index)
        {
            return;
        }

        Invariant.Require(upTo <= _newestSnapshot.Index, "only entries in a durable snapshot are compacted");
        Invariant.Require(upTo <= CommitIndex, "only committed entries are compacted");
        Invariant.Require(upTo <= _durableIndex, "only durable entries are compacted");
        _log.CompactTo(upTo);
        ReleaseMemberships(upTo);
    }

    /// <summary>
    /// Continues with the bytes that <see cref="RaftOutput.SnapshotLoads"/> asked for.
    /// </summary>
    /// <param name="request">The request.</param>
    /// <param name="data">The bytes from the requested offset on, at most as many as requested.
    /// Empty only at the end of the snapshot.</param>
    /// <param name="isLast">Whether the snapshot ends here.</param>
    public void OnSnapshotLoaded(SnapshotLoad request, ReadOnlyMemory<byte> data, bool isLast)
    {
        Invariant.Require(data.Length <= request.MaxBytes, "a piece of a snapshot is no larger than requested");
        Invariant.Require(data.Length > 0 || isLast, "only the end of a snapshot may be empty");
        if (PeerWaitingFor(request) is { } peer)
        {
            peer.Transfer!.Loading = null;
            SendPiece(peer, data, isLast);
        }
    }

    /// <summary>
    /// The owner no longer has the requested snapshot. The transfer restarts with the newest one.
    /// </summary>
    public void OnSnapshotGone(SnapshotLoad request)
    {
        if (PeerWaitingFor(request) is { } peer)
        {
            // If the newest snapshot itself is missing, an immediate retry would repeat without
            // end.
            peer.PauseTicks = request.Snapshot == _newestSnapshot ? _options.HeartbeatTicks : 0;
            peer.Transfer = null;
        }
    }

    /// <summary>
    /// Returns null for an outdated request: the transfer has restarted or continued at another
    /// offset.
    /// </summary>
    private PeerProgress? PeerWaitingFor(SnapshotLoad request) =>
        Role == Role.Leader && PeerFor(request.For) is { } peer && peer.Transfer?.Loading == request ? peer : null;

    private void SendSnapshot(PeerProgress peer)
    {
        // An unreachable server gets only heartbeats. A transfer to it would keep the snapshot on
        // disk for nothing.
        bool isThere = peer.HasAnswered && IsActive(peer);
        if (peer.Transfer is null && peer.PauseTicks == 0 && isThere)
        {
            peer.Transfer = new SnapshotTransfer(_newestSnapshot);
        }

        if (peer.Transfer is { WantsPiece: true } transfer)
        {
            transfer.Loading = new SnapshotLoad(peer.Server, transfer.Snapshot, transfer.Offset, _options.MaxSnapshotPieceBytes);
            _snapshotLoads.Add(transfer.Loading.Value);
        }

        // Heartbeats are sent besides the pieces. A follower answers a piece only when it is
        // durable, and that can take long.
        if (peer.HeartbeatDue || peer.SentRound < _readRound)
        {
            SendPiece(peer, ReadOnlyMemory<byte>.Empty, isLast: false);
            peer.HeartbeatDue = false;
            peer.SentRound = _readRound;
        }
    }

    private void SendPiece(PeerProgress peer, ReadOnlyMemory<byte> data, bool isLast)
    {
        LogPosition snapshot = peer.Transfer?.Snapshot ?? _newestSnapshot;
        var message = new InstallSnapshot(
            _options.Self, peer.Server, CurrentTerm, snapshot, peer.Transfer?.Offset ?? 0, data, isLast, _readRound,
            ++peer.SentNumber);
        _sendNow.Add(message);
        if (message.IsPiece)
        {
            peer.Transfer!.OnSent(message.Number, data.Length);
        }
    }

    private void OnInstallSnapshotResponse(InstallSnapshotResponse response)
    {
        if (RecordAnswer(response, response.ReadRound, response.AcceptsPublishes) is not { } peer)
        {
            return;
        }

        // The numbers restart when a removed server is added again. A number that was not used yet
        // belongs to an old message.
        bool isLate = response.Number < peer.AnsweredNumber || response.Number > peer.SentNumber;
        peer.AnsweredNumber = isLate ? peer.AnsweredNumber : response.Number;
        if (response.IsInstalled)
        {
            OnMatched(peer, response.Snapshot.Index);
        }
        else if (!isLate && peer.Transfer is { } transfer && transfer.Snapshot == response.Snapshot
            && !transfer.OnAnswered(response))
        {
            peer.Transfer = null;
        }

        ConfirmReads();
    }

    /// <summary>
    /// Newer snapshots remove the entries that were appended during a transfer. The follower would
    /// then need another snapshot, again and again. So the log is kept for as long as the transfer
    /// took, within limits, and only while the follower answers.
    /// </summary>
    private void KeepLogAfterTransfer(PeerProgress peer)
    {
        if (peer.Transfer is { } transfer && peer.MatchIndex < _log.Last.Index)
        {
            peer.CatchesUpFrom = transfer.Snapshot;
            int patience = _options.SnapshotPatienceTicks;
            peer.CatchUpTicks = Math.Clamp(transfer.Ticks, patience, MaxCatchUpPatiences * patience);
        }
    }

    /// <summary>
    /// Gives up a transfer without progress, so that a dead follower does not keep a snapshot on
    /// disk.
    /// </summary>
    private void TickSnapshotTransfer(PeerProgress peer)
    {
        peer.PauseTicks = Math.Max(0, peer.PauseTicks - 1);
        peer.StalledTicks = peer.MatchIndex < _newestSnapshot.Index ? peer.StalledTicks + 1 : 0;
        if (peer.Transfer is { } transfer)
        {
            transfer.Ticks++;
            peer.Transfer = ++transfer.StalledTicks >= _options.SnapshotPatienceTicks ? null : transfer;
        }

        if (peer.CatchesUpFrom is { } from)
        {
            bool isThere = peer.MatchIndex >= (_newestSnapshot == from ? _log.Last.Index : _newestSnapshot.Index);
            bool isGivenUp = --peer.CatchUpTicks <= 0 || peer.SilentTicks >= _options.SnapshotPatienceTicks;
            peer.CatchesUpFrom = isThere || isGivenUp ? null : from;
        }
    }
}
