using RaftMQ.Queues.Limits;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Server.Hosting;

public sealed class HeapPressureTests
{
    private static readonly string Messages =
        $$"""{"messages":[{{string.Join(',', Enumerable.Repeat("""{"body":"m"}""", 1_000))}}]}""";

    [Fact]
    public async Task A_follower_with_a_nearly_full_heap_refuses_growth_stops_the_cluster_says_so_and_recovers()
    {
        var heap = new TestHeap();
        TestCluster cluster = await TestCluster.StartWithAsync(2, plan => plan with
        {
            WatchedHeap = plan.Node.Node.Value == 2 ? heap : null,
            MetricsEnabled = true,
        });
        await using var nodes = new TwoNodes(new Service(cluster, 1), new Service(cluster, 2));
        (Service healthy, Service pressed) = nodes;
        for (int i = 0; i < 10; i++)
        {
            await healthy.Put($"/v1/queues/q{i}");
            await healthy.Post("/v1/exchanges/amq.fanout/bindings", $$"""{"queue":"q{{i}}"}""");
        }

        heap.LivePercent = 75;
        await TestCluster.EventuallyAsync(() => cluster.QueuesOf(1).Status.Limits!.MemoryCeilingBytes < EngineLimits.Highest);

        (await pressed.Post("/v1/queues/q0/messages", """{"body":"m"}""")).Status.ShouldBe(200);
        using (ByteBudget.Holder large = pressed.Broker.Memory.Open(3_000_000, new MeteredClient()))
        {
            large.TryJoin(new Tenant(User: "guest"));
            (await pressed.Post("/v1/queues/q0/messages", """{"body":"m"}""")).Status.ShouldBe(429);
        }

        (await PublishAsync(healthy, times: 1)).ShouldNotContain("memory-full");
        (await PublishAsync(healthy, times: 100)).ShouldContain("memory-full");
        (await pressed.Post("/v1/queues/q0/receive", "{}", key: "first")).Body.ShouldContain("receipt");
        (await pressed.Delete("/v1/queues/q9")).Status.ShouldBe(200);
        (await pressed.Get("/metrics")).Body.ShouldContain("raftmq_node_shedding 1");
        await Eventually.TrueAsync(
            async () => (await healthy.Get("/v1/overview")).Body.Contains("node 2 sheds load", StringComparison.Ordinal),
            () => "the overview has no problem");

        heap.LivePercent = 0;
        await TestCluster.EventuallyAsync(() => cluster.QueuesOf(1).Status.Limits!.MemoryCeilingBytes == EngineLimits.Highest);

        (await PublishAsync(pressed, times: 2)).ShouldNotContain("error");
        (await pressed.Get("/metrics")).Body.ShouldContain("raftmq_node_shedding 0");
    }

    [Fact]
    public async Task An_embedded_node_does_not_watch_the_heap_of_its_host()
    {
        await using TestCluster cluster = await TestCluster.StartWithAsync(1, plan =>
        {
            plan.WatchedHeap.ShouldBeNull();
            return plan;
        });
    }

    /// <summary>Publishes 10,000 copies each time, until the memory is full. Returns the last response.</summary>
    private static async Task<string> PublishAsync(Service node, int times)
    {
        string response = "";
        for (int i = 0; i < times && !response.Contains("memory-full", StringComparison.Ordinal); i++)
        {
            response = (await node.Post("/v1/exchanges/amq.fanout/messages", Messages)).Body;
        }

        return response;
    }
}
