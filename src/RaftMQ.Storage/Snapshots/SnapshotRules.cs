namespace RaftMQ.Storage.Snapshots;

/// <summary>The rules for a log and the snapshots in the same folder (FORMAT.md), shared by recovery and inspection.</summary>
internal static class SnapshotRules
{
    /// <summary>Describes a snapshot that the disk has stored faithfully, but whose state cannot be restored.</summary>
    public static string Undecodable(FormatException failure) =>
        $"its checksums are right, but {failure.Message}; the cause is a bug of RaftMQ, and not the disk";

    /// <summary>
    /// Returns an error if entries are missing before the beginning of a log, otherwise null. The oldest snapshot must cover all
    /// entries before the first entry of the log.
    /// </summary>
    /// <param name="log">The log, before <see cref="LogState.StartAfter"/> was called for the oldest snapshot.</param>
    /// <param name="oldest">The oldest complete snapshot, or null if there is none.</param>
    public static string? MissingBefore(LogState log, SnapshotMetadata? oldest)
    {
        if (!log.IsPositionKnown)
        {
            return oldest is null
                ? "the first segments of the log were deleted, it has no entry, and there is no complete snapshot: "
                    + "durable entries are lost"
                : null;
        }

        LogIndex end = oldest?.Last.Index ?? LogIndex.Zero;
        string snapshot = oldest is null
            ? "there is no complete snapshot"
            : $"the oldest complete snapshot ends with entry {oldest.Last}";
        return log.Terms.First <= end.Next
            ? null
            : $"the log begins with entry {log.Terms.First}, and {snapshot}: durable entries are lost";
    }

    /// <summary>
    /// Returns why a snapshot does not match the log, or null. The log must contain the snapshot's last entry, unless that entry
    /// has been compacted.
    /// </summary>
    /// <param name="log">The log, after <see cref="LogState.StartAfter"/> was called for the oldest snapshot.</param>
    public static string? Validate(SnapshotMetadata snapshot, LogState log)
    {
        LogIndex index = snapshot.Last.Index;
        if (log.Terms.LastIndex < index)
        {
            return $"it ends with entry {snapshot.Last}, but the log ends with entry {log.Terms.LastIndex}: "
                + "durable entries are lost";
        }

        bool isAnother = log.Terms.TermAt(index) is { } term && term != snapshot.Last.Term;
        return isAnother
            ? $"it ends with entry {snapshot.Last}, but the log has an entry of term {log.Terms.TermAt(index)} there: "
                + "a durable entry is lost"
            : null;
    }

    /// <summary>
    /// Returns the first entry of the cluster and all later configurations, from the oldest snapshot and the log.
    /// </summary>
    /// <param name="log">The configurations in the log.</param>
    /// <param name="oldest">The oldest complete snapshot, or null if there is none.</param>
    public static IReadOnlyList<LogEntry> Configurations(IReadOnlyList<LogEntry> log, SnapshotMetadata? oldest) =>
        [.. oldest?.Configurations ?? [], .. log.Where(entry => entry.Index > (oldest?.Last.Index ?? LogIndex.Zero))];
}
