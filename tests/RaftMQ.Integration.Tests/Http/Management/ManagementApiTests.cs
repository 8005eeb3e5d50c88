using System.Text.Json;
using RaftMQ.Queues.Limits;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Http.Management;

/// <summary>The management API as the clients of RabbitMQ use it. Statuses and fields were compared with RabbitMQ 3.10.</summary>
public sealed class ManagementApiTests
{
    private const string Queue = "/api/queues/%2F/jobs";

    [Fact]
    public async Task A_repeated_publish_or_purge_with_an_idempotency_key_is_executed_once()
    {
        const string Publish = "/api/exchanges/%2F/amq.default/publish";
        const string Message = """{"properties":{},"routing_key":"jobs","payload":"m"}""";
        await using Service service = await Service.StartAsync();
        service.Login = "guest:guest";
        await service.Put(Queue, """{"durable":true}""");

        for (int attempt = 0; attempt < 2; attempt++)
        {
            (await service.Send(HttpMethod.Delete, Queue + "/contents", null, "purge")).Status.ShouldBe(204);
            (await service.Send(HttpMethod.Post, Publish, Message, "publish")).ShouldRespond(200, """{"routed":true}""");
        }

        JsonElement queue = (await service.Get("/v1/queues/jobs")).Json;
        (queue.GetProperty("published").GetInt32(), queue.GetProperty("ready").GetInt32()).ShouldBe((1, 1));
    }

    [Fact]
    public async Task A_repeated_publish_that_has_missed_a_queue_is_not_reported_as_stored()
    {
        const string Publish = "/api/exchanges/%2F/amq.fanout/publish";
        const string Message = """{"properties":{},"routing_key":"","payload":"m"}""";
        await using Service service = await Service.StartAsync();
        service.Login = "guest:guest";
        foreach (string path in (string[])["/api/exchanges/%2F/amq.default/publish", Publish, Publish])
        {
            (await service.Send(HttpMethod.Post, path, Message, "key")).ShouldRespond(200, """{"routed":false}""");
        }

        await service.Put(Queue, """{"durable":true}""");
        await service.Put("/api/queues/%2F/full", """{"arguments":{"x-max-length":1,"x-overflow":"reject-publish"}}""");
        await service.Post("/api/bindings/%2F/e/amq.fanout/q/jobs", "{}");
        await service.Post("/api/bindings/%2F/e/amq.fanout/q/full", "{}");
        (await service.Post(Publish, Message)).ShouldRespond(200, """{"routed":true}""");
        for (int attempt = 0; attempt < 2; attempt++)
        {
            (await service.Send(HttpMethod.Post, Publish, Message, "key")).Status.ShouldBe(429);
        }

        (await service.Get("/v1/queues/jobs")).Json.GetProperty("ready").GetInt32().ShouldBe(1);
    }

    [Theory]
    [InlineData("x-delayed-message", """{"x-delayed-type":"topic"}""", """{"x-delayed-type":"direct"}""")]
    [InlineData("x-delayed-message", """{"x-delayed-type":"topic"}""", "{}")]
    [InlineData("x-consistent-hash", """{"hash-header":"h"}""", """{"hash-property":"unknown"}""")]
    public async Task The_arguments_of_a_plugin_are_ignored_if_the_exchange_exists(string type, string first, string second)
    {
        const string Exchange = "/api/exchanges/%2F/e";
        await using Service service = await Service.StartAsync();
        service.Login = "guest:guest";
        (await service.Put(Exchange, $$"""{"type":"{{type}}","arguments":{{first}}}""")).Status.ShouldBe(201);

        (await service.Put(Exchange, $$"""{"type":"{{type}}","arguments":{{second}}}""")).Status.ShouldBe(204);
        string file = $$"""{"exchanges":[{"vhost":"/","name":"e","type":"{{type}}","durable":false,"arguments":{{second}}}]}""";
        (await service.Post("/api/definitions", file)).Status.ShouldBeInRange(200, 204);

        (await service.Get(Exchange)).Json.GetProperty("arguments").GetRawText().ShouldBe(first);
        (await service.Put(Exchange, """{"type":"fanout"}""")).Json.GetProperty("reason").GetString()
            .ShouldStartWith("inequivalent arg 'type' for exchange 'e' in vhost '/'");
    }

