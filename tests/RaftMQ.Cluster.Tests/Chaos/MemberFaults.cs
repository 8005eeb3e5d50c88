namespace RaftMQ.Cluster.Tests.Chaos;

/// <summary>Membership changes with <c>raftmq cluster</c>.</summary>
internal static class MemberFaults
{
    /// <summary>Adds a node, makes it the leader, and removes it.</summary>
    public static async Task<string> AddAndRemoveAsync(TestBed testBed, int target, TimeSpan duration, Random random)
    {
        ServeCluster cluster = testBed.Cluster;
        cluster.Start(testBed.Spare);
        int[] stay = [target, .. testBed.Others(target)];
        await SucceedAsync(testBed, stay, ["add", $"{testBed.Spare}", .. cluster.AddressesOf(testBed.Spare)]);
        await ArriveAsync(testBed, testBed.Spare);
        await SucceedAsync(testBed, stay, "transfer", $"{testBed.Spare}");
        await TestBed.WaitAsync(duration);
        await testBed.Accounting.ExcludeAsync(cluster[testBed.Spare]);
        await SucceedAsync(testBed, stay, "remove", $"{testBed.Spare}");
        await LeaveAsync(testBed, testBed.Spare);
        return $"node {testBed.Spare} was added, led, and was removed";
    }

    /// <summary>
    /// Replaces a node with the spare node. Then replaces the spare node with the first node, which now has an empty folder.
    /// </summary>
    public static async Task<string> ReplaceAsync(TestBed testBed, int target, TimeSpan duration, Random random)
    {
        ServeCluster cluster = testBed.Cluster;
        int[] stay = [.. testBed.Others(target)];
        cluster.Start(testBed.Spare);
        await testBed.Accounting.ExcludeAsync(cluster[target]);
        await SucceedAsync(testBed, stay, ["replace", $"{target}", $"{testBed.Spare}", .. cluster.AddressesOf(testBed.Spare)]);
        await ArriveAsync(testBed, testBed.Spare);
        await LeaveAsync(testBed, target);
        await TestBed.WaitAsync(duration);
        cluster.WriteConfiguration(target, target, joinsAt: stay[0]);
        cluster.Start(target);
        await testBed.Accounting.ExcludeAsync(cluster[testBed.Spare]);
        await SucceedAsync(testBed, stay, ["replace", $"{testBed.Spare}", $"{target}", .. cluster.AddressesOf(target)]);
        await ArriveAsync(testBed, target);
        await LeaveAsync(testBed, testBed.Spare);
        return $"replaced by node {testBed.Spare}, and that by it";
    }

    private static async Task ArriveAsync(TestBed testBed, int id)
    {
        await testBed.UntilMemberAsync(id);
        testBed.Accounting.Include(testBed.Cluster[id]);
    }

    private static async Task LeaveAsync(TestBed testBed, int id)
    {
        await Eventually.TrueAsync(
            () => testBed.Cluster.Process(id).Output.Has(LogEvent.NodeRemoved),
            testBed.Cluster.Outputs);
        await testBed.Cluster.StopAsync(id);
        testBed.Cluster.Wipe(id);
    }

    /// <summary>
    /// Requests a change. If another fault is active, the request is retried at each remaining member in turn until it succeeds.
    /// Every change is idempotent.
    /// </summary>
    private static async Task SucceedAsync(TestBed testBed, int[] stay, params string[] arguments)
    {
        int maxAttempts = testBed.HasSingleFault ? 1 : 5;
        (int exitCode, string output) = await testBed.Cluster.OperateAsync(stay[0], arguments);
        for (int attempt = 1; exitCode != 0 && attempt < maxAttempts; attempt++)
        {
            (exitCode, output) = await testBed.Cluster.OperateAsync(stay[attempt % stay.Length], arguments);
        }

        exitCode.ShouldBe(0, $"raftmq cluster {string.Join(' ', arguments)}: {output}\n{testBed.Cluster.Outputs()}");
    }
}
