using System.Net;
using RaftMQ.Contracts;

namespace RaftMQ.Cluster.Tests.Membership;

/// <summary>First starts, lost disks, and folders that belong to another node.</summary>
public sealed class FormationTests
{
    [Fact, Slow(Tier.Full)]
    public async Task A_new_cluster_waits_for_a_missing_member_and_names_it()
    {
        using var cluster = new ServeCluster(3, timeouts: ServeCluster.LongTimeouts);
        cluster.Start(1);
        cluster.Start(2);
        await UntilWaitsAsync(cluster, 1, missing: 3);
        await UntilWaitsAsync(cluster, 2, missing: 3);
        NodeResponse refused = await cluster[2].CreateAsync("orders");
        (refused.Status, refused.Reason).ShouldBe((HttpStatusCode.ServiceUnavailable, "no-leader"));

        cluster.Start(3);
        NodeClient leader = await cluster.LeaderAsync(allMembers: true);

        (await leader.CreateAsync("orders")).IsDone.ShouldBeTrue();
    }

    [Fact, Slow(Tier.Full)]
    public async Task A_missing_member_can_be_removed_from_the_configuration_of_a_new_cluster()
    {
        using var cluster = new ServeCluster(3, timeouts: ServeCluster.LongTimeouts);
        cluster.Start(2);
        cluster.Start(3);
        await UntilWaitsAsync(cluster, 2, missing: 1);
        await UntilWaitsAsync(cluster, 3, missing: 1);

        foreach (int id in new[] { 2, 3 })
        {
            await cluster.StopAsync(id);
            cluster.WriteConfiguration(id, id, members: [2, 3]);
            cluster.Start(id);
        }

        (await (await cluster.LeaderAsync()).CreateAsync("orders")).IsDone.ShouldBeTrue();
    }

    [Fact, Slow]
    public async Task A_majority_with_erased_disks_creates_no_second_cluster()
    {
        using var cluster = new ServeCluster(3, timeouts: ServeCluster.LongTimeouts);
        NodeClient leader = await cluster.StartAllAsync();
        (await leader.CreateAsync("orders")).IsDone.ShouldBeTrue();
        await cluster.UntilEqualAsync();
        string? old = (await leader.ReportAsync())!.Cluster;
        foreach (int id in new[] { 1, 2, 3 })
        {
            cluster.Kill(id);
        }

        cluster.Wipe(1);
        cluster.Wipe(2);
        cluster.Start(1);
        cluster.Start(2);
        await UntilWaitsAsync(cluster, 1, missing: 3);
        cluster.Start(3);
        await cluster.UntilLoggedAsync(3, LogEvent.MajorityLost);

        (await cluster[3].ReportAsync())!.Cluster.ShouldBe(old);
        (await cluster[1].ReportAsync())!.Phase.ShouldBe("uninitialised");
        (await cluster[2].ReportAsync())!.Phase.ShouldBe("uninitialised");
    }

    [Fact, Slow(Tier.Full)]
    public async Task A_node_with_an_erased_disk_votes_only_after_its_promotion()
    {
        using var cluster = new ServeCluster(3, timeouts: ServeCluster.LongTimeouts);
        NodeClient leader = await cluster.StartAllAsync();
        await leader.CreateAsync("orders");
        await leader.PublishAsync("orders", "kept");
        await cluster.UntilEqualAsync();
        string old = (await cluster[3].ReportAsync())!.Incarnation;
        cluster.Kill(1);
        cluster.Kill(3);
        cluster.Wipe(3);

        // Node 2 has its data and node 3 does not. Together they must not be a majority.
        cluster.Start(3);
        await cluster.UntilLoggedAsync(3, LogEvent.WaitingToJoin);
        await Eventually.TrueAsync(async () => await cluster[2].ReportAsync() is { Role: not "leader" }, cluster.Outputs);
        NodeResponse refused = await cluster[2].PopAsync("orders");
        refused.Reason.ShouldBe("no-leader");
        (await cluster[3].ReportAsync())!.Phase.ShouldNotBe("member");

        cluster.Start(1);
        await cluster.UntilCaughtUpAsync(3);
        (await cluster[3].ReportAsync())!.Incarnation.ShouldNotBe(old);
        cluster.Kill(1);
        await cluster.LeaderAsync();
        NodeResponse popped = await cluster[3].PopAsync("orders");
        popped.Message.ShouldBe("kept", $"{popped}\n{cluster.Outputs()}");
    }