    [Theory]
    [InlineData("/api/users/eve", "Not administrator user")]
    [InlineData("/api/queues/other/a", "User not authorised to access virtual host")]
    [InlineData("/api/queues/%2F/b", "Access refused.")]
    public async Task A_missing_permission_begins_with_the_words_of_RabbitMQ(string path, string words)
    {
        await using Service service = await Service.StartAsync();
        service.Login = "guest:guest";
        await service.Put("/api/vhosts/other", "{}");
        await service.Put("/api/users/ann", """{"password":"correct horse","tags":"management"}""");
        await service.Put("/api/permissions/%2F/ann", """{"configure":"^a","write":"","read":""}""");
        service.Login = "ann:correct horse";

        (await service.Put(path, "{}")).Json.GetProperty("reason").GetString().ShouldStartWith(words, Case.Sensitive);
    }

    [Fact]
    public async Task Only_guest_may_use_it()
    {
        await using Service service = await Service.StartAsync();
        (await service.Get("/api/overview")).Status.ShouldBe(401);
        service.Login = "guest:wrong";
        Reply refused = await service.Get("/api/overview");
        (refused.Status, refused.Json.GetProperty("error").GetString()).ShouldBe((401, "not_authorised"));
        refused.Header("WWW-Authenticate")!.ShouldStartWith("Basic");

        service.Login = "guest:guest";
        (await service.Get("/api/overview")).Status.ShouldBe(200);
        (await service.Get("/api/whoami")).ShouldRespond(200, """{"name":"guest","tags":["administrator"]}""");
    }

    [Theory]
    [InlineData("cross-site", 403)]
    [InlineData("same-site", 403)]
    [InlineData("same-origin", 200)]
    public async Task A_page_of_another_web_site_cannot_use_the_login_of_the_user(string site, int status)
    {
        await using Service service = await StartAsync();
        using var browser = new HttpClient { BaseAddress = new Uri($"http://{service.Address}") };
        browser.DefaultRequestHeaders.Authorization = new("Basic", Convert.ToBase64String("guest:guest"u8));
        browser.DefaultRequestHeaders.Add("Sec-Fetch-Site", site);

        using HttpResponseMessage response = await browser.GetAsync("/api/whoami", TestContext.Current.CancellationToken);

        ((int)response.StatusCode).ShouldBe(status);
    }

    [Theory]
    [InlineData("POST", "/v1/queues/jobs/messages")]
    [InlineData("GET", "/message/jobs")]
    public async Task A_page_of_another_web_site_cannot_use_the_other_APIs_either(string method, string path)
    {
        await using Service service = await StartAsync();
        using var browser = new HttpClient { BaseAddress = new Uri($"http://{service.Address}") };
        using var request = new HttpRequestMessage(new HttpMethod(method), path);
        request.Headers.Add("Sec-Fetch-Site", "cross-site");

        using HttpResponseMessage response = await browser.SendAsync(request, TestContext.Current.CancellationToken);

        ((int)response.StatusCode).ShouldBe(403);
    }

