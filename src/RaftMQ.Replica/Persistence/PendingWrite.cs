namespace RaftMQ.Replica.Persistence;

/// <summary>A write that the disk was given, and that is not durable yet.</summary>
/// <param name="Number">The id of the write; see <see cref="Disk.LogWrite"/>.</param>
/// <param name="Term">The current term after the write.</param>
/// <param name="Last">The last entry of the log after the write.</param>
/// <param name="GivenMs">When the disk got the write, in monotonic milliseconds.</param>
/// <param name="Bytes">The most that the write takes in the log.</param>
internal readonly record struct PendingWrite(ulong Number, Term Term, LogPosition Last, long GivenMs, long Bytes);
