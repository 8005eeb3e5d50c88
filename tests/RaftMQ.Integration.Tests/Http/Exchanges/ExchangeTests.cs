using System.Text.Json;
using RaftMQ.Queues.Limits;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Http.Exchanges;

/// <summary>Exchanges, bindings, policies and transactions.</summary>
public sealed class ExchangeTests
{
    private const string News = "/v1/exchanges/news";

    [Fact]
    public async Task A_message_reaches_the_queues_whose_bindings_match()
    {
        await using Service service = await Service.StartAsync();
        (await service.Put(News, """{"type":"topic"}""")).ShouldRespond(201, """{"exchange":"news","created":true}""");
        (await service.Put(News, """{"type":"topic"}""")).Status.ShouldBe(200);
        (await service.Put(News, """{"type":"fanout"}""")).Reason.ShouldBe("exchange-differs");
        await service.Put("/v1/queues/a");
        (await service.Post(News + "/bindings", """{"queue":"a","routingKey":"sport.*"}"""))
            .ShouldRespond(201, """{"id":1,"created":true}""");
        (await service.Post(News + "/bindings", """{"queue":"b"}""")).Reason.ShouldBe("no-such-queue");

        JsonElement published = (await service.Post(News + "/messages", """{"body":"1:0","routingKey":"sport.chess"}""")).Json;
        Reply unrouted = await service.Post(News + "/messages", """{"body":"rain","routingKey":"weather"}""");
        Reply optional = await service.Post(News + "/messages", """{"body":"rain","routingKey":"weather","mustRoute":false}""");

        published.GetProperty("messages")[0].GetProperty("queues").GetInt32().ShouldBe(1);
        (unrouted.Status, unrouted.Reason).ShouldBe((404, "no-route"));
        optional.Json.GetProperty("messages")[0].GetProperty("queues").GetInt32().ShouldBe(0);
        JsonElement message = (await service.Post("/v1/queues/a/receive")).Json.GetProperty("messages")[0];
        message.GetProperty("exchange").GetString().ShouldBe("news");
        message.GetProperty("routingKey").GetString().ShouldBe("sport.chess");
    }

    [Theory]
    [InlineData("/messages", "\"body\":\"m\",")]
    [InlineData("/route", "")]
    public async Task A_route_test_has_the_header_limit_of_a_publish(string path, string fields)
    {
        await using Service service = await Service.StartAsync(EngineLimits.Default);
        await service.Put(News, """{"type":"headers"}""");

        Reply reply = await service.Post(News + path, $$$"""{{{{fields}}}"headers":{"h":"{{{new string('a', 262_144)}}}"}}""");

        (reply.Status, reply.Reason).ShouldBe((400, "bad-value"));
        reply.Json.GetProperty("detail").GetString()!.ShouldContain("262144 are allowed");
    }

    [Fact]
    public async Task Bindings_are_listed_and_removed()
    {
        await using Service service = await Service.StartAsync();
        await service.Put(News, """{"type":"headers"}""");
        await service.Put("/v1/queues/a");
        await service.Post(News + "/bindings", """{"queue":"a","match":"any","headers":{"size":5,"new":true}}""");

        const string Binding =
            """{"bindings":[{"id":1,"exchange":"news","queue":"a","routingKey":"","headers":{"new":true,"size":5}"""
            + ""","match":"any"}]}""";
        (await service.Get(News + "/bindings")).ShouldRespond(200, Binding);
        (await service.Get("/v1/queues/a/bindings")).ShouldRespond(200, Binding);
        (await DeleteAsync(service, News + "?ifUnused=true")).Reason.ShouldBe("exchange-in-use");
        (await DeleteAsync(service, "/v1/bindings/1")).ShouldRespond(200, "{}");
        (await DeleteAsync(service, "/v1/bindings/1")).Reason.ShouldBe("no-such-binding");
        (await DeleteAsync(service, News)).ShouldRespond(200, """{"bindings":0,"trash":1}""");
        (await service.Get(News)).Reason.ShouldBe("no-such-exchange");
    }

    [Fact]
    public async Task The_removal_of_a_binding_can_be_repeated_with_its_key()
    {
        await using Service service = await Service.StartAsync();
        await service.Put("/v1/queues/jobs");
        Reply bound = await service.Post("/v1/exchanges/amq.fanout/bindings", """{"queue":"jobs"}""");
        string path = $"/v1/bindings/{bound.Json.GetProperty("id")}";
        Task<Reply> Remove(string key) => service.Send(HttpMethod.Delete, path, null, key, TestContext.Current.CancellationToken);
        await Remove("k");

        (await Remove("k")).Status.ShouldBe(200);
        (await Remove("other")).Status.ShouldBe(404);
    }

