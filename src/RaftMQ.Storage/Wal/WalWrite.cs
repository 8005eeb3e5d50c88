namespace RaftMQ.Storage.Wal;

/// <summary>Records that are written together, in this order: hard state, truncation, entries.</summary>
/// <param name="HardState">Term and vote, if they changed.</param>
/// <param name="TruncateFrom">The first entry to remove, if any.</param>
/// <param name="Entries">Consecutive entries that follow the end of the log after the truncation.</param>
public readonly record struct WalWrite(HardState? HardState, LogIndex? TruncateFrom, IReadOnlyList<LogEntry> Entries);
