using System.Net;

namespace RaftMQ.Cluster.Tests.Course;

/// <summary>The request table of the course, on the leader and on a follower of a real cluster.</summary>
public sealed class CourseContractTests
{
    [Fact]
    public async Task Every_node_fulfils_the_course_contract_after_the_leader_is_killed()
    {
        using var cluster = new ServeCluster(3, timeouts: ServeCluster.LongTimeouts);
        NodeClient killed = await cluster.StartAllAsync();
        await killed.CreateAsync("early");
        (await killed.PublishAsync("early", "confirmed")).IsDone.ShouldBeTrue();
        cluster.Kill(killed.Id);
        NodeClient leader = await cluster.LeaderAsync();
        NodeClient follower = cluster.Nodes.First(node => node != leader && node != killed);

        (await follower.PopAsync("early")).Message.ShouldBe("confirmed");
        foreach (NodeClient node in new[] { leader, follower })
        {
            string topic = $"orders {node.Id} ☃";
            Is(await node.CreateAsync(topic), HttpStatusCode.Created, """{"success":true}""");
            Is(await node.CreateAsync(topic), HttpStatusCode.Conflict, """{"success":false}""", "queue-exists");
            Is(await node.PublishAsync(topic, "first \"quoted\" 🚀"), HttpStatusCode.OK, """{"success":true}""");
            Is(await node.PublishAsync("nowhere", "x"), HttpStatusCode.NotFound, """{"success":false}""", "no-such-queue");
            NodeResponse popped = await node.PopAsync(topic);
            popped.Status.ShouldBe(HttpStatusCode.OK);
            popped.Message.ShouldBe("first \"quoted\" 🚀");
            popped.Index.ShouldBeGreaterThan(0UL);
            Is(await node.PopAsync(topic), HttpStatusCode.NotFound, """{"success":false}""", "empty");
            Is(await node.PopAsync("nowhere"), HttpStatusCode.NotFound, """{"success":false}""", "no-such-queue");
        }

        NodeResponse topics = await follower.TopicsAsync();
        topics.Body.ShouldBe(
            $$"""{"success":true,"topics":["early","orders {{leader.Id}} ☃","orders {{follower.Id}} ☃"]}""");

        // On a busy machine the first election may need more than one term.
        ulong term = (await leader.ReportAsync())!.Term;
        (await leader.StatusAsync()).Body.ShouldBe($$"""{"role":"Leader","term":{{term}}}""");
        (await follower.StatusAsync()).Body.ShouldBe($$"""{"role":"Follower","term":{{term}}}""");
        await cluster.UntilEqualAsync();
    }

    [Fact, Slow(Tier.Full)]
    public async Task A_retry_with_a_key_returns_the_first_result_after_a_leader_change()
    {
        using var cluster = new ServeCluster(3, timeouts: ServeCluster.LongTimeouts);
        NodeClient leader = await cluster.StartAllAsync();
        await leader.CreateAsync("orders");
        await leader.PublishAsync("orders", "first", "publish-1");
        await leader.PublishAsync("orders", "second");
        NodeResponse popped = await leader.PopAsync("orders", "pop-1");

        cluster.Kill(leader.Id);
        NodeClient other = await cluster.LeaderAsync();

        (await other.PublishAsync("orders", "first", "publish-1")).IsDone.ShouldBeTrue();
        (await other.PublishAsync("orders", "another", "publish-1")).Status.ShouldBe(HttpStatusCode.UnprocessableEntity);
        NodeResponse again = await other.PopAsync("orders", "pop-1");
        again.Message.ShouldBe("first");
        again.Index.ShouldBeGreaterThan(popped.Index, "the repetition has an entry of its own");
        (await other.PopAsync("orders")).Message.ShouldBe("second");
        (await other.PopAsync("orders")).Reason.ShouldBe("empty");
    }

    private static void Is(NodeResponse response, HttpStatusCode status, string body, string? reason = null)
    {
        response.Status.ShouldBe(status);
        response.Body.ShouldBe(body);
        response.Reason.ShouldBe(reason);
    }
}
