using System.Text.Json;
using RaftMQ.Broker.Cluster;
using RaftMQ.Queues;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Users;
using RaftMQ.Replica.Requests;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Http.VirtualHosts;

/// <summary>Limits of virtual hosts and users over HTTP. Responses under <c>/api</c> are those of RabbitMQ 4.2.</summary>
public sealed class TenantLimitTests
{
    [Fact]
    public async Task A_limit_of_a_virtual_host_refuses_until_it_is_removed()
    {
        await using Service service = await StartAsync();
        await service.Put("/v1/queues/a?vhost=shop");

        Reply limits = await service.Patch("/v1/vhosts/shop/limits", """{"maxQueues":1,"maxMessages":0}""");

        limits.Json.GetProperty("limits")[0].GetRawText().ShouldBe("""{"name":"maxQueues","used":1,"limit":1,"share":18}""");
        (await service.Put("/v1/queues/b?vhost=shop")).Reason.ShouldBe("limit-reached");
        (await service.Post("/v1/queues/a/messages?vhost=shop", """{"body":"m"}""")).Status.ShouldBe(507);
        (await service.Put("/v1/queues/b")).Status.ShouldBe(201);
        await service.Patch("/v1/vhosts/shop/limits", """{"maxQueues":null}""");
        (await service.Put("/v1/queues/b?vhost=shop")).Status.ShouldBe(201);
        (await service.Post("/v1/queues/a/messages?vhost=shop", """{"body":"m"}""")).Status.ShouldBe(507);
    }

    [Theory]
    [InlineData("/v1/vhosts/shop/limits", "{}", "missing-field")]
    [InlineData("/v1/vhosts/shop/limits", """{"maxQueues":-1}""", "bad-value")]
    [InlineData("/v1/vhosts/shop/limits", """{"maxChannels":1}""", "unknown-field")]
    [InlineData("/v1/vhosts/none/limits", """{"maxQueues":1}""", "no-such-vhost")]
    [InlineData("/v1/users/none/limits", """{"maxChannels":1}""", "no-such-user")]
    [InlineData("/v1/users/raftmq-node/limits", """{"maxChannels":1}""", "bad-value")]
    public async Task A_wrong_change_is_refused(string path, string body, string reason)
    {
        await using Service service = await StartAsync();

        (await service.Patch(path, body)).Reason.ShouldBe(reason);
    }

    [Fact]
    public async Task The_management_api_sets_lists_and_removes_limits()
    {
        await using Service service = await StartAsync();
        await service.Put("/v1/users/ann", "{}");

        (await service.Put("/api/vhost-limits/shop/max-queues", """{"value":0}""")).Status.ShouldBe(204);
        (await service.Put("/api/user-limits/ann/max-channels", """{"value":2}""")).Status.ShouldBe(204);

        (await service.Get("/api/vhost-limits")).Body.ShouldBe("""[{"value":{"max-queues":0},"vhost":"shop"}]""");
        (await service.Get("/api/user-limits/ann")).Body.ShouldBe("""[{"user":"ann","value":{"max-channels":2}}]""");
        Reply refused = await service.Put("/api/queues/shop/c", "{}");
        (refused.Status, refused.Json.GetProperty("reason").GetString())
            .ShouldBe((400, "cannot declare queue 'c': queue limit in vhost 'shop' (0) is reached"));
        (await service.Put("/api/vhost-limits/shop/max-cats", """{"value":1}""")).Status.ShouldBe(400);
        (await service.Put("/api/vhost-limits/shop/max-queues", "{}")).Status.ShouldBe(400);
        await service.Put("/api/vhost-limits/shop/max-queues", """{"value":-1}""");
        await service.Delete("/api/user-limits/ann/max-channels");
        ((await service.Get("/api/vhost-limits/shop")).Body, (await service.Get("/api/user-limits")).Body).ShouldBe(("[]", "[]"));
    }

    [Fact]
    public async Task Definitions_take_all_limits_of_a_virtual_host_to_another_cluster()
    {
        await using Service from = await StartAsync();
        await using Service to = await Service.StartAsync();
        to.Login = "guest:guest";
        await from.Patch("/v1/vhosts/shop/limits", """{"maxQueues":3,"maxBytes":4}""");

        Reply definitions = await from.Get("/api/definitions");
        await to.Post("/api/definitions", definitions.Body);

        definitions.Json.GetProperty("parameters")[0].GetProperty("value").GetRawText().ShouldBe("""{"max-queues":3}""");
        (await to.Get("/api/vhost-limits")).Body.ShouldBe("""[{"value":{"max-queues":3,"max-bytes":4},"vhost":"shop"}]""");
    }

