namespace RaftMQ.Consensus.Tests;

internal static class RaftCoreExtensions
{
    /// <summary>The snapshots that the owner must keep for followers.</summary>
    public static IReadOnlyList<LogPosition> SnapshotsInFlight(this RaftCore core)
    {
        var inFlight = new List<LogPosition>();
        core.CollectSnapshotsInUse(inFlight, isShortOfSpace: false);
        return inFlight;
    }
}
