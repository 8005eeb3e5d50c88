using System.Net;
using System.Text;

namespace RaftMQ.Cluster.Tests.Clients;

/// <summary>The settings of a queue on a real cluster, and after a restart of all nodes.</summary>
public sealed class QueueSettingsTests
{
    [SlowFact]
    public async Task Settings_apply_on_every_node_and_survive_a_restart()
    {
        using var cluster = new ServeCluster(3);
        NodeClient leader = await cluster.StartAllAsync();
        NodeClient follower = cluster.Nodes.First(node => node != leader);
        (await SendAsync(follower, HttpMethod.Put, """{"maxMessages":4,"overflow":"drop-oldest"}""")).Status
            .ShouldBe(HttpStatusCode.Created);
        foreach (int i in Enumerable.Range(1, 5))
        {
            (await cluster.Nodes[i % 3].PublishAsync("clicks", $"m{i}")).Status.ShouldBe(HttpStatusCode.OK);
        }

        (await SendAsync(follower, HttpMethod.Patch, """{"maxMessages":2}""")).Status.ShouldBe(HttpStatusCode.OK);
        await ShouldHaveTwoOfFiveAsync(cluster);

        cluster.Nodes.ToList().ForEach(node => cluster.Kill(node.Id));
        await cluster.StartAllAsync();

        await ShouldHaveTwoOfFiveAsync(cluster);
        (await cluster.Nodes[0].PopAsync("clicks")).Message.ShouldBe("m4");
    }

    private static async Task ShouldHaveTwoOfFiveAsync(ServeCluster cluster)
    {
        foreach (NodeClient node in cluster.Nodes)
        {
            string queue = (await node.SendAsync(HttpMethod.Get, "/v1/queues/clicks", null, null)).Body;
            queue.ShouldStartWith("""{"queue":"clicks","ready":2,""");
            queue.ShouldContain("\"overLimit\":3,");
            queue.ShouldContain("\"maxMessages\":2,");
            queue.ShouldContain("\"overflow\":\"drop-oldest\"");
        }
    }

    private static async Task<NodeResponse> SendAsync(NodeClient node, HttpMethod method, string json)
    {
        using var body = new StringContent(json, Encoding.UTF8, "application/json");
        return await node.SendAsync(method, "/v1/queues/clicks", body, null);
    }
}