    [Fact]
    public async Task A_queue_is_declared_once_and_deleted()
    {
        await using Service service = await StartAsync();
        const string Settings =
            """{"durable":true,"arguments":{"x-message-ttl":60000,"x-max-length":5,"x-queue-type":"quorum"}}""";
        (await service.Put(Queue, Settings)).ShouldRespond(201, "");
        (await service.Put(Queue, Settings)).ShouldRespond(204, "");
        Reply differs = await service.Put(Queue, "{}");
        (differs.Status, differs.Json.GetProperty("error").GetString()).ShouldBe((400, "bad_request"));

        JsonElement queue = (await service.Get(Queue)).Json;
        queue.GetProperty("name").GetString().ShouldBe("jobs");
        queue.GetProperty("vhost").GetString().ShouldBe("/");
        queue.GetProperty("arguments").GetRawText()
            .ShouldBe("""{"x-message-ttl":60000,"x-max-length":5,"x-queue-type":"quorum"}""");
        (await service.Put(Queue, Settings.Replace("true", "false", StringComparison.Ordinal))).Status.ShouldBe(400);
        queue.GetProperty("effective_policy_definition").ValueKind.ShouldBe(JsonValueKind.Object);

        (await Delete(service, Queue)).ShouldRespond(204, "");
        Reply missing = await Delete(service, Queue);
        (missing.Status, missing.Json.GetProperty("error").GetString()).ShouldBe((404, "not_found"));
        (await service.Get("/api/queues/nope/jobs")).Status.ShouldBe(404);
        (await service.Get("/api/nope")).Json.GetProperty("error").GetString().ShouldBe("not_found");
        (await service.Put(Queue, """{"arguments":{"x-message-ttl":"a"}}""")).Json.GetProperty("reason").GetString()!
            .ShouldContain("x-message-ttl");
    }

    [Theory]
    [InlineData("ack_requeue_true", 1)]
    [InlineData("ack_requeue_false", 0)]
    [InlineData("reject_requeue_true", 1)]
    [InlineData("reject_requeue_false", 0)]
    public async Task A_message_can_be_read_and_left_in_its_queue(string mode, int left)
    {
        await using Service service = await StartAsync();
        await service.Put(Queue);
        const string Message = """
            {"properties":{"delivery_mode":2,"headers":{"size":1,"tags":[1,"x"]}},
            "routing_key":"jobs","payload":"/wE=","payload_encoding":"base64"}
            """;
        (await service.Post("/api/exchanges/%2F/amq.default/publish", Message)).ShouldRespond(200, """{"routed":true}""");
        (await service.Post("/api/exchanges/%2F/amq.default/publish", Message.Replace("jobs", "none", StringComparison.Ordinal)))
            .ShouldRespond(200, """{"routed":false}""");

        Reply got = await service.Post(Queue + "/get", $$"""{"count":5,"ackmode":"{{mode}}","encoding":"auto"}""");

        got.ShouldRespond(
            200,
            """[{"payload_bytes":2,"redelivered":false,"exchange":"","routing_key":"jobs","message_count":0,"properties":"""
            + """{"headers":{"size":1,"tags":[1,"x"]},"delivery_mode":2},"payload":"/wE=","payload_encoding":"base64"}]""");
        (await service.Get(Queue)).Json.GetProperty("messages").GetInt32().ShouldBe(left);
        (await Delete(service, Queue + "/contents")).Status.ShouldBe(204);
        (await service.Get(Queue)).Json.GetProperty("messages").GetInt32().ShouldBe(0);
    }

    [Fact]
    public async Task A_get_says_after_each_message_how_many_are_left()
    {
        await using Service service = await StartAsync(Service.SmallLimits);
        await service.Put(Queue);
        await service.Post("/v1/queues/jobs/messages", """{"messages":[{"body":"1"},{"body":"2"},{"body":"3"},{"body":"4"}]}""");

        Reply reply = await service.Post(Queue + "/get", """{"count":2,"ackmode":"ack_requeue_true"}""");

        reply.Json.EnumerateArray().Select(message => message.GetProperty("message_count").GetInt32()).ShouldBe([3, 2]);
    }

