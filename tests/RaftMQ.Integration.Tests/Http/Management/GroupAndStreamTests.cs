using System.Text.Json;
using RaftMQ.Queues.Limits;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Http.Management;

/// <summary>Groups and streams in the management API and in definitions.</summary>
public sealed class GroupAndStreamTests : IAsyncLifetime
{
    private const string Definitions = "/api/definitions";

    private Service _service = null!;

    public async ValueTask InitializeAsync() => _service = await StartAsync();

    public ValueTask DisposeAsync() => _service.DisposeAsync();

    [Fact]
    public async Task A_file_makes_streams_by_argument_and_by_default_and_their_policy_applies()
    {
        Reply imported = await _service.Post(Definitions, """
            {"vhosts":[{"name":"logs","metadata":{"default_queue_type":"stream"}}],
             "policies":[{"name":"p","pattern":"","apply-to":"streams","definition":{"max-age":"1h"}}],
             "queues":[{"name":"a","arguments":{"x-queue-type":"stream"}},{"name":"b"},{"name":"c","vhost":"logs"}]}
            """);

        (imported.Status, imported.Header("RaftMQ-Warning")).ShouldBe((204, null));
        (await _service.Get("/api/queues")).Json.EnumerateArray()
            .Select(queue => $"{queue.GetProperty("type")} {queue.GetProperty("policy")}")
            .ShouldBe(["stream p", "classic ", "stream "]);
        (await _service.Get("/v1/queues/a")).Body.ShouldContain("\"timeToLiveMs\":3600000");
    }

    [Fact]
    public async Task Streams_and_groups_survive_an_export_that_has_only_arguments_which_RabbitMQ_accepts()
    {
        await _service.Put("/api/vhosts/%2F", """{"default_queue_type":"stream"}""");
        await _service.Put("/v1/queues/a", """{"stream":true,"timeToLiveMs":1500,"maxMessages":7,"maxBytes":900}""");
        await _service.Put("/api/queues/%2F/b", """{"durable":true,"arguments":{"x-max-age":"7D"}}""");
        (await _service.Patch("/v1/queues/b", """{"maxMessages":5}""")).Status.ShouldBe(200);
        await _service.Put("/v1/queues/c", """{"type":"quorum","maxPerGroup":2,"groupByRoutingKey":true}""");
        await _service.Put("/api/queues/%2F/d", """{"arguments":{"x-max-per-group":3}}""");
        (await _service.Put("/api/policies/%2F/p", """{"pattern":"d","definition":{"max-per-group":1}}""")).Status.ShouldBe(201);
        await using Service second = await StartAsync();

        Reply export = await _service.Get(Definitions);
        await second.Post(Definitions, export.Body);

        export.Json.GetProperty("queues").EnumerateArray().Select(queue => $"{queue.GetProperty("arguments")}").ShouldBe(
            [
                """{"x-queue-type":"stream"}""",
                """{"x-max-age":"7D","x-queue-type":"stream"}""",
                """{"x-queue-type":"quorum"}""",
                """{"x-max-per-group":3,"x-queue-type":"classic"}""",
            ]);
        export.Json.GetProperty("policies").GetArrayLength().ShouldBe(0);
        (await second.Get(Definitions)).Body.ShouldBe(export.Body);
        foreach (char queue in "abcd")
        {
            (await second.Get($"/v1/queues/{queue}")).Body.ShouldBe((await _service.Get($"/v1/queues/{queue}")).Body);
        }

        (await _service.Post(Definitions, export.Body)).Header("RaftMQ-Warning").ShouldBeNull();
    }

    [Theory]
    [InlineData("""{"name":"a","arguments":{"x-queue-type":"stream"},"raftmq_overrides":{"maxPerGroup":1}}""", "maxPerGroup")]
    [InlineData("""{"name":"a","raftmq_overrides":{"stream":true}}""", "type is fixed")]
    [InlineData("""{"name":"a","arguments":{"x-queue-type":"stream","x-max-age":"soon"}}""", "x-max-age")]
    public async Task A_wrong_stream_refuses_the_file_before_any_change(string queue, string reason)
    {
        Reply refused = await _service.Post(Definitions, $$"""{"queues":[{"name":"fine"},{{queue}}]}""");

        (refused.Status, _service.Node.Submitted.Count).ShouldBe((400, 0));
        refused.Body.ShouldContain(reason);
    }

    [Fact]
    public async Task A_policy_for_streams_that_cannot_apply_gets_a_warning() =>
        (await _service.Put("/api/policies/%2F/p", """{"pattern":"","apply-to":"streams","definition":{"message-ttl":1}}"""))
            .Header("RaftMQ-Warning")
            .ShouldBe("policy 'p': does not apply to streams, because they do not support one of its keys");

    [Fact]
    public async Task Blocked_messages_count_as_ready()
    {
        await _service.Put("/v1/queues/a", """{"maxPerGroup":1,"groupByRoutingKey":true}""");
        await _service.Post("/v1/queues/a/messages", """{"messages":[{"body":"1"},{"body":"2"},{"body":"3"}]}""");

        JsonElement[] views =
        [
            (await _service.Get("/api/queues/%2F/a")).Json, (await _service.Get("/api/vhosts/%2F")).Json,
            (await _service.Get("/api/overview")).Json.GetProperty("queue_totals"),
        ];

        views.Select(view => $"{view.GetProperty("messages")} {view.GetProperty("messages_ready")}")
            .ShouldBe(["3 3", "3 3", "3 3"]);
        views[0].GetProperty("messages_blocked").GetInt32().ShouldBe(2);
    }

    [Fact]
    public async Task A_stream_refuses_a_get_of_the_management_API_and_of_the_course_API()
    {
        await _service.Put("/v1/queues/a", """{"stream":true}""");
        await _service.PutMessage("""{"topic":"a","message":"1"}""");

        Reply[] replies = [await _service.Post("/api/queues/%2F/a/get", """{"count":1}"""), await _service.Get("/message/a")];

        replies.Select(reply => $"{reply.Status} {reply.Reason}").ShouldBe(["400 is-stream", "409 is-stream"]);
        replies.ShouldAllBe(reply => reply.Body.Contains("raftmq read", StringComparison.Ordinal));
        (await _service.Get("/api/queues?columns=type,messages")).Body.ShouldBe("""[{"type":"stream","messages":1}]""");
    }

    private static async Task<Service> StartAsync()
    {
        Service service = await Service.StartAsync(EngineLimits.Default);
        service.Login = "guest:guest";
        return service;
    }
}
