namespace RaftMQ.Replica.Disk;

/// <summary>
/// Tells the <see cref="ReplicaDisk"/> that the log worker has made records durable. The log worker sends this message before it
/// notifies the replica.
/// </summary>
public sealed record LogWritten(LogUpdate Update) : DiskWork
{
    public override bool IsUrgent => Update.HasNewSegment;
}

/// <summary>The log worker needs more spare segments for its next write.</summary>
/// <param name="Count">The total number of spare segments that the log worker needs, including those that it already has.</param>
public sealed record SparesRequired(int Count) : DiskWork;

public sealed record SpareAdded(SpareSegment Spare) : DiskWork;

/// <summary>Asks the log worker to continue in a new segment, if it still writes to this one.</summary>
public sealed record SegmentEndRequired(int Number) : DiskWork;

/// <summary>
/// Asks the log worker to replace the log by a received snapshot. The <see cref="ReplicaDisk"/> does nothing else until the log
/// worker replies with <see cref="LogReplaced"/>.
/// </summary>
/// <param name="Kept">The files that stay.</param>
public sealed record LogReplacement(SnapshotMetadata Metadata, KeptBodies Kept) : DiskWork;

/// <summary>The reply to <see cref="LogReplacement"/>.</summary>
/// <param name="Update">The changes to the log; null if the log was not replaced.</param>
/// <param name="DiskFull">
/// The error message if the log was not replaced because the disk is full. Null if the log was replaced. Also null if the log
/// worker only needs more spare segments before it can replace the log.
/// </param>
public sealed record LogReplaced(LogUpdate? Update, string? DiskFull = null) : DiskWork;
