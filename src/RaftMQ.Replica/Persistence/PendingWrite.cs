using RaftMQ.Consensus;

namespace RaftMQ.Replica.Persistence;

/// <summary>A write that the disk was given, and that is not durable yet.</summary>
/// <param name="Number">Its number.</param>
/// <param name="Term">The current term after it.</param>
/// <param name="Last">The last entry of the log after it.</param>
/// <param name="GivenMs">When the disk got it, in monotonic milliseconds.</param>
internal readonly record struct PendingWrite(ulong Number, Term Term, LogPosition Last, long GivenMs);
