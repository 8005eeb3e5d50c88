using System.Text.Json;
using RaftMQ.Contracts;

namespace RaftMQ.Cluster.Tests.Monitoring;

/// <summary><c>raftmq top</c> while the processes of nodes die.</summary>
public sealed class ClusterOverviewTests
{
    [Fact, Slow(Tier.Full)]
    public async Task One_node_shows_the_whole_cluster_also_when_the_others_die()
    {
        using var cluster = new ServeCluster(3, timeouts: ServeCluster.LongTimeouts);
        NodeClient leader = await cluster.StartAllAsync();
        NodeClient[] followers = [.. cluster.Nodes.Where(node => node.Id != leader.Id)];
        (NodeClient asked, NodeClient other) = (followers[0], followers[1]);

        await UntilAsync([asked], overview => overview.Problems.Count == 0 && overview.Nodes.All(node => node.DiskBytes > 0));
        await asked.CreateAsync("jobs");
        await asked.PublishAsync("jobs", "first");
        await asked.PublishAsync("jobs", "second");
        await asked.PopAsync("jobs");
        (await asked.SendAsync(HttpMethod.Put, "/v1/cluster/leader", To(other), null)).IsDone.ShouldBeTrue();
        await cluster.UntilLeadsAsync(other.Id);

        cluster.Kill(other.Id);
        await UntilAsync([other, asked], view => view.Problems is [{ Code: "member-down" } down] && down.Node == other.Id);
        cluster.Kill(leader.Id);
        Overview alone = await UntilAsync([asked], overview => overview.Problems is [{ Code: "no-leader" }, _, _]);
        (alone.Stale, alone.Totals!.Ready, alone.Totals.Delivered).ShouldBe((true, 1, 1));

        static StringContent To(NodeClient node) => new($$"""{"node":{{node.Id}}}""", null, "application/json");
    }

    private static async Task<Overview> UntilAsync(NodeClient[] nodes, Func<Overview, bool> matches)
    {
        string json = "";
        await Eventually.TrueAsync(
            async () => matches(Parse(json = await RunAsync(["top", "--json", .. nodes.Select(node => $"--url={node.Url}")]))),
            () => json);
        return Parse(json);

        static Overview Parse(string text) => JsonSerializer.Deserialize(text, OverviewJson.Default.Overview)!;
    }

    private static async Task<string> RunAsync(params string[] arguments)
    {
        using RaftMqProcess process = RaftMqProcess.Start(arguments);
        int code = await process.ExitAsync();

        // The last lines arrive after the end of the process.
        process.Process.WaitForExit();
        code.ShouldBe(0, process.Output);
        return process.Output;
    }
}
