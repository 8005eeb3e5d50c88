namespace RaftMQ.Consensus;

/// <summary>
/// The state of a snapshot transfer on the leader (§7). The snapshot stays the same during the transfer. One piece at a time is
/// in flight. Each response has the offset to continue with and the sequence number of its request. The sequence number lets the
/// leader ignore stale responses and detect a lost piece.
/// </summary>
public sealed class SnapshotTransfer
{
    private ulong _lastPieceNumber;
    private long _lastPieceEnd;
    private bool _hasSentEnd;

    internal SnapshotTransfer(LogPosition snapshot) => Snapshot = snapshot;

    /// <summary>The last entry that the snapshot covers.</summary>
    public LogPosition Snapshot { get; }

    /// <summary>The number of bytes that the follower is known to have stored. The next piece starts at this offset.</summary>
    public long Offset { get; private set; }

    /// <summary>The expected size of the whole transfer, only to show its progress; 0 while it is unknown.</summary>
    public long TotalBytes { get; internal set; }

    public bool IsPieceInFlight { get; private set; }

    /// <summary>The entry up to which the follower keeps its own message bodies.</summary>
    internal LogIndex KeptUpTo { get; private set; }

    /// <summary>Ticks since the start of the transfer.</summary>
    internal int Ticks { get; set; }

    /// <summary>Ticks since <see cref="Offset"/> last rose.</summary>
    internal int StalledTicks { get; set; }

    /// <summary>Ticks since <see cref="Offset"/> last rose, or since the follower last reported that it is installing.</summary>
    internal int IdleTicks { get; set; }

    /// <summary>The pending request to load the next piece, or null.</summary>
    internal SnapshotLoad? Loading { get; set; }

    internal bool WantsPiece => !IsPieceInFlight && Loading is null;

    internal void OnSent(ulong number, int bytes, bool isLast)
    {
        (_lastPieceNumber, _lastPieceEnd, _hasSentEnd) = (number, Offset + bytes, isLast);
        IsPieceInFlight = true;
    }

    /// <summary>Handles a response. The caller has already dropped stale responses.</summary>
    /// <returns>False if the follower does not know this transfer. Then the transfer must restart.</returns>
    internal bool OnResponse(InstallSnapshotResponse response)
    {
        if (response.IsBusy)
        {
            // The follower's disk is still writing the piece. Do not resend the piece, because the follower would ignore it. A
            // follower that pauses after a failure is busy, too, but at offset 0.
            bool isInstalling = _hasSentEnd && Offset > 0 && response.NextOffset == Offset;
            IdleTicks = isInstalling ? 0 : IdleTicks;
            return true;
        }

        if (response.NextOffset == Offset || response.NextOffset > _lastPieceEnd)
        {
            // The follower has made no progress. (An offset beyond the bytes sent so far is not progress: that offset comes from
            // an earlier transfer of the same snapshot.) If the follower is responding to a message that was sent after the
            // piece, the piece was lost and must be resent.
            IsPieceInFlight &= response.Number <= _lastPieceNumber;
            return true;
        }

        if (response.NextOffset == 0)
        {
            return false;
        }

        (StalledTicks, IdleTicks) = response.NextOffset > Offset ? (0, 0) : (StalledTicks, IdleTicks);
        (Offset, KeptUpTo) = (response.NextOffset, response.KeptUpTo);
        IsPieceInFlight = false;
        Loading = null;
        return true;
    }
}
