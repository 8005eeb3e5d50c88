using System.Text.Json;
using RaftMQ.Contracts;
using RaftMQ.Queues;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Limits;
using RaftMQ.Replica.Requests;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Monitoring.Status;

/// <summary>What the overview and the metrics say about message groups and streams.</summary>
public sealed class GroupAndStreamStatusTests : IAsyncLifetime
{
    private const string Ordered = """{"maxPerGroup":1}""";
    private const string Unlimited = """{"stream":true}""";
    private const int FiveMinutesMs = 300_000;

    private Service _service = null!;

    public async ValueTask InitializeAsync() => _service = await Service.StartAsync(new EngineLimits());

    public ValueTask DisposeAsync() => _service.DisposeAsync();

    [Fact]
    public async Task After_five_minutes_the_blocking_message_is_named_but_not_its_group()
    {
        await FillAsync("old", Ordered, 3);
        JsonElement held = await ReceiveAsync("old");
        await _service.SkipTimeAsync(1_000);
        await FillAsync("young", Ordered, 3);
        await ReceiveAsync("young");
        await _service.SkipTimeAsync(FiveMinutesMs - 1_000);

        OverviewProblem problem = (await ProblemsAsync()).ShouldHaveSingleItem();

        problem.Text.ShouldStartWith(
            "old: 2 messages wait for earlier messages of the same group; the first waits for "
            + $"message {held.GetProperty("id")}, which is unacked at an HTTP client until ");
        $"{problem}".ShouldNotContain("anna");
    }

    [Fact]
    public async Task A_backlog_of_a_group_is_no_problem_while_all_consumers_have_work()
    {
        await FillAsync("busy", Ordered, 2);
        await FillAsync("idle", Ordered, 2);
        await _service.SkipTimeAsync(FiveMinutesMs);
        foreach ((int index, string queue) in new[] { "busy", "idle", "idle" }.Index())
        {
            var subscribe = new Subscribe(QueueName.Of(queue), (uint)index + 1, Session: 1, Prefetch: 5);
            await _service.Node.SubmitAsync(QueueRequest.Of(subscribe), CancellationToken.None);
        }

        JsonElement holder = (await _service.Get("/v1/queues/idle/consumers")).Json.GetProperty("consumers")[0];
        (await ProblemsAsync()).ShouldHaveSingleItem().Text
            .ShouldEndWith($"is unacked at a consumer of node {holder.GetProperty("id").GetString()!.Split('-')[0]}");
    }

    [Fact]
    public async Task A_message_that_keeps_failing_is_reported_beside_ready_messages()
    {
        await FillAsync("jobs", """{"maxPerGroup":1,"retryDelayMs":1000}""", 2);
        await SettleNextAsync("jobs", "fail");
        await _service.SkipTimeAsync(FiveMinutesMs);
        await SettleNextAsync("jobs", "fail");
        await _service.Post("/v1/queues/jobs/messages", """{"body":"other"}""");

        (await ProblemsAsync()).ShouldHaveSingleItem().Text.ShouldMatch("waits for a retry until .* UTC, after 2 failures$");
    }

    [Fact]
    public async Task A_dead_letter_that_cannot_leave_says_why_it_blocks_its_group()
    {
        await FillAsync("jobs", """{"maxPerGroup":1,"deadLetterQueue":"missing","deadLetterStrategy":"at-least-once"}""", 2);
        await SettleNextAsync("jobs", "reject");

        (await _service.Get("/v1/queues/jobs/messages?state=blocking")).Json.GetProperty("messages")[0].GetProperty("why")
            .GetString().ShouldStartWith("is a dead letter whose target is missing or full");
    }

