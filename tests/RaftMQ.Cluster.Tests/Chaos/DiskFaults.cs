using RaftMQ.Cluster.Tests.Disasters;

namespace RaftMQ.Cluster.Tests.Chaos;

/// <summary>Faults of disks and of the data on them.</summary>
internal static class DiskFaults
{
    /// <summary>The free space that a filled disk keeps.</summary>
    private const long LeftBytes = 1024 * 1024;

    /// <summary>Blocks writes and syncs, without making them fail.</summary>
    public static async Task<string> StallAsync(TestBed testBed, int target, TimeSpan duration, Random random)
    {
        await testBed.DiskOf(target).WhileStalledAsync(testBed.ChecksTiming ? WatchAsync : () => TestBed.WaitAsync(duration));
        return "frozen and thawed";

        async Task WatchAsync()
        {
            Report before = await ReportAsync();
            await TestBed.WaitAsync(duration);
            ((await ReportAsync()).LogSyncs - before.LogSyncs).ShouldBeLessThanOrEqualTo(1, "a frozen disk completes no sync");
        }

        async Task<Report> ReportAsync()
        {
            Report? report = null;
            await Eventually.TrueAsync(
                async () => (report = await testBed.Cluster[target].ReportAsync()) is not null,
                () => $"node {target} does not answer while its disk is frozen\n{testBed.Cluster.Outputs()}");
            return report!;
        }
    }

    /// <summary>
    /// Fills the disk with a file until the node reports a full disk, and deletes the file later. Space that the log releases
    /// meanwhile is filled as well.
    /// </summary>
    public static async Task<string> FillAsync(TestBed testBed, int target, TimeSpan duration, Random random)
    {
        MountedDisk disk = testBed.DiskOf(target);
        RaftMqProcess process = testBed.Cluster.Process(target);
        int before = process.Output.Length;
        var fillers = new List<string>();
        bool IsFull()
        {
            if (disk.FreeBytes is > 2 * LeftBytes and var free && disk.TryFill(free - LeftBytes) is { } filler)
            {
                fillers.Add(filler);
            }

            string log = process.Output[before..];
            return log.Has(LogEvent.DiskFull) || log.Has(LogEvent.DiskReserveUsed) || log.Has(LogEvent.LeaderFull);
        }

        await testBed.FillUntilAsync(IsFull, $"node {target} does not become full");
        await TestBed.WaitAsync(duration);
        fillers.ForEach(File.Delete);
        await Eventually.TrueAsync(
            async () =>
                await testBed.Cluster[target].ReportAsync() is { Phase: "member", AcceptsPublishes: true }, () =>
                    $"node {target} has free space but still reports a full disk\n" + testBed.Cluster.Outputs());
        return "reported a full disk, then free space";
    }

    /// <summary>Changes one byte of a stopped node before it restarts.</summary>
    public static async Task<string> FlipAsync(TestBed testBed, int target, TimeSpan duration, Random random)
    {
        string before = await IncarnationAsync(testBed, target);
        testBed.Cluster.Kill(target);
        string[] segments =
            [.. Directory.GetFiles(testBed.Cluster.DataOf(target), "*.wal").Where(IsOfTheLog).Order(StringComparer.Ordinal)];
        string[] snapshots = [.. Directory.GetFiles(testBed.Cluster.DataOf(target), "*.snapshot").Where(IsOfTheLog)];
        bool inSnapshots = snapshots.Length > 0 && random.Next(2) == 0;
        Array.ForEach(inSnapshots ? snapshots : segments[..1], RepairTests.Damage);
        await TestBed.WaitAsync(duration);
        RaftMqProcess process = testBed.Cluster.Start(target);
        await testBed.UntilMemberAsync(target);
        bool isPassedOver =
            inSnapshots && process.Output.Contains(Wording.Of("ignoring a snapshot"), StringComparison.Ordinal);
        string now = await IncarnationAsync(testBed, target);
        (now != before || isPassedOver).ShouldBeTrue($"node {target} did not find the damage\n{testBed.Cluster.Outputs()}");
        return $"a byte of {(inSnapshots ? "each snapshot" : "a segment")}; "
            + $"{(isPassedOver ? "skipped" : "returned as a new incarnation")}";
    }

    /// <summary>Deletes the data of a stopped node before it restarts.</summary>
    public static async Task<string> EraseAsync(TestBed testBed, int target, TimeSpan duration, Random random)
    {
        string before = await IncarnationAsync(testBed, target);
        testBed.Cluster.Kill(target);
        testBed.Cluster.Wipe(target);
        await TestBed.WaitAsync(duration);
        testBed.Cluster.Start(target);
        await testBed.UntilMemberAsync(target);
        (await IncarnationAsync(testBed, target)).ShouldNotBe(before);
        return "returned as a new incarnation";
    }

    private static bool IsOfTheLog(string path) => !Path.GetFileName(path).StartsWith("aside", StringComparison.Ordinal);

    private static async Task<string> IncarnationAsync(TestBed testBed, int id)
    {
        Report? report = null;
        await Eventually.TrueAsync(
            async () =>
                (report = await testBed.Cluster[id].ReportAsync()) is not null, () =>
                    $"node {id} does not respond\n" + testBed.Cluster.Outputs());
        return report!.Incarnation;
    }
}
