namespace RaftMQ.Replica.Snapshots;

/// <summary>The values of the log's size counters when a snapshot was taken, or now. Two marks can be compared.</summary>
/// <param name="Last">The last applied entry.</param>
/// <param name="LiveBytes">The size of the message bodies in the log that the state still refers to.</param>
/// <param name="LoggedBytes">The total size of the entries that this process has applied.</param>
/// <param name="PaddingBytes">The total padding between writes in the log.</param>
/// <param name="Steps">The total <see cref="Work"/> of the entries that this process has applied.</param>
internal readonly record struct SnapshotMark(LogPosition Last, long LiveBytes, long LoggedBytes, long PaddingBytes, long Steps)
{
    /// <summary>
    /// The number of bytes that stay on disk because of this snapshot, although the later state does not need them.
    /// </summary>
    /// <param name="paddingShare">The padding of the log is divided by this number, so that it counts less.</param>
    public long HoldsBack(in SnapshotMark later, int paddingShare = 1) =>
        LiveBytes - later.LiveBytes + LogBytesTo(later, paddingShare);

    /// <summary>The number of bytes that were added to the log between this snapshot and a later state.</summary>
    /// <param name="paddingShare">The padding of the log is divided by this number, so that it counts less.</param>
    public long LogBytesTo(in SnapshotMark later, int paddingShare) =>
        later.LoggedBytes - LoggedBytes + ((later.PaddingBytes - PaddingBytes) / paddingShare);
}
