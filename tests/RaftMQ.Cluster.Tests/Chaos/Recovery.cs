using System.Diagnostics;

namespace RaftMQ.Cluster.Tests.Chaos;

/// <summary>The state of a stable cluster: all nodes have caught up with one leader in one term, for some time.</summary>
/// <param name="Leader">The id of the leader.</param>
/// <param name="ElectionTimeout">The longest election timeout of the nodes.</param>
/// <param name="Since">The start of the stable period.</param>
internal sealed record Recovery(int Leader, ulong Term, TimeSpan ElectionTimeout, long Since)
{
    /// <summary>The required stable period, in election timeouts.</summary>
    private const int StablePeriod = 2;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    /// <summary>Waits until the cluster is stable.</summary>
    public static async Task<Recovery> AwaitAsync(TestBed testBed, long from)
    {
        NodeClient[] nodes = [.. testBed.Cluster.Nodes.Take(testBed.InitialMembers)];
        Recovery? well = null;
        ulong goal = ulong.MaxValue;
        Report?[] reports = [];
        await Eventually.TrueAsync(
            async () =>
            {
                nodes.Except(testBed.Cluster.Running).Select(node => node.Id)
                    .ShouldBeEmpty("no node ends unexpectedly\n" + testBed.Cluster.Outputs());
                long looked = Stopwatch.GetTimestamp();
                reports = await Task.WhenAll(nodes.Select(node => node.ReportAsync()));
                int leader = Array.FindIndex(reports, report => report is { Role: "leader" });
                goal = goal == ulong.MaxValue && leader >= 0 ? reports[leader]!.LastLogIndex : goal;
                if (!IsWell(reports, goal) || !testBed.RequestRate.HasGoneOnSince(from))
                {
                    well = null;
                    return false;
                }

                Members?[] members = await Task.WhenAll(nodes.Select(node => node.MembersAsync()));
                TimeSpan timeout = TimeSpan.FromMilliseconds(members.Max(said => said?.ElectionTimeoutMs ?? 0));
                bool isStill = well?.Term == reports[leader]!.Term;
                well = new Recovery(nodes[leader].Id, reports[leader]!.Term, timeout, isStill ? well!.Since : looked);
                return Stopwatch.GetElapsedTime(well.Since) > StablePeriod * timeout;
            },
            () => "the cluster does not become stable\n"
                + $"{string.Join('\n', reports.Select(report => report?.ToString() ?? "no answer"))}\n"
                + testBed.Cluster.Outputs(),
            Patience);
        return well!;
    }

    private static bool IsWell(Report?[] reports, ulong goal) =>
        Array.TrueForAll(reports, report => report is { Phase: "member" } && report.AppliedIndex >= goal)
        && reports.Count(report => report!.Role == "leader") == 1
        && reports.Select(report => report!.Term).Distinct().Count() == 1;
}
