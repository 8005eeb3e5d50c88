namespace RaftMQ.Node;

public sealed class BackupEndedException(RequestOutcome outcome) : Exception($"the backup ended: {outcome}")
{
    /// <summary>Why the backup ended; see <see cref="BackupPiece"/>.</summary>
    public RequestOutcome Outcome { get; } = outcome;
}