    [Fact]
    public async Task Blocked_messages_are_waiting_but_the_messages_of_a_stream_are_not()
    {
        await FillAsync("jobs", """{"maxPerGroup":1,"maxMessages":1000}""", 1_000);
        await FillAsync("log", """{"stream":true,"maxMessages":1000}""", 1_000);
        await _service.SkipTimeAsync(60_000);

        Overview overview = (await _service.Get("/v1/overview")).Json.Deserialize(OverviewJson.Default.Overview)!;

        overview.Problems.Concat(overview.Notices).Where(each => each.Node is null && each.Code != "blocked")
            .Select(problem => problem.Text).ShouldBe(
        [
            "jobs: the queue is full with 1,000 messages, and refuses new ones; "
                + "the limit is 1,000 messages, set in the settings of the queue",
            "jobs: nobody is receiving, with 1 message ready and 999 blocked",
        ]);
    }

    [Fact, Slow]
    public async Task Only_a_large_growing_stream_needs_retention()
    {
        await FillAsync("finished", Unlimited, 10_000);
        await _service.SkipTimeAsync(3_601_000);
        await FillAsync("growing", Unlimited, 10_000);
        await FillAsync("small", Unlimited, 1);
        await FillAsync("limited", """{"stream":true,"timeToLiveMs":900000}""", 10_000);

        (await ProblemsAsync()).Select(problem => $"{problem.Code} {problem.Queue}").ShouldBe(["no-retention growing"]);
    }

    [Fact]
    public async Task An_overtaken_reader_is_reported_while_its_stream_exists()
    {
        foreach (string queue in (string[])["log", "deleted"])
        {
            await FillAsync(queue, """{"stream":true,"maxMessages":2}""", 6);
            await _service.Post($"/v1/queues/{queue}/read", """{"from":1}""");
        }

        await _service.Delete("/v1/queues/deleted");

        (await ProblemsAsync()).ShouldHaveSingleItem().Text
            .ShouldBe("log: the stream has removed 3 messages before a reader had read them");
    }

    [Fact]
    public async Task Totals_and_metrics_have_blocked_and_stored_messages()
    {
        await FillAsync("jobs", Ordered, 3);
        await FillAsync("log", Unlimited, 5);

        (await _service.Get("/v1/overview")).Json.GetProperty("totals").GetProperty("blocked").GetInt32().ShouldBe(2);
        string[] expected =
        [
            "raftmq_messages{state=\"ready\"} 1", "raftmq_messages{state=\"blocked\"} 2", "raftmq_messages{state=\"stored\"} 5",
        ];
        expected.Except((await _service.Get("/metrics")).Body.Split('\n')).ShouldBeEmpty();
        (await _service.Get("/metrics?queue=*")).Body.Split('\n')
            .Where(line => line.Contains("blocked", StringComparison.Ordinal))
            .ShouldBe(["raftmq_queue_messages{state=\"blocked\",vhost=\"/\",messaging_destination_name=\"jobs\"} 2"]);
    }

    private async Task<OverviewProblem[]> ProblemsAsync() =>
    [
        .. (await _service.Get("/v1/overview")).Json.Deserialize(OverviewJson.Default.Overview)!.Problems
            .Where(problem => problem.Node is null),
    ];

    private async Task FillAsync(string queue, string settings, int count)
    {
        (await _service.Put($"/v1/queues/{queue}", settings)).Status.ShouldBe(201);
        foreach (object[] messages in Enumerable.Repeat<object>(new { body = "m", group = "anna" }, count).Chunk(1_000))
        {
            Reply reply = await _service.Post($"/v1/queues/{queue}/messages", JsonSerializer.Serialize(new { messages }));
            reply.Status.ShouldBe(200);
        }
    }

    private async Task<JsonElement> ReceiveAsync(string queue) =>
        (await _service.Post($"/v1/queues/{queue}/receive", """{"visibilityTimeoutMs":900000}"""))
            .Json.GetProperty("messages")[0];

    private async Task SettleNextAsync(string queue, string outcome)
    {
        JsonElement[] receipts = [(await ReceiveAsync(queue)).GetProperty("receipt")];
        await _service.Post($"/v1/queues/{queue}/settle", JsonSerializer.Serialize(new { outcome, receipts }));
    }
}
