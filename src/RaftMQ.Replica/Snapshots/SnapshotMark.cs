using RaftMQ.Consensus;

namespace RaftMQ.Replica.Snapshots;

/// <summary>The counters at the time of a snapshot, or now, so that the two can be compared.</summary>
/// <param name="Last">The last applied entry.</param>
/// <param name="LiveBytes">The bodies in the log that the state still refers to.</param>
/// <param name="LoggedBytes">The log that this process has applied.</param>
/// <param name="PaddingBytes">The empty bytes between writes in the log.</param>
internal readonly record struct SnapshotMark(LogPosition Last, long LiveBytes, long LoggedBytes, long PaddingBytes)
{
    /// <summary>The bytes that are kept because of this snapshot, and that the state does not need later.</summary>
    /// <param name="later">The later time.</param>
    /// <param name="paddingShare">The empty bytes of the log are divided by this.</param>
    public long HoldsBack(in SnapshotMark later, int paddingShare = 1) =>
        LiveBytes - later.LiveBytes + LogBytesTo(later, paddingShare);

    /// <summary>The log between this snapshot and a later time.</summary>
    /// <param name="later">The later time.</param>
    /// <param name="paddingShare">The empty bytes of the log are divided by this.</param>
    public long LogBytesTo(in SnapshotMark later, int paddingShare) =>
        later.LoggedBytes - LoggedBytes + ((later.PaddingBytes - PaddingBytes) / paddingShare);
}