    [Fact, Slow(Tier.Full)]
    public async Task A_folder_of_another_node_is_refused_and_a_folder_in_use_is_waited_for()
    {
        using var cluster = new ServeCluster(3);
        await cluster.StartAllAsync();
        await cluster.StopAsync(2);

        cluster.WriteConfiguration(2, nodeId: 2, cluster.DataOf(1));
        RaftMqProcess foreign = cluster.Start(2);
        await cluster.UntilLoggedAsync(2, LogEvent.WaitingForFolder);

        await cluster.StopAsync(1);
        (await foreign.ExitAsync()).ShouldBe(3);
        foreign.Output.ShouldContain(Wording.Of("and this is node 2"));
    }

    [Fact, Slow(Tier.Full)]
    public async Task A_node_with_a_folder_of_another_cluster_cannot_join()
    {
        // A node of the cluster writes into the folder of the other one, so it must end before that folder is deleted.
        using var other = new ServeCluster(1);
        using var cluster = new ServeCluster(3, timeouts: ServeCluster.LongTimeouts);
        await cluster.StartAllAsync();
        await other.StartAllAsync();
        await other.StopAsync(1);
        await cluster.StopAsync(1);

        // Node 1 of another cluster takes the place of node 1 of this cluster.
        cluster.WriteConfiguration(1, nodeId: 1, other.DataOf(1));
        RaftMqProcess stranger = cluster.Start(1);
        RaftMqProcess[] bothSides = [stranger, cluster.Process(2)];
        string refusal = Wording.Of("the nodes belong to different clusters");
        await Eventually.TrueAsync(
            () => bothSides.All(side => side.Output.Contains(refusal, StringComparison.Ordinal)), cluster.Outputs);

        using var http = new HttpClient { BaseAddress = cluster[2].Url };
        await Eventually.TrueAsync(
            async () => (await http.GetStringAsync("/v1/overview")).As<Overview>().Problems
                .Any(problem => problem.Code == "other-cluster"),
            cluster.Outputs);
        (await cluster[2].CreateAsync("orders")).IsDone.ShouldBeTrue();
        (await cluster[3].TopicsAsync()).Body.ShouldContain("orders");
        (await cluster[2].ReportAsync())!.Cluster.ShouldNotBe((await cluster[1].ReportAsync())!.Cluster);
    }

    [Fact, Slow]
    public async Task Damage_in_the_middle_of_the_log_prevents_a_start_and_is_located()
    {
        using var cluster = new ServeCluster(1);
        NodeClient node = await cluster.StartAllAsync();
        await node.CreateAsync("orders");
        for (int i = 0; i < 20; i++)
        {
            await node.PublishAsync("orders", $"m{i}");
        }

        await cluster.StopAsync(1);
        string segment = Directory.GetFiles(cluster.DataOf(1), "*.wal").Single();
        byte[] bytes = await File.ReadAllBytesAsync(segment, TestContext.Current.CancellationToken);
        bytes[(4 * 4096) + 40] ^= 1;
        await File.WriteAllBytesAsync(segment, bytes, TestContext.Current.CancellationToken);

        RaftMqProcess damaged = cluster.Start(1);
        (await damaged.ExitAsync()).ShouldBe(3);
        damaged.Output.ShouldContain(Wording.Of(" at offset ", "WalRecovery.cs"));
        damaged.Output.ShouldContain("0000000001.wal");
    }

    /// <summary>Waits until a node logs that only this member is missing.</summary>
    private static Task UntilWaitsAsync(ServeCluster cluster, int node, int missing) => Eventually.TrueAsync(
        () => cluster.Process(node).Output.LinesOf(LogEvent.WaitingForMembers).Any(line => cluster.Nodes.All(
            each => line.Contains($"{cluster.MachineOf(each.Id).Peer}", StringComparison.Ordinal) == (each.Id == missing))),
        cluster.Outputs);
}
