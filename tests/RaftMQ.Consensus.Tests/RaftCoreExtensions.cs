namespace RaftMQ.Consensus.Tests;

internal static class RaftCoreExtensions
{
    /// <summary>The snapshots that the owner must keep for followers.</summary>
    public static IReadOnlyList<LogPosition> SnapshotsUnderWay(this RaftCore core)
    {
        var underWay = new List<LogPosition>();
        core.CollectSnapshotsInUse(underWay, isShortOfSpace: false);
        return underWay;
    }
}
