using RaftMQ.Cluster.Tests.Support;

namespace RaftMQ.Cluster.Tests.Membership;

/// <summary>Nodes join, leave, replace each other and move with <c>raftmq cluster</c> under load.</summary>
[Collection(QuietMachine.Name)]
public sealed class MembershipChangeTests
{
    [SlowFact]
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
            await Eventually.TrueAsync(
                () => cluster.Process(id).Output.Contains("this node was removed", StringComparison.Ordinal), cluster.Outputs);
            await cluster.UntilPhaseAsync(id, "removed");
            (await cluster[id].TopicsAsync()).Body.ShouldContain("removed");
            await cluster.StopAsync(id);
        }

        (int exitCode, string output) = await cluster.OperateAsync(1, "remove", "1");
        exitCode.ShouldBe(6);
        output.ShouldContain("raftmq: this change of the cluster is not allowed; nothing was done; node 1 is the last voter");
        await stop.CancelAsync();
        await load;
        accounting.Acknowledged.ShouldBeGreaterThan(100);
        accounting.Failures.All.ShouldBeEmpty(cluster.Outputs());
        await accounting.VerifyAsync();
    }

    [SlowFact]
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
        await Eventually.TrueAsync(
            () => Task.FromResult(
                cluster.Process(4).Output.Contains(
                    $"raftmq cluster add 4 {string.Join(' ', cluster.AddressesOf(4))}", StringComparison.Ordinal)),
            cluster.Outputs);
        cluster.Kill(3);
        await SucceedAsync(cluster, 1, ["replace", "3", "4", .. cluster.AddressesOf(4)]);
        (int _, string status) = await cluster.OperateAsync(2, "status");
        status.ShouldContain("node  role");
        status.ShouldNotContain("127.0.0.1:" + cluster[3].Address.Port);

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
        cluster.Outputs().ShouldNotContain("node 4 connects to this node");
        cluster.Process(4).Output.ShouldNotContain("configured with");

        // After this kill, the majority needs the moved node.
        cluster.Kill((await moved.MembersAsync())!.Leader == 1 ? 1 : 2);
        await Eventually.TrueAsync(async () => (await moved.PublishAsync("orders", "more")).IsDone, cluster.Outputs);
    }

    [SlowFact]
    public async Task Invalid_input_is_refused_in_one_line()
    {
        using var cluster = new ServeCluster(1);
        cluster.Start(1);
        await cluster.LeaderAsync();
        const string Refused = "raftmq: this change of the cluster is not allowed; nothing was done; ";
        (string[] Arguments, int ExitCode, string Line)[] wrong =
        [
            (["add", "0", "--client", "a:1", "--peer", "b:2"], 2,
                "raftmq: NODE must be the id of a node, 1 or more, not \"0\"; see `raftmq cluster add --help`"),
            (["add", "2", "--client", "a", "--peer", "b:2"], 2, "raftmq: --client: \"a\" has no port; write it as host:port"),
            (["add", "2", "--client", "a:1", "--peer", "a:1"], 2,
            "raftmq: a:1 is given for both --client and --peer"),
            (["add", "2", "--client", "a:1", "--peer", "b:2", "--wait", "x"], 2,
            "raftmq: --wait must be a duration from 0 to 1d in steps of 1s, such as 10m, not \"x\"; "
            + "see `raftmq cluster add --help`"),
            (["transfer", "two"], 2,
            "raftmq: NODE must be the id of a node, 1 or more, not \"two\"; see `raftmq cluster transfer --help`"),
            (["replace", "7", "2", "--client", "a:1", "--peer", "a:2"], 6, Refused + "node 7 is not a voter of this cluster"),
            (["transfer", "9"], 6, Refused + "node 9 is not a voter of this cluster"),
            (["transfer"], 6, Refused + "there is no other voter"),
        ];
        foreach ((string[] arguments, int code, string line) in wrong)
        {
            (int exitCode, string output) = await cluster.OperateAsync(1, arguments);
            exitCode.ShouldBe(code, output);
            output.Trim().ShouldStartWith(line);
            output.Trim().ShouldNotContain("\n");
        }

        (int unreachable, string said) = (0, "");
        using (RaftMqProcess process = RaftMqProcess.Start(
            "cluster", "status", "--url", $"http://127.0.0.1:{FreePorts.Take()}"))
        {
            unreachable = await process.ExitAsync();
            process.Process.WaitForExit();
            said = process.Output;
        }

        unreachable.ShouldBe(6);
        said.ShouldContain("cannot connect to");
        said.ShouldContain("name another node with --url");
    }

    private static async Task SucceedAsync(ServeCluster cluster, int at, params string[] arguments)
    {
        (int exitCode, string output) = await cluster.OperateAsync(at, arguments);
        exitCode.ShouldBe(0, $"{output}\n{cluster.Outputs()}");
    }
}
