using System.Text.Json;
using RaftMQ.Broker.Security;
using RaftMQ.Contracts;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Settings;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Http.Queues;

/// <summary>The layers of a queue's settings, as the users of both HTTP APIs see them.</summary>
public sealed class OverrideTests
{
    private const string Jobs = "/v1/queues/jobs";
    private const string Declared = "/api/queues/%2F/jobs";
    private const string Declaration = """{"durable":true,"arguments":{"x-max-length":2,"x-message-ttl":9000}}""";

    [Fact]
    public async Task An_override_changes_one_setting_and_not_the_declaration_until_it_is_removed()
    {
        await using Service service = await StartAsync();
        await service.Put(Declared, Declaration);

        await service.Patch(Jobs, """{"maxMessages":3,"timeToLiveMs":null}""");
        await PublishAsync(service, "a", "b", "c", "d");

        (await service.Put(Declared, Declaration)).Status.ShouldBe(204);
        (await service.Get(Declared)).Json.GetProperty("arguments").GetProperty("x-max-length").GetInt32().ShouldBe(2);
        (await service.Delete(Jobs + "/overrides?settings=timeToLiveMs")).Status.ShouldBe(200);
        JsonElement queue = (await service.Get(Jobs)).Json;
        $"{queue.GetProperty("overrides")} {queue.GetProperty("settings").GetProperty("timeToLiveMs")}"
            .ShouldBe("""{"maxMessages":3} 9000""");
        queue.GetProperty("ready").GetInt32().ShouldBe(3, "the queue still drops its head");

        (await service.Delete(Jobs + "/overrides")).Status.ShouldBe(200);
        (await service.Get(Jobs)).Json.TryGetProperty("overrides", out _).ShouldBeFalse();
        (await service.BodiesOf(Jobs)).ShouldBe(["c", "d"]);
        (await service.Delete(Jobs + "/overrides?settings=maxLength")).ShouldBeProblem(Reason.BadValue, "maxMessages");
    }

    [Fact]
    public async Task Each_value_names_its_layer_and_a_capped_override_is_reported()
    {
        await using Service service = await StartAsync();
        await service.Put(Declared, Declaration);
        await service.Put("/v1/policies/p", """{"pattern":"^j","settings":{"maxFailures":7,"retryDelayMs":5}}""");
        await service.Put("/api/operator-policies/%2F/cap", """{"pattern":"^j","definition":{"max-length-bytes":100}}""");

        Reply changed = await service.Patch(Jobs, """{"maxFailures":9,"maxBytes":500}""");

        changed.ShouldRespond(200, """{"queue":"jobs","capped":{"maxBytes":100}}""");
        (await service.Get(Jobs + "?diagnose=true")).Json.GetProperty("diagnosis").GetProperty("origins").EnumerateObject()
            .Select(origin => $"{origin.Name} {origin.Value}").ShouldBe(
            [
                "maxFailures override", "retryDelayMs policy", "timeToLiveMs argument", "maxMessages argument",
                "maxBytes operator-policy",
            ]);
    }

    [Fact]
    public async Task Presets_and_overrides_travel_in_definitions()
    {
        await using Service first = await StartAsync();
        await using Service second = await StartAsync();
        await first.Put(Declared, Declaration);
        await first.Patch(Jobs, """{"maxMessages":null,"deadLetterQueue":"own"}""");
        await first.Put("/v1/queues/own", """{"type":"quorum","maxFailures":3}""");
        const string OwnArgument = """{"durable":true,"arguments":{"x-queue-type":"quorum","x-retry-delay":7}}""";
        (await first.Put("/api/queues/%2F/own", OwnArgument)).Status.ShouldBe(204);
        (await first.Get("/v1/queues/own")).Body.ShouldContain("\"retryDelayMs\":7,");

        (await second.Post("/api/definitions", (await first.Get("/api/definitions")).Body)).Status.ShouldBe(204);

        foreach (string queue in (string[])[Jobs, "/v1/queues/own"])
        {
            (await second.Get(queue)).Body.ShouldBe((await first.Get(queue)).Body);
        }

        (await second.Put(Declared, Declaration)).Status.ShouldBe(204);
    }

    [Theory]
    [InlineData(QueueType.Quorum, "", "quorum", "quorum")]
    [InlineData(QueueType.Quorum, "?defaultQueueType=classic", "classic", "classic")]
    [InlineData(QueueType.Classic, "?defaultQueueType=stream", "stream", "classic")]
    public async Task A_new_queue_has_the_default_type_but_a_topic_is_never_a_stream(
        QueueType ofNode, string ofHost, string ofQueue, string ofTopic)
    {
        await using Service service = await StartAsync(ofNode);
        (await service.Put("/v1/vhosts/%2F" + ofHost)).Status.ShouldBe(200);

        await service.Put(Jobs);
        await service.Put("/api/queues/%2F/declared", """{"durable":true}""");
        await service.PutTopic("""{"topic":"topic"}""");

        (await service.Get("/v1/queues")).Json.GetProperty("queues").EnumerateArray()
            .Select(queue => $"{queue.GetProperty("queue")} {queue.GetProperty("type")}")
            .ShouldBe([$"declared {ofQueue}", $"jobs {ofQueue}", $"topic {ofTopic}"], ignoreOrder: true);
        (await service.Put(Jobs, $$"""{"type":"{{(ofQueue == "classic" ? "quorum" : "classic")}}"}"""))
            .ShouldBeProblem(Reason.SettingsDiffer, $"has the type {ofQueue}");
    }

