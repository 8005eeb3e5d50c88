using RaftMQ.Cluster.Tests.Support;
using RaftMQ.Contracts;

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

        await Eventually.TrueAsync(() => cluster.Outputs().Has(LogEvent.PeerUnreachable), cluster.Outputs);
        (await SilentMsAsync()).ShouldNotBeNull().ShouldBeGreaterThan(0);

        Signals.Resume(cluster.Process(silent.Id).Process);
        await Eventually.TrueAsync(() => cluster.Outputs().Has(LogEvent.PeerReachable), cluster.Outputs);
        await Eventually.TrueAsync(async () => await SilentMsAsync() is null, cluster.Outputs);

        async Task<long?> SilentMsAsync() => (await cluster.OperateAsync(leader.Id, "status", "--json")).Output
            .As<ClusterReport>().Members.Single(member => member.Node == silent.Id).SilentMs;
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
        await cluster.UntilLoggedAsync(4, LogEvent.ConfiguredAddressDiffers);
        string[] addresses = [before[1], before[3], after[1], after[3]];
        old.Output.LinesOf(LogEvent.ConfiguredAddressDiffers).ShouldContain(line => addresses.All(line.Contains));
    }

    [Fact(Explicit = true)]
    public async Task Without_a_majority_the_missing_members_are_named()
    {
        using var cluster = new ServeCluster(3);
        cluster.Start(2);
        await Eventually.TrueAsync(async () => await StatusAsync() is { WaitingFor: [1, 3] }, cluster.Outputs);
        cluster.Start(1);
        cluster.Start(3);
        await cluster.LeaderAsync(allMembers: true);

        cluster.Kill(1);
        cluster.Kill(3);

        const string Nodes = "nodes 1 and 3";
        string missing = Wording.Of($"node 2 has no link with {Nodes}, and 2 of 3 voters are needed to elect a leader");
        await Eventually.TrueAsync(
            async () => (await cluster.OperateAsync(2, "status")).Output.Contains(missing, StringComparison.Ordinal),
            cluster.Outputs);
        (int exitCode, string output) = await cluster.OperateAsync(2, "remove", "3", "--wait", "2");
        exitCode.ShouldBe(6, output);
        output.ShouldContain(Reason.NoLeader.Title);
        output.ShouldContain(missing);

        async Task<ClusterReport?> StatusAsync() => await cluster[2].ReportAsync() is null ? null
            : (await cluster[2].SendAsync(HttpMethod.Get, "/v1/cluster", null, null)).Body.As<ClusterReport>();
    }
}