    [Fact, Slow]
    public async Task A_get_returns_as_many_messages_as_it_asks_for_or_is_refused()
    {
        await using Service service = await StartAsync(Service.SmallLimits with { MaxMessages = 2_000 });
        await service.Put(Queue);
        for (int sent = 0; sent < 1_001; sent++)
        {
            await service.Post("/api/exchanges/%2F/amq.default/publish", """{"routing_key":"jobs","payload":"1"}""");
        }

        Task<Reply> GetAsync(int count) =>
            service.Post(Queue + "/get", $$"""{"count":{{count}},"ackmode":"ack_requeue_false"}""");

        (await GetAsync(5_000)).Status.ShouldBe(400);
        (await GetAsync(0)).Status.ShouldBe(400);
        (await GetAsync(1)).Json.GetArrayLength().ShouldBe(1);
        (await GetAsync(5_000)).Json.GetArrayLength().ShouldBe(1_000);
    }

    [Fact]
    public async Task A_list_has_the_pages_order_and_columns_that_a_client_wants()
    {
        await using Service service = await StartAsync();
        foreach (string name in new[] { "b", "a", "ab" })
        {
            await service.Put("/api/queues/%2F/" + name);
        }

        await service.Post("/api/exchanges/%2F/amq.default/publish", """{"routing_key":"a","payload":"1"}""");

        (await service.Get("/api/queues?columns=name")).ShouldRespond(200, """[{"name":"a"},{"name":"ab"},{"name":"b"}]""");
        (await service.Get("/api/queues?columns=name,message_stats.publish&sort=messages&sort_reverse=true")).Json[0].GetRawText()
            .ShouldBe("""{"name":"a","message_stats":{"publish":1}}""");
        (await service.Get("/api/queues/%2F?page=2&page_size=1&name=%5Ea&use_regex=true&columns=name")).ShouldRespond(
            200,
            """{"filtered_count":2,"item_count":1,"page":2,"page_count":2,"page_size":1,"total_count":3"""
            + ""","items":[{"name":"ab"}]}""");
        (await service.Get("/api/queues?page=9")).Status.ShouldBe(400);
    }

    [Fact]
    public async Task A_pattern_for_a_list_that_could_be_costly_is_refused()
    {
        await using Service service = await Service.StartAsync(new EngineLimits());
        service.Login = "guest:guest";
        await service.Put("/api/queues/%2F/a");
        (string, string)[] patterns =
        [
            ("(.{0,30}a.{0,30}){30}x", "too large"), ("(z?){20000000}", "too large"), ("(((z?){50}){50,}){1,50}", "too large"),
            ("(?x)a", "(?x is not supported"), ("(", "a ( has no )"),
        ];

        foreach ((string pattern, string why) in patterns)
        {
            Reply reply = await service.Get($"/api/queues?use_regex=true&name={Uri.EscapeDataString(pattern)}");

            reply.Status.ShouldBe(400, pattern);
            reply.Body.ShouldContain(why);
        }
    }

    [Fact, Slow]
    public async Task A_costly_pattern_for_a_list_is_refused()
    {
        await using Service service = await Service.StartAsync(new EngineLimits());
        service.Login = "guest:guest";
        for (int i = 0; i < 80; i++)
        {
            await service.Put($"/api/queues/%2F/{new string('a', 250)}{i}");
        }

        Reply reply = await service.Get($"/api/queues?use_regex=true&name={Uri.EscapeDataString("(a?){1000}-")}");

        reply.Status.ShouldBe(400);
        reply.Body.ShouldContain(Wording.Of("needs too much time for this list"));
        (await service.Get($"/api/queues?use_regex=true&name={Uri.EscapeDataString("(a|a?)+[^a-z0-9]")}"))
            .ShouldRespond(200, "[]");
    }

    [Theory]
    [InlineData("^(?:orders|shard)-")]
    [InlineData(@"(?i)^Shard-\d{2}$")]
    [InlineData(".*?-07")]
    [InlineData(@"^(?!other)\w+?-[[:digit:]]{1,255}(?<!\.dlq)$")]
    public async Task A_usual_pattern_filters_a_list(string pattern)
    {
        await using Service service = await Service.StartAsync(new EngineLimits());
        service.Login = "guest:guest";
        await service.Put("/api/queues/%2F/shard-07");
        await service.Put("/api/queues/%2F/other");

        (await service.Get($"/api/queues?columns=name&use_regex=true&name={Uri.EscapeDataString(pattern)}"))
            .ShouldRespond(200, """[{"name":"shard-07"}]""");
    }

