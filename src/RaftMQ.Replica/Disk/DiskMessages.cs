using RaftMQ.Storage.Snapshots;
using RaftMQ.Storage.Wal;

namespace RaftMQ.Replica.Disk;

/// <summary>The log worker has made records durable. The other worker gets this message before the replica is told.</summary>
/// <param name="Update">What the log worker has written.</param>
public sealed record LogWritten(LogUpdate Update) : DiskWork
{
    /// <inheritdoc/>
    public override bool IsUrgent => false;
}

/// <summary>The log worker needs more spare segments for its next write.</summary>
/// <param name="Count">How many spare segments it needs, including those that it has.</param>
public sealed record SparesRequired(int Count) : DiskWork;

/// <summary>A spare segment for the log worker.</summary>
/// <param name="Spare">The segment.</param>
public sealed record SpareAdded(SpareSegment Spare) : DiskWork;

/// <summary>
/// The log worker is to replace the log by a received snapshot. It replies with <see cref="LogReplaced"/>. Until then the other
/// worker does nothing else.
/// </summary>
/// <param name="Metadata">The snapshot.</param>
public sealed record LogReplacement(SnapshotMetadata Metadata) : DiskWork;

/// <summary>The reply to <see cref="LogReplacement"/>.</summary>
/// <param name="Update">What was written; null if nothing has changed.</param>
/// <param name="DiskFull">If nothing has changed: what the disk has no space for, or null if only spare segments are
/// missing.</param>
public sealed record LogReplaced(LogUpdate? Update, string? DiskFull = null) : DiskWork;