    [Fact]
    public async Task The_key_of_another_request_does_not_confirm_the_removal_of_a_binding()
    {
        await using Service service = await Service.StartAsync();
        await service.Put("/v1/queues/jobs");
        await service.Post("/v1/queues/jobs/messages", """{"body":"m"}""", "publish");
        await service.Post("/v1/exchanges/amq.fanout/bindings", """{"queue":"jobs"}""");
        Task<Reply> Remove(int binding, string key) =>
            service.Send(HttpMethod.Delete, $"/v1/bindings/{binding}", null, key, TestContext.Current.CancellationToken);
        (await Remove(1, "removal")).Status.ShouldBe(200);

        (await Remove(999, "publish")).Reason.ShouldBe("idempotency-key-reused");
        (await Remove(999, "removal")).Reason.ShouldBe("no-such-binding");
    }

    [Fact]
    public async Task A_refusal_names_the_queue_that_is_full_and_its_limit()
    {
        await using Service service = await Service.StartAsync();
        await service.Put("/v1/queues/small", """{"maxMessages":0}""");
        await service.Post("/v1/exchanges/amq.fanout/bindings", """{"queue":"small"}""");

        Reply refused = await service.Post("/v1/exchanges/amq.fanout/messages", """{"body":"m"}""");

        refused.Body.ShouldContain("""PATCH /v1/queues/small.","queue":"small","limit":0,"setting":"maxMessages",""");
    }

    [Theory]
    [InlineData("/v1/exchanges/typo/messages", """{"body":"m"}""")]
    [InlineData("/v1/exchanges/typo/bindings", """{"queue":"jobs"}""")]
    public async Task A_refusal_names_the_exchange_that_is_missing(string path, string json)
    {
        await using Service service = await Service.StartAsync();

        (await service.Post(path, json)).Body.ShouldContain("PUT /v1/exchanges/typo");
    }

    [Theory]
    [InlineData("null")]
    [InlineData("\"other\"")]
    public async Task A_dead_letter_routing_key_alone_is_refused_and_the_exchange_stays(string key)
    {
        await using Service service = await Service.StartAsync();
        await service.Put("/v1/queues/a", """{"deadLetterExchange":"x","deadLetterRoutingKey":"k"}""");

        Reply refused = await service.Patch("/v1/queues/a", $$"""{"deadLetterRoutingKey":{{key}}}""");

        (refused.Status, refused.Reason).ShouldBe((400, "bad-value"));
        refused.Detail.ShouldContain("only deadLetterExchange to remove the key");
        (await service.Get("/v1/queues/a")).Body.ShouldContain("\"deadLetterExchange\":\"x\",\"deadLetterRoutingKey\":\"k\"");
    }

    [Theory]
    [InlineData("""{"deadLetterQueue":"a\n"}""", 400)]
    [InlineData("""{"deadLetterExchange":"a\n"}""", 400)]
    [InlineData("""{"deadLetterQueue":"a/b"}""", 201)]
    public async Task The_target_for_dead_letters_needs_a_name_that_can_exist(string settings, int status)
    {
        await using Service service = await Service.StartAsync();

        (await service.Put("/v1/queues/a", settings)).Status.ShouldBe(status);
    }

    [Fact]
    public async Task A_refused_binding_between_exchanges_names_the_missing_one()
    {
        await using Service service = await Service.StartAsync();

        (await service.Post("/v1/exchanges/a/bindings", """{"toExchange":"amq.direct"}""")).Detail
            .ShouldBe("\"a\". Create it with PUT /v1/exchanges/a.");
        (await service.Post("/v1/exchanges/amq.direct/bindings", """{"toExchange":"b"}""")).Detail
            .ShouldBe("\"b\". Create it with PUT /v1/exchanges/b.");
    }

    [Fact]
    public async Task Exchanges_are_listed_by_name()
    {
        await using Service service = await Service.StartAsync();
        await service.Put(News, """{"type":"fanout","alternateExchange":"rest","autoDelete":true}""");

        (await service.Get("/v1/exchanges?search=news")).ShouldRespond(
            200,
            """{"exchanges":[{"exchange":"news","type":"fanout","alternateExchange":"rest","autoDelete":true"""
            + ""","internal":false,"delayed":false,"messages":0"""
            + ""","counts":{"published":0,"routed":0,"unroutable":0,"returned":0},"findings":[],"muted":[]}],"next":null}""");
        (await service.Get("/v1/exchanges?limit=2")).Json.GetProperty("next").GetString().ShouldBe("amq.fanout");
        (await service.Put("/v1/exchanges/amq.mine", """{"type":"fanout"}""")).Reason.ShouldBe("reserved-exchange");
    }

