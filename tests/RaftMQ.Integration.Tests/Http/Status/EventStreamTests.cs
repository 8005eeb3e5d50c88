using System.Text.Json;
using RaftMQ.Contracts;
using RaftMQ.Queues.Limits;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Http.Status;

/// <summary><c>GET /v1/events</c>.</summary>
public sealed class EventStreamTests
{
    [Fact]
    public async Task Events_follow_the_cluster_and_a_queue_and_end_when_the_node_stops()
    {
        await using Service service = await Service.StartAsync(new EngineLimits());
        await service.Put("/v1/queues/jobs");
        using EventReader events = await service.Listen("?queue=jobs");
        (await events.NextAsync("queue")).GetProperty("rates").ValueKind.ShouldBe(JsonValueKind.Null);
        using IDisposable history = service.Monitor.StartHistory(error => Assert.Fail($"{error}"));

        await service.Post("/v1/queues/jobs/messages", """{"body":"m"}""");

        // An overview that comes right after the start of the history has no rates yet.
        JsonElement overview = await events.NextAsync(
            "overview", data => HasOneReady(data) && data.GetProperty("rates").ValueKind != JsonValueKind.Null);
        overview.GetProperty("rates").GetProperty("published").GetDouble().ShouldBeInRange(0.1, 2);
        await events.NextAsync("queue", HasOneReady);
        Reply received = await service.Post("/v1/queues/jobs/receive", "{}");
        RateOf(await events.NextAsync("overview", data => RateOf(data, "delivered") > 0), "acked").ShouldBe(0);
        string receipt = JsonElement.Parse(received.Body).GetProperty("messages")[0].GetProperty("receipt").GetRawText();
        await service.Post("/v1/queues/jobs/settle", $$"""{"outcome":"accept","receipts":[{{receipt}}]}""");
        RateOf(await events.NextAsync("overview", data => RateOf(data, "acked") > 0), "delivered").ShouldBeInRange(0.1, 2);
        await service.Delete("/v1/queues/jobs");
        await events.NextAsync("queue", queue => queue.GetProperty("totals").ValueKind == JsonValueKind.Null);
        service.Connections.BeginDraining();
        await events.ShouldEndAsync("stopping");

        static bool HasOneReady(JsonElement data) => data.GetProperty("totals").GetProperty("ready").GetInt32() == 1;
        static double RateOf(JsonElement data, string name) => data.GetProperty("rates").GetProperty(name).GetDouble();
    }

    [Fact]
    public async Task Streams_share_their_samples_and_their_number_is_limited()
    {
        await using Service service = await Service.StartAsync();
        TestClock clock = service.Cluster.Clock;
        long began = clock.GetTimestamp();
        EventReader[] streams = await Task.WhenAll(Enumerable.Range(0, 16).Select(_ => service.Listen()));

        foreach (EventReader stream in streams)
        {
            await stream.NextAsync("overview");
            await clock.AdvanceUntilAsync(stream.NextAsync("overview"), TimeSpan.FromMilliseconds(100));
        }

        service.Node.LocalReads.ShouldBeInRange(2, 2 + (int)clock.GetElapsedTime(began).TotalSeconds);
        (await service.Get("/v1/events")).ShouldBeProblem(Reason.Overloaded, "16 event streams");
        service.Connections.BeginDraining();
        await Task.WhenAll(streams.Select(stream => stream.ShouldEndAsync("stopping")));
        (await service.Get("/v1/events")).Status.ShouldBe(200);
    }

    [Fact]
    public async Task The_last_streams_are_only_for_users_with_a_role()
    {
        await using SecuredService node = await SecuredService.StartAsync();
        var streams = new List<EventReader>();
        foreach (string user in (string[])["a", "b", "c"])
        {
            await node.AddUserAsync(user);
            for (int i = 0; i < 16; i++)
            {
                streams.Add(await node.As(user).Listen());
            }
        }

        await node.AddUserAsync("d");
        await node.AddUserAsync("watcher", "monitor");

        (await node.As("d").Get("/v1/events")).ShouldBeProblem(Reason.Overloaded, "48 event streams");
        (await node.As("watcher").Get("/v1/events")).Status.ShouldBe(200);
        streams.ForEach(stream => stream.Dispose());
    }

    [Fact]
    public async Task A_stream_ends_with_the_rights_of_its_user()
    {
        await using SecuredService node = await SecuredService.StartAsync();
        await node.Http.Put("/v1/vhosts/shop");
        await node.AddUserAsync("shop");
        await node.PermitAsync("shop", "", "", ".*", "shop");
        (await node.As("shop").Get("/v1/events?queue=jobs")).Status.ShouldBe(403);
        (await node.Http.Get("/v1/events?queue=jobs&vhost=none")).ShouldBeProblem(Reason.NoSuchVirtualHost, "none");
        using EventReader ofQueue = await node.Http.Listen("?queue=jobs&vhost=shop");
        using EventReader ofAll = await node.Http.Listen();

        await node.As("admin").Delete("/v1/users/shop/permissions/shop");
        await node.Clock.AdvanceUntilAsync(ofQueue.ShouldEndAsync("not-permitted"), TimeSpan.FromSeconds(1));
        await node.Http.Delete("/v1/users/shop");
        await node.Clock.AdvanceUntilAsync(ofAll.ShouldEndAsync("not-authenticated"), TimeSpan.FromSeconds(1));
    }
}
