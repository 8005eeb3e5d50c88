using RaftMQ.Cluster.Tests.Support;
using RaftMQ.Contracts;

namespace RaftMQ.Cluster.Tests.Membership;

/// <summary>Nodes join, leave, replace each other and move with <c>raftmq cluster</c> under load.</summary>
[Collection(QuietMachine.Name)]
public sealed class MembershipChangeTests
{
    [Fact, Slow(Tier.Full)]
    public async Task A_cluster_grows_to_five_nodes_and_shrinks_to_one_under_load_without_message_loss()
    {
        using var cluster = new ServeCluster(5, initialMembers: 1, timeouts: ServeCluster.LongTimeouts);
        cluster.Start(1);
        await cluster.LeaderAsync();
        (await cluster[1].CreateAsync("orders")).IsDone.ShouldBeTrue();
        var accounting = new Accounting(cluster, "orders", nodes: [cluster[1]]);
        using var stop = new CancellationTokenSource();
        Task load = Task.WhenAll(accounting.RunAsync(4, stop.Token), accounting.ConsumeAsync(2, stop.Token));

        for (int id = 2; id <= 5; id++)
        {
            cluster.Start(id);
            await SucceedAsync(cluster, 1, ["add", $"{id}", .. cluster.AddressesOf(id)]);
            await cluster.UntilPhaseAsync(id, "member");
            if (id == 2)
            {
                // A leader that is not part of the bootstrap configuration adds the other nodes.
                await SucceedAsync(cluster, 1, "transfer", "2");
            }
        }

        // A repeated request changes nothing.
        await SucceedAsync(cluster, 3, ["add", "5", .. cluster.AddressesOf(5)]);

        // The leader can be removed, too.
        await SucceedAsync(cluster, 2, "transfer", "5");
        (await cluster.LeaderAsync()).Id.ShouldBe(5);
        for (int id = 5; id >= 2; id--)
        {
            // A node can also handle its own removal.
            await SucceedAsync(cluster, id == 5 ? 5 : 1, "remove", $"{id}");
            await cluster.UntilLoggedAsync(id, LogEvent.NodeRemoved);
            await cluster.UntilPhaseAsync(id, "removed");
            (await cluster[id].TopicsAsync()).Reason.ShouldBe(Reason.NotAMember.Token);
            await cluster.StopAsync(id);
        }

        (await cluster.OperateAsync(1, "remove", "1")).ExitCode.ShouldBe(6, "the last voter stays");
        await stop.CancelAsync();
        await load;
        accounting.Acknowledged.ShouldBeGreaterThan(100);
        accounting.Failures.All.ShouldBeEmpty(cluster.Outputs());
        await accounting.VerifyAsync();
    }

    [Fact, Slow(Tier.Full)]
    public async Task A_node_is_replaced_and_another_node_moves()
    {
        using var cluster = new ServeCluster(4, initialMembers: 3, timeouts: ServeCluster.LongTimeouts);
        foreach (int id in new[] { 1, 2, 3 })
        {
            cluster.Start(id);
        }

        await cluster.UntilPhaseAsync(3, "member");
        (await cluster[2].CreateAsync("orders")).IsDone.ShouldBeTrue();
        (await cluster[2].PublishAsync("orders", "kept")).IsDone.ShouldBeTrue();

        // The new node logs what it waits for, and the command to add it.
        cluster.Start(4);
        await cluster.UntilLoggedAsync(4, LogEvent.JoinUnknown);
        cluster.Process(4).Output.ShouldContain($"raftmq cluster add 4 {string.Join(' ', cluster.AddressesOf(4))}");
        cluster.Kill(3);
        await SucceedAsync(cluster, 1, ["replace", "3", "4", .. cluster.AddressesOf(4)]);
        (await cluster.OperateAsync(2, "status", "--json")).Output.As<ClusterReport>().Members.Select(member => member.Node)
            .ShouldBe([1u, 2u, 4u], ignoreOrder: true);

        // The members know the new address before the node starts there.
        int[] ports = FreePorts.Take(2);
        await SucceedAsync(cluster, 1, "move", "4", "--client", $"127.0.0.1:{ports[0]}", "--peer", $"127.0.0.1:{ports[1]}");
        (await cluster.OperateAsync(1, "status")).Output.ShouldContain($"127.0.0.1:{ports[0]}");

        // At the new address the node is still a member, and peers and clients find it.
        await cluster.StopAsync(4);
        string configuration = await File.ReadAllTextAsync(cluster.ConfigurationOf(4), TestContext.Current.CancellationToken);
        string[] before = cluster.AddressesOf(4);
        configuration = configuration.Replace(before[1], $"127.0.0.1:{ports[0]}", StringComparison.Ordinal)
            .Replace(before[3], $"127.0.0.1:{ports[1]}", StringComparison.Ordinal);
        await File.WriteAllTextAsync(cluster.ConfigurationOf(4), configuration, TestContext.Current.CancellationToken);
        cluster.Start(4);
        var moved = new NodeClient(4, ports[0]);
        await Eventually.TrueAsync(async () => await moved.ReportAsync() is { Phase: "member", CaughtUp: true }, cluster.Outputs);
        (await moved.PopAsync("orders")).Message.ShouldBe("kept");
        cluster.Outputs().LinesOf(LogEvent.MemberAddressWrong).ShouldBeEmpty();
        cluster.Process(4).Output.LinesOf(LogEvent.ConfiguredAddressDiffers)
            .ShouldNotContain(line => line.Contains("raftmq cluster move", StringComparison.Ordinal));

        // After this kill, the majority needs the moved node.
        cluster.Kill((await moved.MembersAsync())!.Leader == 1 ? 1 : 2);
        await Eventually.TrueAsync(async () => (await moved.PublishAsync("orders", "more")).IsDone, cluster.Outputs);
    }

    private static async Task SucceedAsync(ServeCluster cluster, int at, params string[] arguments)
    {
        (int exitCode, string output) = await cluster.OperateAsync(at, arguments);
        exitCode.ShouldBe(0, $"{output}\n{cluster.Outputs()}");
    }
}