    [Fact]
    public async Task A_pattern_and_the_columns_of_a_list_have_a_limited_length()
    {
        await using Service service = await StartAsync();

        (await service.Get($"/api/queues?use_regex=true&name={new string('a', 512)}")).Status.ShouldBe(200);
        (await service.Get($"/api/queues?use_regex=true&name={new string('a', 513)}")).Status.ShouldBe(400);
        (await service.Get($"/api/queues?columns={string.Join(',', Enumerable.Range(0, 64))}")).Status.ShouldBe(200);
        (await service.Get($"/api/queues?columns={string.Join(',', Enumerable.Range(0, 65))}")).Status.ShouldBe(400);
    }

    [Fact]
    public async Task A_binding_with_too_large_arguments_is_refused()
    {
        await using Service service = await StartAsync();
        await service.Put(Queue);
        string body = $$$"""{"arguments":{"numbers":[{{{string.Join(',', new int[4_000])}}}]}}""";

        (await service.Post("/api/bindings/%2F/e/amq.headers/q/jobs", body)).Status.ShouldBe(400);
    }

    [Fact]
    public async Task A_binding_is_found_by_its_key()
    {
        await using Service service = await StartAsync();
        const string Between = "/api/bindings/%2F/e/news/q/jobs";
        await service.Put(Queue);
        (await service.Put("/api/exchanges/%2F/news", """{"type":"topic","arguments":{"alternate-exchange":"amq.fanout"}}"""))
            .Status.ShouldBe(201);
        (await service.Put("/api/exchanges/%2F/news", """{"type":"fanout"}""")).Status.ShouldBe(400);
        (await service.Post(Between, """{"routing_key":"a.*"}""")).Header("Location").ShouldBe("jobs/a.%252A");
        await service.Post(Between, """{"routing_key":"b","arguments":{"size":1}}""");

        (await service.Get(Between + "/a.%252A")).ShouldRespond(
            200,
            """{"source":"news","vhost":"/","destination":"jobs","destination_type":"queue","routing_key":"a.*","arguments":{}"""
            + ""","properties_key":"a.%2A"}""");
        (await Delete(service, Between + "/a.%2A")).Status.ShouldBe(204);
        (await service.Get(Between + "?columns=routing_key,arguments")).ShouldRespond(
            200, """[{"routing_key":"b","arguments":{"size":1}}]""");
        (await service.Get(Queue + "/bindings?columns=source")).ShouldRespond(200, """[{"source":""},{"source":"news"}]""");
    }

    [Fact]
    public async Task A_policy_removes_the_limit_of_deliveries()
    {
        await using Service service = await StartAsync();
        await service.Put(Queue, """{"durable":true,"arguments":{"x-queue-type":"quorum"}}""");
        (await service.Get(Queue)).Json.GetProperty("delivery_limit").GetInt32().ShouldBe(20);

        (await service.Put(
            "/api/policies/%2F/unlimited",
            """{"pattern":"^jobs$","definition":{"delivery-limit":-1}"""
            + ""","apply-to":"quorum_queues","priority":100}"""))
            .Status.ShouldBe(201);

        JsonElement queue = (await service.Get(Queue)).Json;
        (queue.GetProperty("policy").GetString(), queue.GetProperty("delivery_limit").GetInt32()).ShouldBe(("unlimited", -1));
        queue.GetProperty("effective_policy_definition").GetRawText().ShouldBe("""{"delivery-limit":-1}""");
        (await service.Get("/api/policies")).ShouldRespond(
            200,
            """[{"vhost":"/","name":"unlimited","pattern":"^jobs$","apply-to":"quorum_queues","definition":"""
            + """{"delivery-limit":-1},"priority":100}]""");
        (await service.Put("/api/policies/%2F/other", """{"pattern":"a","definition":{"federation-upstream":"x"}}"""))
            .Status.ShouldBe(400);
    }