    [Fact]
    public async Task The_overview_and_the_alarm_check_name_the_limit_and_who_uses_it()
    {
        await using Service service = await StartAsync();
        for (int i = 0; i < 18; i++)
        {
            await service.Put($"/v1/queues/leak-{i}?vhost=shop");
        }

        JsonElement problem = (await service.Get("/v1/overview")).Json.GetProperty("problems").EnumerateArray()
            .Single(each => each.GetProperty("code").ValueEquals("limit"));
        Reply alarms = await service.Get("/api/health/checks/alarms");

        problem.GetProperty("text").GetString()
            .ShouldStartWith("the virtual host shop uses 18 of the cluster's 20 queues (limits.maxQueues), and gets no more");
        (alarms.Status, alarms.Json.GetProperty("alarms").GetRawText())
            .ShouldBe((503, """[{"node":"raftmq@1","resource":"queues","vhost":"shop","used":18,"limit":20}]"""));
        (await service.Get("/api/health/checks/local-alarms")).Status.ShouldBe(200);
    }

    [Fact]
    public async Task A_user_that_has_its_share_of_consumers_is_named()
    {
        await using Service service = await Service.StartAsync(Service.SmallLimits with { MaxConsumers = 20 });
        service.Login = "guest:guest";
        await service.Put("/v1/users/reader", "{}");
        await service.Put("/v1/queues/q");
        for (uint consumer = 1; consumer <= 17; consumer++)
        {
            var subscribe = new Subscribe(QueueName.Of("q"), consumer, 1, 0) { User = User.TagOf("reader") };
            await service.Node.SubmitAsync(QueueRequest.Of(subscribe), TestContext.Current.CancellationToken);
        }

        (await service.Get("/api/health/checks/alarms")).Json.GetProperty("reason").GetString()!
            .ShouldContain("20 consumers (limits.maxConsumers), 17 of them for the user reader, and gets no more");
    }

    [Fact]
    public async Task A_virtual_host_that_has_its_share_of_a_disk_is_named()
    {
        await using TwoNodes nodes = await TwoNodes.StartAsync();
        nodes.Leader.Login = "guest:guest";
        await nodes.Leader.Put("/v1/queues/a");
        await nodes.Leader.Post("/v1/queues/a/messages", """{"body":"m"}""");
        nodes.Follower.Node.Status = nodes.Follower.Node.Status with { DiskShare = new(UnusedBytes: 5) };

        (await nodes.Leader.Get("/api/health/checks/alarms")).Json.GetProperty("reason").GetString()!
            .ShouldMatch(@"the virtual host / uses [\d,]+ of node 2's [\d,]+ bytes of disk, and gets no more");
    }

    [Fact]
    public async Task The_own_limit_of_a_virtual_host_is_a_warning_and_no_alarm()
    {
        await using Service service = await StartAsync();
        await service.Patch("/v1/vhosts/shop/limits", """{"maxQueues":1}""");
        await service.Put("/v1/queues/a?vhost=shop");

        (await service.Get("/v1/overview")).Body.ShouldContain("uses 1 of its 1 queues (maxQueues)");
        (await service.Get("/api/health/checks/alarms")).Status.ShouldBe(200);
    }

    [Fact]
    public async Task Connections_on_another_node_are_counted_and_reported()
    {
        await using TwoNodes nodes = await TwoNodes.StartAsync();
        nodes.Leader.Login = "guest:guest";
        var key = new ClientKey(Resource.Connections, 0, "ann");
        nodes.Leader.Broker.Clients.Counts.Add(key, 2);
        nodes.Follower.Broker.Clients.Counts.Add(key, 9);
        nodes.Follower.Broker.Clients.Counts.Limits[Resource.Connections] = 10;

        (await nodes.Leader.Get("/v1/vhosts/%2F/limits")).Body.ShouldContain("""{"name":"maxConnections","used":11,""");
        (await nodes.Leader.Get("/api/health/checks/alarms")).Json.GetProperty("reason").GetString()!
            .ShouldContain("the virtual host / uses 9 of node 2's 10 connections");
    }

    private static async Task<Service> StartAsync()
    {
        Service service = await Service.StartAsync(Service.SmallLimits with { MaxQueues = 20 });
        service.Login = "guest:guest";
        await service.Put("/v1/vhosts/shop");
        return service;
    }
}