    [Theory]
    [InlineData("classic", """{"groupByRoutingKey":true}""", "needs maxPerGroup")]
    [InlineData("classic", """{"overflow":"reject-and-dead-letter"}""", "needs a dead-letter")]
    [InlineData("classic", """{"retryDelayMs":0,"delayedReturns":"all"}""", "needs a retry delay")]
    [InlineData("classic", """{"retryDelayMs":3600000,"maxRetryDelayMs":600000}""", "maxRetryDelayMs")]
    [InlineData("classic", """{"isolatePoison":true,"maxFailures":0}""", "needs maxFailures")]
    [InlineData("quorum", """{"maxPriority":5}""", "32 priorities")]
    [InlineData("stream", """{"maxFailures":5}""", "a stream does not have")]
    public async Task A_setting_that_cannot_act_is_refused(string type, string settings, string reason)
    {
        await using Service service = await StartAsync();

        (await service.Put(Jobs, $$"""{"type":"{{type}}",{{settings[1..]}}""")).ShouldBeProblem(Reason.BadValue, reason);
        (await service.Put(Jobs, $$"""{"type":"{{type}}"}""")).Status.ShouldBe(201);
        (await service.Patch(Jobs, settings)).ShouldBeProblem(Reason.BadValue, reason);
    }

    [Theory]
    [InlineData("""{"retryDelayMs":5000}""", 600_000)]
    [InlineData("""{"retryDelayMs":3600000}""", 3_600_000)]
    [InlineData("""{"retryFactor":1}""", 600_000)]
    [InlineData("""{"retryFactor":2}""", EngineLimits.MaxDelayMs)]
    [InlineData("""{"retryFactor":null}""", EngineLimits.MaxDelayMs)]
    [InlineData("""{"retryFactor":2,"maxRetryDelayMs":7000}""", 7_000)]
    public async Task A_queue_shows_the_maximum_of_the_retry_delay_that_is_in_force(string settings, long maxMs)
    {
        await using Service service = await StartAsync();
        await service.Put(Jobs, settings);

        JsonElement shown = (await service.Get(Jobs)).Json.GetProperty("settings");

        shown.GetProperty("maxRetryDelayMs").GetInt64().ShouldBe(maxMs);
        (await service.Put(Jobs, $"{shown}")).Status.ShouldBe(200);
    }

    [Fact]
    public async Task A_change_is_refused_if_an_earlier_override_could_no_longer_act()
    {
        await using Service service = await StartAsync();
        await service.Put(Jobs, """{"maxPerGroup":1,"groupByRoutingKey":true}""");

        (await service.Patch(Jobs, """{"maxPerGroup":0}""")).ShouldBeProblem(Reason.BadValue, "groupByRoutingKey needs");
        (await service.Patch(Jobs, """{"maxPerGroup":0,"groupByRoutingKey":false,"maxFailures":0}""")).Status.ShouldBe(200);
    }

    [Theory]
    [InlineData("delayMs")]
    [InlineData("priority")]
    [InlineData("timeToLiveMs")]
    public async Task A_message_for_a_stream_is_refused_with_an_option_that_cannot_act(string option)
    {
        await using Service service = await StartAsync();
        await service.Put(Jobs, """{"type":"stream"}""");

        Reply refused = await service.Post(Jobs + "/messages", $$"""{"body":"m","{{option}}":5}""");

        refused.ShouldBeProblem(Reason.BadValue, "no delay, priority, key or time to live");
        (await service.Get(Jobs)).Json.GetProperty("published").GetInt32().ShouldBe(0);
    }

    [Theory]
    [InlineData("""{"body":"m","group":"anna"}""", "--max-per-group")]
    [InlineData("""{"body":"m","priority":1}""", "--max-priority")]
    [InlineData("""{"body":"m","deduplicationId":""}""", "deduplicationId is empty")]
    public async Task A_queue_of_AMQP_refuses_an_option_that_it_would_ignore(string message, string advice)
    {
        await using Service service = await StartAsync();
        await service.Put(Declared, "{}");

        Reply refused = await service.Post(Jobs + "/messages", message);

        refused.ShouldBeProblem(Reason.BadValue, advice);
    }

