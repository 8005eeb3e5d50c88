namespace RaftMQ.Storage.Wal;

/// <summary>A segment that the log no longer needs.</summary>
/// <param name="First">The first entry in the segment.</param>
/// <param name="Last">The last entry in the segment; less than <paramref name="First"/> if the segment has no entries.</param>
/// <param name="HasTruncatedEntries">
/// Whether the segment contains truncated entries. If so, two entries may have the same index.
/// </param>
internal readonly record struct ReleasableSegment(SegmentHeader Header, LogIndex First, LogIndex Last, bool HasTruncatedEntries);
