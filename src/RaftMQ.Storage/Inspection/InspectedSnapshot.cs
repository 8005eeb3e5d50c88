namespace RaftMQ.Storage.Inspection;

/// <summary>A snapshot file that the inspection found.</summary>
/// <param name="Last">The last entry that the snapshot covers, or null if the snapshot is damaged.</param>
/// <param name="StateHash">The hash of the state, or 0 if the snapshot is damaged.</param>
public sealed record InspectedSnapshot(string Name, long Bytes, LogPosition? Last, ulong StateHash);
