using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Http.VirtualHosts;

/// <summary>Virtual hosts, and requests that work in one.</summary>
public sealed class VirtualHostTests
{
    private const string Host = "?vhost=a%2Fb";

    [Theory]
    [InlineData("PUT", "/v1/vhosts/h?protected=true", null)]
    [InlineData("PUT", "/api/vhosts/h", """{"protected_from_deletion":true}""")]
    [InlineData("POST", "/api/vhosts/h/deletion/protection", null)]
    [InlineData("POST", "/api/definitions", """{"vhosts":[{"name":"h","metadata":{"protected_from_deletion":true}}]}""")]
    public async Task A_protected_virtual_host_is_deleted_by_no_route(string method, string path, string? body)
    {
        await using Service service = await Service.StartAsync();
        service.Login = "guest:guest";
        await service.Put("/v1/vhosts/h");

        Reply protection = await service.Send(
            HttpMethod.Parse(method), path, body, cancellation: TestContext.Current.CancellationToken);

        protection.Status.ShouldBeInRange(200, 204, protection.Body);
        await service.Put("/api/vhosts/h", """{"description":"keeps the protection"}""");
        string[] routes = ["/v1/vhosts/h", "/v1/vhosts/h?ifEmpty=true", "/v1/vhosts/h?dryRun=true", "/api/vhosts/h"];
        foreach (string route in routes)
        {
            (await service.Delete(route)).Status.ShouldBe(412, route);
        }

        (await service.Get("/api/definitions")).Body.ShouldContain("\"protected_from_deletion\":true");
        (await service.Delete("/api/vhosts/h/deletion/protection")).Status.ShouldBe(204);
        (await service.Delete("/api/vhosts/h")).Status.ShouldBe(204);
    }

    [Fact]
    public async Task Virtual_hosts_are_created_listed_and_deleted()
    {
        await using Service service = await Service.StartAsync();

        (await service.Put("/v1/vhosts/a%2Fb")).ShouldRespond(201, """{"vhost":"a/b","created":true}""");
        (await service.Put("/v1/vhosts/a%2Fb?defaultQueueType=quorum")).ShouldRespond(200, """{"vhost":"a/b","created":false}""");
        await service.Put("/v1/queues/jobs" + Host);
        (await service.Get("/v1/vhosts")).ShouldRespond(200,
            """{"vhosts":[{"vhost":"/","queues":0,"defaultQueueType":"classic","protected":false},"""
            + """{"vhost":"a/b","queues":1,"defaultQueueType":"quorum","protected":false}]}""");

        (await DeleteAsync(service, "/v1/vhosts/a%2Fb?ifEmpty=true")).Reason.ShouldBe("vhost-not-empty");
        (await DeleteAsync(service, "/v1/vhosts/a%2Fb")).ShouldRespond(200, """{"queues":1,"trash":1}""");
        (await DeleteAsync(service, "/v1/vhosts/a%2Fb")).Reason.ShouldBe("no-such-vhost");
        (await DeleteAsync(service, "/v1/vhosts/%2F")).Reason.ShouldBe("bad-value");
        (await service.Put("/v1/vhosts/%01")).Reason.ShouldBe("bad-value");
    }

    [Fact]
    public async Task Queues_of_the_same_name_in_two_virtual_hosts_are_separate()
    {
        await using Service service = await Service.StartAsync();
        await service.Put("/v1/vhosts/a%2Fb");
        await service.Put("/v1/queues/jobs");
        await service.Put("/v1/queues/jobs" + Host);
        await service.Post("/v1/queues/jobs/messages" + Host, """{"body":"there"}""");

        (await service.Get("/v1/queues/jobs")).Json.GetProperty("ready").GetInt32().ShouldBe(0);
        (await service.Get("/v1/queues/jobs/messages" + Host)).Json.GetProperty("messages").GetArrayLength().ShouldBe(1);
        string receipt =
            (await service.Post("/v1/queues/jobs/receive" + Host)).Json.GetProperty("messages")[0]
                .GetProperty("receipt").GetString()!;
        string settle = $$"""{"outcome":"accept","receipts":["{{receipt}}"]}""";
        (await service.Post("/v1/queues/jobs/settle", settle)).Reason.ShouldBe("bad-receipt");
        (await service.Post("/v1/queues/jobs/settle" + Host, settle)).ShouldRespond(200, """{"results":["done"]}""");
    }

    [Fact]
    public async Task Exchanges_bindings_policies_and_transactions_work_in_a_virtual_host()
    {
        await using Service service = await Service.StartAsync();
        await service.Put("/v1/vhosts/a%2Fb");
        await service.Put("/v1/queues/jobs" + Host);
        await service.Put("/v1/exchanges/news" + Host, """{"type":"fanout"}""");
        (await service.Post("/v1/exchanges/news/bindings" + Host, """{"queue":"jobs"}""")).Status.ShouldBe(201);
        (await service.Put("/v1/policies/short" + Host, """{"pattern":"j","settings":{"maxMessages":2}}""")).Status.ShouldBe(200);

        (await service.Post("/v1/exchanges/news/messages" + Host, """{"body":"1"}""")).Status.ShouldBe(200);
        (await service.Post("/v1/transactions" + Host, """{"publish":[{"queue":"jobs","body":"2"}]}""")).Status.ShouldBe(200);
        Reply full = await service.Post("/v1/queues/jobs/messages" + Host, """{"body":"3"}""");

        (full.Reason, full.Detail).ShouldBe(("queue-full",
            "\"jobs\" holds 2 messages, its limit (maxMessages). Consume messages, "
            + "or raise the limit with PATCH /v1/queues/jobs?vhost=a%2Fb."));
        foreach (string list in new[] { "exchanges/news/bindings", "queues/jobs/bindings", "policies", "exchanges?search=news" })
        {
            string name = list.Split('/', '?')[^1].Replace("search=news", "exchanges", StringComparison.Ordinal);
            Reply there = await service.Get($"/v1/{list}{(list.Contains('?') ? '&' : '?')}{Host[1..]}");
            Reply here = await service.Get($"/v1/{list}");
            there.Json.GetProperty(name).GetArrayLength().ShouldBe(1, list);
            (here.Status == 404 || here.Json.GetProperty(name).GetArrayLength() == 0).ShouldBeTrue(list);
        }

        (await DeleteAsync(service, "/v1/bindings/1")).Reason.ShouldBe("no-such-binding");
        (await DeleteAsync(service, "/v1/bindings/1" + Host)).Status.ShouldBe(200);
    }

    [Theory]
    [InlineData("/v1/queues/jobs?vhost=none", "no-such-vhost", "\"none\". Create it with PUT /v1/vhosts/none.")]
    [InlineData("/v1/queues/jobs?vhost=%2F&vhost=%2F", "bad-value", "The parameter \"vhost\" is there 2 times. Send it once.")]
    [InlineData("/v1/vhosts?vhost=%2F", "unknown-field", "There is no parameter \"vhost\". This request takes no parameters.")]
    public async Task An_invalid_virtual_host_is_refused(string path, string reason, string detail)
    {
        await using Service service = await Service.StartAsync();
        await service.Put("/v1/queues/jobs");

        Reply reply = await service.Get(path);

        (reply.Reason, reply.Detail).ShouldBe((reason, detail));
        (await service.Get("/v1/queues/jobs?vhost=%2F")).Status.ShouldBe(200);
    }

    private static Task<Reply> DeleteAsync(Service service, string path) =>
        service.Send(HttpMethod.Delete, path, cancellation: TestContext.Current.CancellationToken);
}
