using RaftMQ.Cluster.Tests.Support;

namespace RaftMQ.Cluster.Tests.Disasters;

/// <summary>The advice that <c>raftmq cluster</c> and the logs give about a cluster with problems.</summary>
[Collection(QuietMachine.Name)]
public sealed class OperatorAdviceTests
{
    [Fact(Explicit = true)]
    public async Task A_suspended_member_is_reported_as_not_responding()
    {
        using var cluster = new ServeCluster(3);
        NodeClient leader = await cluster.StartAllAsync();
        NodeClient silent = cluster.Nodes.First(node => node != leader);
        Signals.Pause(cluster.Process(silent.Id).Process);

        await Eventually.TrueAsync(
            () => Task.FromResult(
                cluster.Outputs().Contains($"node {silent.Id} has not responded for ", StringComparison.Ordinal)),
            cluster.Outputs);
        (await cluster.OperateAsync(leader.Id, "status")).Output.Split('\n')
            .ShouldContain(line => line.StartsWith($"{silent.Id} ") && line.Contains("  has not responded for "));
        (await cluster.OperateAsync(leader.Id, "status", "--json")).Output
            .ShouldMatch($$""".*"node":{{silent.Id}},[^}]*"silentMs":[1-9][0-9]*00[,}].*""");

        Signals.Resume(cluster.Process(silent.Id).Process);
        await Eventually.TrueAsync(
            () => Task.FromResult(
                cluster.Outputs().Contains($"node {silent.Id} responds again, after ", StringComparison.Ordinal)),
            cluster.Outputs);
        await Eventually.TrueAsync(
            async () =>
                !(await cluster.OperateAsync(leader.Id, "status")).Output.Contains("has not responded", StringComparison.Ordinal),
            cluster.Outputs);
    }

    /// <summary>
    /// A joined node has only its own address in its file. Here the cluster knows a different address for the node. The other
    /// nodes learn the correct address when the node connects to them.
    /// </summary>
    [Fact(Explicit = true)]
    public async Task A_node_at_an_unexpected_address_is_reported()
    {
        using var cluster = new ServeCluster(4, initialMembers: 3);
        Array.ForEach([1, 2, 3], id => cluster.Start(id));
        await cluster.LeaderAsync();
        cluster.Start(4);
        string[] before = cluster.AddressesOf(4);
        (await cluster.OperateAsync(1, ["add", "4", .. before])).ExitCode.ShouldBe(0, cluster.Outputs());
        int[] ports = FreePorts.Take(2);
        string[] after = ["--client", $"127.0.0.1:{ports[0]}", "--peer", $"127.0.0.1:{ports[1]}"];
        (await cluster.OperateAsync(1, ["move", "4", .. after])).ExitCode.ShouldBe(0, cluster.Outputs());
        await cluster.StopAsync(4);

        RaftMqProcess old = cluster.Start(4);

        await cluster.UntilCaughtUpAsync(4);
        string difference =
            $"node 4 is configured with peer {before[3]}, client {before[1]}; the cluster knows peer {after[3]}, client "
            + $"{after[1]}";
        await Eventually.TrueAsync(
            () => Task.FromResult(old.Output.Contains(difference, StringComparison.Ordinal)), cluster.Outputs);
    }

    [Fact(Explicit = true)]
    public async Task Without_a_majority_the_missing_members_are_named()
    {
        using var cluster = new ServeCluster(3);
        cluster.Start(2);
        await Eventually.TrueAsync(
            async () =>
                (await cluster.OperateAsync(2, "status")).Output.Contains(
                    "node 2 waits for nodes 1 and 3", StringComparison.Ordinal), cluster.Outputs);
        cluster.Start(1);
        cluster.Start(3);
        await cluster.LeaderAsync(allMembers: true);
        const string Missing =
            "node 2 has no link with nodes 1 and 3, and 2 of 3 voters are needed to elect a leader: start the missing nodes";

        cluster.Kill(1);
        cluster.Kill(3);

        await Eventually.TrueAsync(
            async () =>
                (await cluster.OperateAsync(2, "status")).Output.Contains($"\n{Missing}", StringComparison.Ordinal),
            cluster.Outputs);
        (int exitCode, string output) = await cluster.OperateAsync(2, "remove", "3", "--wait", "2");
        exitCode.ShouldBe(6, output);
        output.ShouldContain($"the cluster has no leader at the moment; nothing was done; send it again; {Missing}");
    }
}