    [Fact]
    public async Task The_diagnosis_names_what_the_management_API_has_accepted_without_effect()
    {
        await using Service service = await StartAsync();
        await service.Put("/api/queues/%2F/log", """{"durable":true,"arguments":{"x-queue-type":"stream"}}""");
        await service.Post(
            "/api/exchanges/%2F/amq.default/publish", """{"properties":{"priority":3},"routing_key":"log","payload":"m"}""");

        Reply declared = await service.Put(Declared, """{"arguments":{"x-group-by-routing-key":true}}""");

        declared.Header("RaftMQ-Warning").ShouldNotBeNull().ShouldContain("groupByRoutingKey (it needs maxPerGroup)");
        (await service.Get(Jobs + "?diagnose=true")).Body.ShouldContain("it needs maxPerGroup");
        (await service.Get("/v1/queues/log?diagnose=true")).Body.ShouldContain("the delay, priority or time to live");
    }

    [Fact]
    public async Task The_diagnosis_names_a_group_until_the_queue_has_groups()
    {
        const string Named = "the group of a message (it needs maxPerGroup)";
        await using Service service = await StartAsync();
        await service.Put(Jobs);

        await PublishAsRabbitMqAsync(service, """{"headers":{"topic":"x-group-id"}}""");
        (await service.Get(Jobs + "?diagnose=true")).Body.ShouldNotContain(Named);
        await PublishAsRabbitMqAsync(service, """{"headers":{"x-group-id":"order-7"}}""");
        (await service.Get(Jobs + "?diagnose=true")).Body.ShouldContain(Named);
        await service.Patch(Jobs, """{"maxPerGroup":1}""");
        (await service.Get(Jobs + "?diagnose=true")).Body.ShouldNotContain(Named);
    }

    [Fact]
    public async Task The_diagnosis_names_a_priority_until_the_queue_has_priorities()
    {
        const string Named = "the priority of a message (it needs maxPriority)";
        await using Service service = await StartAsync();
        await service.Put(Jobs);

        await PublishAsRabbitMqAsync(service, """{"priority":0}""");
        (await service.Get(Jobs + "?diagnose=true")).Body.ShouldNotContain(Named);
        await PublishAsRabbitMqAsync(service, """{"priority":1}""");
        (await service.Get(Jobs + "?diagnose=true")).Body.ShouldContain(Named);
        await service.Patch(Jobs, """{"maxPriority":5}""");
        (await service.Get(Jobs + "?diagnose=true")).Body.ShouldNotContain(Named);
    }

    [Fact]
    public async Task The_placement_tag_of_a_policy_is_named_as_having_no_effect()
    {
        const string Policy = """{"pattern":"^j","definition":{"member-placement-tag":"zone"}}""";
        await using Service service = await StartAsync();

        Reply accepted = await service.Put("/api/policies/%2F/p", Policy);

        accepted.Status.ShouldBe(201);
        accepted.Header("RaftMQ-Warning").ShouldNotBeNull().ShouldContain("member-placement-tag");
    }

    [Fact]
    public async Task An_own_argument_with_an_invalid_value_is_named_until_a_declaration_corrects_it()
    {
        await using Service service = await StartAsync();

        Reply first = await service.Put(Declared, """{"arguments":{"x-retry-delay":"5s"}}""");
        string diagnosis = (await service.Get(Jobs + "?diagnose=true")).Body;
        Reply second = await service.Put(Declared, """{"arguments":{"x-retry-delay":7}}""");

        first.Header("RaftMQ-Warning").ShouldNotBeNull().ShouldContain("x-retry-delay (use a whole number");
        diagnosis.ShouldContain("x-retry-delay (use a whole number");
        second.Header("RaftMQ-Warning").ShouldBeNull();
        (await service.Get(Jobs)).Body.ShouldContain("\"retryDelayMs\":7,");
    }

    [Fact]
    public async Task Looking_with_the_management_API_neither_delays_nor_parks_a_message()
    {
        await using Service service = await StartAsync();
        await service.Put(Jobs, """{"maxFailures":2}""");
        await PublishAsync(service, "m");

        for (int i = 0; i < 3; i++)
        {
            (await service.Post(Declared + "/get", """{"count":1,"ackmode":"ack_requeue_true","encoding":"auto"}"""))
                .Json.GetArrayLength().ShouldBe(1);
        }
    }

    private static async Task<Service> StartAsync(QueueType type = QueueType.Classic)
    {
        var access = new AccessOptions { Policy = AccessPolicy.ForDevelopment, DefaultQueueType = type };
        Service service = await Service.StartAsync(new EngineLimits(), access: access);
        service.Login = "guest:guest";
        return service;
    }

    private static async Task PublishAsync(Service service, params string[] bodies)
    {
        foreach (string body in bodies)
        {
            (await service.Post(Jobs + "/messages", $$"""{"body":"{{body}}"}""")).Status.ShouldBe(200);
        }
    }

    private static Task<Reply> PublishAsRabbitMqAsync(Service service, string properties) => service.Post(
        "/api/exchanges/%2F/amq.default/publish", $$"""{"properties":{{properties}},"routing_key":"jobs","payload":"m"}""");
}
