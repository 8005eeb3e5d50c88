namespace RaftMQ.Storage.Wal;

/// <summary>The progress of a long read, for example of a log recovery or a backup.</summary>
/// <param name="BytesTotal">The total size in bytes; 0 if it is unknown.</param>
public readonly record struct RecoveryProgress(long BytesRead, long BytesTotal);
