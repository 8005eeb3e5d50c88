namespace RaftMQ.Replica.Requests;

/// <summary>A piece of a backup.</summary>
/// <param name="Outcome">
/// Replied: there is a piece. Overloaded: another backup is in progress. NoLeader: the node belongs to no cluster yet. Stopping:
/// the node is stopping. OutcomeUnknown: the backup was aborted. ReadFailed: the snapshot has failed its check.
/// </param>
public readonly record struct BackupPiece(RequestOutcome Outcome, ReadOnlyMemory<byte> Data = default, bool IsLast = false);

/// <summary>
/// A request for the next piece of a backup. A backup is a snapshot plus the bodies of all messages in it. The backup ends after
/// its last piece, or when one of its requests is cancelled.
/// </summary>
/// <param name="previous">The request for the previous piece; null to begin a backup.</param>
public sealed class PendingBackup(PendingBackup? previous = null) : PendingRequest<BackupPiece>
{
    private BackupPiece? _result;

    public override BackupPiece Result => _result!.Value;

    public override bool HasEnded => _result is not null;

    /// <summary>A backup reads a snapshot, and a snapshot is written only after its entries are committed.</summary>
    internal override bool MayLeaveEarly => true;

    internal bool IsFirst { get; } = previous is null;

    /// <summary>The progress of the backup, which all its requests share.</summary>
    internal BackupProgress Progress { get; } = previous?.Progress ?? new BackupProgress();

    public override void Refuse(RequestOutcome outcome, NodeId? leader, LimitReached limit = default) =>
        End(new BackupPiece(outcome));

    internal void End(in BackupPiece result)
    {
        Invariant.Require(_result is null, "a request ends once");
        _result = result;
    }
}

/// <summary>The progress of a backup.</summary>
internal sealed class BackupProgress
{
    /// <summary>A made-up server id. The disk reads the snapshot for this id as it would for a follower.</summary>
    public ServerId Reader { get; set; }

    /// <summary>The backup has to contain everything up to this entry.</summary>
    public LogIndex From { get; set; }

    /// <summary>The snapshot that is read, once it exists.</summary>
    public LogPosition? Snapshot { get; set; }

    public long Offset { get; set; }

    /// <summary>When the last piece was asked for or returned, in monotonic milliseconds.</summary>
    public long ActiveAtMs { get; set; }
}