    [Fact]
    public async Task A_policy_changes_the_settings_of_matching_queues()
    {
        await using Service service = await Service.StartAsync();
        await service.Put("/v1/queues/orders.eu");
        await service.Put("/v1/policies/limits", """{"pattern":"orders.*","settings":{"maxMessages":7}}""");

        JsonElement queue = (await service.Get("/v1/queues/orders.eu")).Json;
        queue.GetProperty("policy").GetString().ShouldBe("limits");
        queue.GetProperty("settings").GetProperty("maxMessages").GetInt32().ShouldBe(7);
        const string Policy = """{"policy":"limits","pattern":"orders.*","applyTo":"queues","""
            + """
              "queueTypes":["classic","quorum"],"definition":{"max-length":7},"priority":0,"settings":{"maxMessages":7}}
              """;
        (await service.Get("/v1/policies/limits")).ShouldRespond(200, Policy);
        (await service.Get("/v1/policies")).ShouldRespond(200, $$"""{"policies":[{{Policy}}]}""");
        (await DeleteAsync(service, "/v1/policies/limits")).ShouldRespond(200, "{}");
        (await service.Get("/v1/policies/limits")).Reason.ShouldBe("no-such-policy");
    }

    [Fact]
    public async Task A_transaction_replaces_input_by_output_once()
    {
        await using Service service = await Service.StartAsync();
        await service.Put("/v1/queues/in");
        await service.Put("/v1/queues/out");
        await service.Post("/v1/queues/in/messages", """{"body":"1"}""");
        string receipt =
            (await service.Post("/v1/queues/in/receive")).Json.GetProperty("messages")[0].GetProperty("receipt").GetString()!;
        string body = $$"""
            {"settle":[{"queue":"in","outcome":"accept","receipts":["{{receipt}}"]}],"publish":[{"queue":"out","body":"2"}]}
            """;

        Reply wrong = await service.Post("/v1/transactions", body.Replace("\"out\"", "\"missing\"", StringComparison.Ordinal));
        Reply first = await service.Post("/v1/transactions", body);
        Reply second = await service.Post("/v1/transactions", body);

        wrong.Reason.ShouldBe("no-such-queue");
        wrong.Json.GetProperty("queue").GetString().ShouldBe("missing");
        first.Json.GetProperty("messages").GetArrayLength().ShouldBe(1);
        second.Reason.ShouldBe("stale-receipt");
        (await service.Get("/v1/queues/out")).Json.GetProperty("ready").GetInt32().ShouldBe(1);
        (await service.Get("/v1/queues/in")).Json.GetProperty("acked").GetInt32().ShouldBe(1);
    }

    [Fact]
    public async Task A_repeated_request_with_a_key_gets_the_first_result()
    {
        await using Service service = await Service.StartAsync();
        await service.Put("/v1/queues/a");
        await TwiceAsync(HttpMethod.Put, News, """{"type":"fanout"}""", """{"exchange":"news","created":true}""");
        await TwiceAsync(HttpMethod.Post, News + "/bindings", """{"queue":"a"}""", """{"id":1,"created":true}""");
        await TwiceAsync(
            HttpMethod.Put, "/v1/policies/p", """{"pattern":".","settings":{"maxFailures":1}}""",
            """{"policy":"p","queueTypes":["classic","quorum"]}""");
        await TwiceAsync(HttpMethod.Put, "/v1/vhosts/test", null, """{"vhost":"test","created":true}""");
        await TwiceAsync(HttpMethod.Delete, "/v1/vhosts/test", null, """{"queues":0,"trash":1}""");
        await TwiceAsync(HttpMethod.Delete, "/v1/policies/p", null, "{}");
        await TwiceAsync(HttpMethod.Delete, News, null, """{"bindings":1,"trash":2}""");

        async Task TwiceAsync(HttpMethod method, string path, string? body, string response)
        {
            string key = $"{method}:{path}";
            Reply first = await service.Send(method, path, body, key, TestContext.Current.CancellationToken);
            Reply second = await service.Send(method, path, body, key, TestContext.Current.CancellationToken);
            (first.Body, second.Body, second.Status).ShouldBe((response, response, first.Status));
        }
    }

    private static Task<Reply> DeleteAsync(Service service, string path) =>
        service.Send(HttpMethod.Delete, path, cancellation: TestContext.Current.CancellationToken);
}