    [Fact]
    public async Task A_virtual_host_is_deleted_with_its_queues()
    {
        await using Service service = await StartAsync();
        (await service.Put("/api/vhosts/test")).Status.ShouldBe(201);
        (await service.Put("/api/vhosts/test")).Status.ShouldBe(204);
        (await service.Put("/api/permissions/test/guest", """{"configure":".*","write":".*","read":".*"}"""))
            .Status.ShouldBe(204);
        await service.Put("/api/queues/test/jobs");
        (await service.Get("/api/queues/%2F")).ShouldRespond(200, "[]");

        (await Delete(service, "/api/vhosts/test")).Status.ShouldBe(204);

        (await service.Get("/api/vhosts?columns=name")).ShouldRespond(200, """[{"name":"/"}]""");
        (await Delete(service, "/api/vhosts/%2F")).Status.ShouldBe(400);
    }

    [Fact]
    public async Task Definitions_lead_to_the_same_queues_on_another_cluster()
    {
        await using Service first = await StartAsync();
        await first.Put("/api/vhosts/test");
        await first.Put("/v1/queues/jobs?vhost=test", """{"deadLetterExchange":"dead","maxFailures":4}""");
        await first.Put("/api/exchanges/test/dead", """{"type":"headers"}""");
        await first.Post("/api/bindings/test/e/dead/q/jobs", """{"arguments":{"x-match":"any","size":1}}""");
        await first.Put(
            "/api/policies/test/short", """{"pattern":"^j","definition":{"max-length":7,"overflow":"reject-publish"}}""");
        await first.Put("/v1/policies/slow?vhost=test", """{"pattern":"^j","settings":{"retryFactor":3}}""");
        string definitions = (await first.Get("/api/definitions")).Body;

        await using Service second = await StartAsync();
        (await second.Post("/api/definitions", definitions)).Status.ShouldBe(204);
        (await second.Post("/api/definitions", definitions)).Status.ShouldBe(204);

        (await second.Get("/api/definitions")).Body.ShouldBe(definitions);
        definitions.ShouldContain("x-match");
        definitions.ShouldContain("""{"maxFailures":4,"deadLetterQueue":null,"deadLetterExchange":"dead",""");
        (await first.Get("/api/definitions")).Json.GetProperty("policies").GetRawText()
            .ShouldNotContain("slow", customMessage: "RabbitMQ refuses a policy without a setting");
        (await second.Post("/api/definitions", """{"queues":[{"name":"a","vhost":"nope"}]}""")).Status.ShouldBe(400);
    }

    [Fact]
    public async Task Frameworks_find_the_version_and_the_features_that_they_need()
    {
        await using Service service = await StartAsync();

        JsonElement overview = (await service.Get("/api/overview")).Json;

        Version.Parse(overview.GetProperty("rabbitmq_version").GetString()!).ShouldBeGreaterThan(new Version(3, 10));
        overview.GetProperty("product_name").GetString().ShouldBe("RaftMQ");
        (await service.Get("/api/feature-flags")).Body.ShouldContain("""{"name":"stream_queue","state":"enabled",""");
        (await service.Get("/api/nodes?columns=name,running")).Json[0].GetRawText()
            .ShouldBe("""{"name":"raftmq@1","running":true}""");
        (await service.Get("/api/aliveness-test/%2F")).ShouldRespond(200, """{"status":"ok"}""");
        service.Node.FallBehind();
        (await service.Get("/api/aliveness-test/%2F")).Status.ShouldBe(503);
    }

    private static async Task<Service> StartAsync(EngineLimits? limits = null)
    {
        Service service = await Service.StartAsync(limits);
        service.Login = "guest:guest";
        return service;
    }

    private static Task<Reply> Delete(Service service, string path) =>
        service.Send(HttpMethod.Delete, path, cancellation: TestContext.Current.CancellationToken);
}
