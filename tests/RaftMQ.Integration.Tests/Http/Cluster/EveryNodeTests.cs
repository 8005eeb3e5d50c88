using RaftMQ.Contracts;
using RaftMQ.Node;
using RaftMQ.Queues.Limits;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Http.Cluster;

/// <summary>The leader and its followers serve requests alike.</summary>
public sealed class EveryNodeTests : IAsyncLifetime
{
    private TestCluster _cluster = null!;
    private Service[] _nodes = [];

    public async ValueTask InitializeAsync()
    {
        _cluster = await Service.StartClusterAsync(3, new EngineLimits { MaxMessageBytes = BadRequestTable.MaxMessageBytes });
        _nodes = [.. _cluster.Nodes.Select(node => new Service(_cluster, node))];
    }

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Fact]
    public async Task Messages_keep_their_order_and_invalid_requests_change_nothing()
    {
        await _nodes[0].PutTopic("""{"topic":"orders"}""");
        for (int i = 0; i < 30; i++)
        {
            (await _nodes[i % 3].PutMessage($$"""{"topic":"orders","message":"m{{i}}"}""")).Status.ShouldBe(200);
            (await _nodes[i % 3].PutMessage("""{"topic":"orders","message":7}""")).Status.ShouldBe(400);
        }

        for (int i = 0; i < 30; i++)
        {
            (await _nodes[(i + 1) % 3].Get("/message/orders")).Json.As<CourseMessageResponse>().Message.ShouldBe($"m{i}");
        }

        (await _nodes[0].Get("/message/orders")).Reason.ShouldBe("empty");
    }

    [Fact, Slow]
    public async Task Leader_and_follower_refuse_every_invalid_request_without_a_log_entry()
    {
        NodeStatus before = _cluster.QueuesOf(1).Status;
        BadRequestTable.All.Count().ShouldBeGreaterThanOrEqualTo(60);

        // In parallel, because after some requests the server waits for the rest of the body.
        await Task.WhenAll(
            from node in _nodes[..2]
            from wrong in BadRequestTable.All
            select AskAsync(node, wrong));

        // On a busy machine another leader may be elected, which appends an entry at the start of its term.
        NodeStatus after = _cluster.QueuesOf(1).Status;
        (after.LastLog.Index.Value - before.LastLog.Index.Value).ShouldBeLessThanOrEqualTo(after.Term.Value - before.Term.Value);

        static async Task AskAsync(Service node, BadRequestCase wrong) =>
            wrong.ShouldHaveResponseFrom(await RawRequest.SendAsync(node.Address, wrong.Request));
    }

    [Fact, Slow]
    public async Task Settings_apply_on_every_node_and_survive_a_restart()
    {
        const string Clicks = "/v1/queues/clicks";
        (await _nodes[1].Put(Clicks, """{"maxMessages":4,"overflow":"drop-oldest"}""")).Status.ShouldBe(201);
        for (int i = 1; i <= 5; i++)
        {
            (await _nodes[i % 3].Post($"{Clicks}/messages", $$"""{"body":"m{{i}}"}""")).Status.ShouldBe(200);
        }

        (await _nodes[1].Patch(Clicks, """{"maxMessages":2}""")).Status.ShouldBe(200);
        await ShouldHaveTwoOfFiveAsync();

        await Task.WhenAll(_cluster.Nodes.Select(_cluster.KillAsync));
        foreach (uint node in _cluster.Nodes)
        {
            await _cluster.Embedded.Nodes[(int)node - 1].RestartAsync();
        }

        await ShouldHaveTwoOfFiveAsync();
        (await _nodes[0].BodiesOf(Clicks)).ShouldBe(["m4", "m5"]);

        async Task ShouldHaveTwoOfFiveAsync()
        {
            foreach (Service node in _nodes)
            {
                QueueResponse queue = (await node.Get(Clicks)).Json.As<QueueResponse>();
                (queue.Ready, queue.OverLimit).ShouldBe((2, 3));
                $"{queue.Settings["maxMessages"]} {queue.Settings["overflow"]}".ShouldBe("2 drop-oldest");
            }
        }
    }
}
