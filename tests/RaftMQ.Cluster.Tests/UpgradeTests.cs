using RaftMQ.Consensus;

namespace RaftMQ.Cluster.Tests;

/// <summary>
/// Nodes of the current program and of a newer program in one cluster, upgraded one after the other (docs/decisions/0014).
/// </summary>
[Collection(QuietMachine.Name)]
public sealed class UpgradeTests
{
    private static readonly int Old = ClusterVersions.OfThisProgram.Newest;
    private static readonly int New = NewerProgram.Understands.Newest;

    /// <summary>A limited rate, because the newer nodes share the test process with the clients.</summary>
    private const int RequestsPerSecond = 100;

    [CiFact]
    public async Task A_rolling_upgrade_raises_the_cluster_version_without_a_failed_request()
    {
        using var cluster = new ServeCluster(4, initialMembers: 3, timeouts: ServeCluster.LongTimeouts);
        var newer = new NewerProgram?[4];
        try
        {
            await StartInitialMembersAsync(cluster);
            (await cluster[1].CreateAsync("orders")).IsDone.ShouldBeTrue();
            (await cluster[1].CreateAsync("load")).IsDone.ShouldBeTrue();
            var accounting = new Accounting(
                cluster, "load", nodes: [.. cluster.Nodes.Take(3)], requestRate: new RequestRate(RequestsPerSecond));
            using var stop = new CancellationTokenSource();
            Task load = Task.WhenAll(accounting.RunAsync(6, stop.Token), accounting.ConsumeAsync(3, stop.Token));
            for (int id = 1; id <= 3; id++)
            {
                await UntilMoreAsync(accounting);
                await cluster.StopAsync(id);
                await UntilMoreAsync(accounting);
                newer[id] = await NewerProgram.StartAsync(cluster, id);
                await cluster.UntilCaughtUpAsync(id);
                (await cluster[id].PublishAsync("orders", $"by {id}")).IsDone.ShouldBeTrue();
                if (id < 3)
                {
                    await UntilStatusAsync(cluster, id, $"version {New} waits for", $"node 3, whose program supports {Old}");
                    (await cluster[id].ReportAsync())!.ClusterVersion.ShouldBe(Old);
                }
            }

            foreach (NodeClient node in cluster.Nodes.Take(3))
            {
                await Eventually.TrueAsync(
                    async () => (await node.ReportAsync())?.ClusterVersion == New, () => $"node {node.Id} is not raised");
            }

            await UntilMoreAsync(accounting);
            await stop.CancelAsync();
            await load;
            accounting.Failures.All.ShouldBeEmpty(cluster.Outputs());
            await accounting.VerifyAsync();

            await VerifyDowngradeFailsAsync(cluster, newer);
            await VerifyJoinFailsAsync(cluster);
            (await cluster[1].PopAsync("orders")).Message.ShouldBe("by 1");
        }
        finally
        {
            await Task.WhenAll(newer.OfType<NewerProgram>().Select(node => node.DisposeAsync().AsTask()));
        }
    }

    private static async Task UntilMoreAsync(Accounting accounting)
    {
        int before = accounting.Acknowledged;
        await Eventually.TrueAsync(
            () => accounting.Acknowledged > before + 50, () => "no load: " + string.Join("; ", accounting.Failures.All));
    }

    /// <summary>
    /// Verifies that a downgrade fails. The older program does not start with the upgraded folder, and cannot join with an empty
    /// folder. The newer program can continue afterwards.
    /// </summary>
    private static async Task VerifyDowngradeFailsAsync(ServeCluster cluster, NewerProgram?[] newer)
    {
        string needs = $"cluster is at version {New}, and this program understands {ClusterVersions.OfThisProgram}";
        await newer[3]!.DisposeAsync();
        newer[3] = null;
        RaftMqProcess older = cluster.Start(3);
        (await older.ExitAsync()).ShouldBe(3);
        older.Output.TrimEnd().Split('\n')[^1]
            .ShouldBe($"raftmq: the data folder {cluster.DataOf(3)}: the {needs}: run a newer raftmq on this node");

        string aside = cluster.DataOf(3) + ".kept";
        Directory.Move(cluster.DataOf(3), aside);
        RaftMqProcess empty = cluster.Start(3);
        string refusal =
            $"refused this node: its cluster is at version {New}, and this program supports {ClusterVersions.OfThisProgram}";
        await Eventually.TrueAsync(() => empty.Output.Contains(refusal, StringComparison.Ordinal), cluster.Outputs);
        cluster.Kill(3);
        cluster.Wipe(3);
        Directory.Move(aside, cluster.DataOf(3));

        newer[3] = await NewerProgram.StartAsync(cluster, 3);
        await cluster.UntilPhaseAsync(3, "member");
    }

    /// <summary>Verifies that a new node with an older program is not added.</summary>
    private static async Task VerifyJoinFailsAsync(ServeCluster cluster)
    {
        RaftMqProcess newcomer = cluster.Start(4);
        int leader = (await cluster.LeaderAsync()).Id;
        await Eventually.TrueAsync(
            () => newcomer.Output.Contains("does not accept this node: the cluster is at version", StringComparison.Ordinal)
                && newcomer.Output.Split('\n')
                    .Any(line => line.Contains($"node {leader} at", StringComparison.Ordinal)
                        && line.Contains("not a member of the peer's cluster", StringComparison.Ordinal)),
            cluster.Outputs);

        (int exitCode, string output) = await cluster.OperateAsync(leader, ["add", "4", .. cluster.AddressesOf(4)]);

        exitCode.ShouldBe(6);
        output.ShouldContain(
            $"node 4 supports {ClusterVersions.OfThisProgram}, and the cluster is at version {New}: "
            + "on that node, run a release of raftmq that supports this version");
    }

    private static async Task StartInitialMembersAsync(ServeCluster cluster)
    {
        for (int id = 1; id <= 3; id++)
        {
            cluster.Start(id);
        }

        await cluster.LeaderAsync();
        await cluster.UntilPhaseAsync(3, "member");
        await cluster.UntilPhaseAsync(2, "member");
        await cluster.UntilPhaseAsync(1, "member");
    }

    private static async Task UntilStatusAsync(ServeCluster cluster, int at, params string[] parts)
    {
        string said = "";
        await Eventually.TrueAsync(
            async () =>
            {
                said = (await cluster.OperateAsync(at, "status")).Output;
                return parts.All(part => said.Contains(part, StringComparison.Ordinal));
            },
            () => said);
    }
}
