using System.Text.Json;
using RaftMQ.Contracts;
using RaftMQ.Queues;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Limits;
using RaftMQ.Replica.Requests;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Http.Messages;

/// <summary>What becomes of received messages: <c>POST /v1/queues/{queue}/settle</c>.</summary>
public sealed class SettlementTests
{
    private const string Jobs = "/v1/queues/jobs";

    [Fact]
    public async Task A_message_that_is_not_settled_in_time_returns_after_the_retry_delay_and_counts_a_failure()
    {
        await using Service service = await Service.StartAsync();
        await ReceiveOneAsync(service, """{"visibilityTimeoutMs":5000}""");

        await service.SkipTimeAsync(4_999);
        (await service.Get(Jobs)).Json.GetProperty("unacked").GetInt32().ShouldBe(1);
        await service.SkipTimeAsync(1);
        (await service.Get(Jobs)).Json.GetProperty("delayed").GetInt32().ShouldBe(1);
        await service.SkipTimeAsync(999);
        (await service.Get(Jobs)).Json.GetProperty("delayed").GetInt32().ShouldBe(1);
        await service.SkipTimeAsync(251);

        JsonElement message = (await service.Post(Jobs + "/receive")).Json.GetProperty("messages")[0];
        (message.GetProperty("failures").GetInt32(), message.GetProperty("redelivered").GetBoolean()).ShouldBe((1, true));
    }

    [Fact]
    public async Task A_message_that_has_failed_too_often_is_parked_until_the_queue_is_redriven()
    {
        await using Service service = await Service.StartAsync();
        string receipt = await ReceiveOneAsync(service, settings: """{"maxFailures":2,"retryDelayMs":0}""");
        await SettleAsync(service, "fail", "", receipt);
        await SettleAsync(service, "fail", "", await ReceiveAgainAsync(service));

        (await service.Get(Jobs)).Json.GetProperty("parked").GetInt32().ShouldBe(1);
        (await service.BodiesOf(Jobs)).ShouldBeEmpty();
        Reply redriven = await service.Post(Jobs + "/redrive");

        (redriven.Status, redriven.Body).ShouldBe((200, """{"messages":1}"""));
        JsonElement message = (await service.Post(Jobs + "/receive")).Json.GetProperty("messages")[0];
        message.GetProperty("failures").GetInt32().ShouldBe(0);
    }

    [Fact]
    public async Task A_parked_message_shows_the_notes_of_its_settlements_also_as_headers()
    {
        await using Service service = await Service.StartAsync();
        await SettleWithNotesAsync(service, "release", """{"x-try":1,"x-host":"a"}""", await ReceiveOneAsync(service));
        await SettleWithNotesAsync(service, "reject", """{"x-try":2}""", await ReceiveAgainAsync(service));

        JsonElement parked = (await service.Get(Jobs + "/messages?state=parked")).Json.GetProperty("messages")[0];

        parked.GetProperty("notes").GetRawText().ShouldBe("""{"x-host":"a","x-try":2}""");
        parked.GetProperty("headers").GetRawText().ShouldBe("""{"x-host":"a","x-try":2}""");
    }

    [Theory]
    [InlineData("ack", "x-a", 1, "notes are only for release, fail and reject")]
    [InlineData("fail", "x-a", 1_016, "the notes have 1025 bytes")]
    [InlineData("fail", "tenant", 1, "cannot be a note")]
    [InlineData("fail", "x-death", 1, "cannot be a note")]
    public async Task Notes_that_are_not_allowed_are_refused(string outcome, string name, int bytes, string detail)
    {
        await using Service service = await Service.StartAsync();
        string receipt = await ReceiveOneAsync(service);

        Reply refused = await SettleWithNotesAsync(service, outcome, $$"""{"{{name}}":"{{new string('n', bytes)}}"}""", receipt);

        refused.Status.ShouldBe(400);
        refused.Body.ShouldContain(detail);
        (await SettleWithNotesAsync(service, "fail", $$"""{"x-a":"{{new string('n', 1_015)}}"}""", receipt)).Status.ShouldBe(200);
    }

    [Fact]
    public async Task Redriving_goes_on_until_all_parked_messages_are_ready()
    {
        await using Service service = await Service.StartAsync(new EngineLimits { MaxMessagesPerPurge = 2 });
        await service.Put(Jobs);
        await service.Post(
            Jobs + "/messages", $$"""{"messages":[{{string.Join(',', Enumerable.Repeat("{\"body\":\"m\"}", 5))}}]}""");
        Reply received = await service.Post(Jobs + "/receive", """{"maxMessages":5}""");
        await SettleAsync(service, "reject", "", [.. received.Json.GetProperty("messages").EnumerateArray().Select(ReceiptOf)]);

        (await service.Post(Jobs + "/redrive")).Body.ShouldBe("""{"messages":5}""");
        (await service.Get(Jobs)).Json.GetProperty("ready").GetInt32().ShouldBe(5);
    }

    [Theory]
    [InlineData("accept")]
    [InlineData("release")]
    [InlineData("fail")]
    [InlineData("reject")]
    public async Task A_settle_that_is_repeated_with_its_key_gets_the_first_result(string outcome)
    {
        await using Service service = await Service.StartAsync();
        string receipt = await ReceiveOneAsync(service);
        string settle = $$"""{"outcome":"{{outcome}}","receipts":["{{receipt}}"]}""";
        Reply first = await service.Post(Jobs + "/settle", settle, "settle-1");

        Reply again = await service.Post(Jobs + "/settle", settle, "settle-1");
        Reply other = await service.Post(Jobs + "/settle", settle.Replace(outcome, "extend"), "settle-1");

        (first.Status, first.Body).ShouldBe((200, """{"results":["done"]}"""));
        (again.Status, again.Body).ShouldBe((first.Status, first.Body));
        (other.Status, other.Reason).ShouldBe((422, "idempotency-key-reused"));
    }

    [Fact]
    public async Task A_full_table_of_keys_refuses_no_settle()
    {
        await using Service service = await Service.StartAsync(new EngineLimits { MaxKeys = 1 });
        string receipt = await ReceiveOneAsync(service);
        (await service.Put("/v1/queues/other", key: "first")).Status.ShouldBe(201);
        (await service.Put("/v1/queues/third", key: "second")).Reason.ShouldBe("idempotency-keys-full");

        Reply settled = await service.Post(Jobs + "/settle", $$"""{"outcome":"accept","receipts":["{{receipt}}"]}""", "third");

        (settled.Status, settled.Body).ShouldBe((200, """{"results":["done"],"keyIgnored":true}"""));
        (await service.Post(Jobs + "/settle", $$"""{"outcome":"fail","receipts":["{{receipt}}"]}""", "fourth"))
            .ShouldBeProblem(Reason.StaleReceipt, "the idempotency key has no space");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_publish_and_a_settle_with_the_same_key_are_each_executed_once(bool publishesFirst)
    {
        await using Service service = await Service.StartAsync();
        string settle = $$"""{"outcome":"reject","receipts":["{{await ReceiveOneAsync(service)}}"]}""";
        string key = new('k', 255);
        (string Path, string Body)[] requests = [("/messages", """{"body":"result"}"""), ("/settle", settle)];

        for (int i = 0; i < 4; i++)
        {
            (string path, string body) = requests[(i + (publishesFirst ? 0 : 1)) % 2];
            (await service.Post(Jobs + path, body, key)).Status.ShouldBe(200);
        }

        QueueResponse queue = (await service.Get(Jobs)).Body.As<QueueResponse>();
        (queue.Ready, queue.Parked).ShouldBe((1, 1));
    }

    [Theory]
    [InlineData(NodeLimit.DiskBudget)]
    [InlineData(NodeLimit.NodesWithSpace)]
    public async Task A_disk_without_space_for_the_key_refuses_no_settle(NodeLimit limit)
    {
        await using Service service = await Service.StartAsync();
        string receipt = await ReceiveOneAsync(service);
        var full = new OperationResult(RequestOutcome.DiskFull, null) { Limit = new LimitReached(limit, 0) };
        service.Node.OnSubmit = request => service.Node.Prescribed = request.Key.IsEmpty ? null : full;

        Reply settled = await service.Post(Jobs + "/settle", $$"""{"outcome":"accept","receipts":["{{receipt}}"]}""", "key");

        (settled.Status, settled.Body).ShouldBe((200, """{"results":["done"],"keyIgnored":true}"""));
        service.Node.Settles.ShouldBe(2);
    }

    [Fact]
    public async Task An_old_receipt_never_settles_the_delivery_of_another_client()
    {
        await using Service service = await Service.StartAsync();
        string first = await ReceiveOneAsync(service, """{"visibilityTimeoutMs":1000}""", """{"retryDelayMs":0}""");
        await service.SkipTimeAsync(1_000);
        string second = await ReceiveAgainAsync(service);

        Reply stale = await SettleAsync(service, "accept", "", first, second);

        (stale.Status, stale.Reason).ShouldBe((409, "stale-receipt"));
        stale.Detail.ShouldContain("1 of 2 receipts");
        stale.Json.GetProperty("results").GetRawText().ShouldBe("""["stale","done"]""");
        (await service.Get(Jobs)).Json.GetProperty("acked").GetInt32().ShouldBe(1);
    }

    [Fact]
    public async Task A_late_accept_counts_while_nobody_else_has_the_message()
    {
        await using Service service = await Service.StartAsync();
        string receipt = await ReceiveOneAsync(service, """{"visibilityTimeoutMs":1000}""");
        await service.SkipTimeAsync(60_000);

        (await SettleAsync(service, "accept", "", receipt)).Status.ShouldBe(200);
        (await service.BodiesOf(Jobs)).ShouldBeEmpty();
    }

    [Fact]
    public async Task A_receipt_of_another_queue_is_refused()
    {
        await using Service service = await Service.StartAsync();
        string receipt = await ReceiveOneAsync(service);
        await service.Put("/v1/queues/others");

        Reply reply = await service.Post("/v1/queues/others/settle", $$"""{"outcome":"accept","receipts":["{{receipt}}"]}""");

        (reply.Status, reply.Reason).ShouldBe((400, "bad-receipt"));
        (await service.Get(Jobs)).Json.GetProperty("unacked").GetInt32().ShouldBe(1);
    }

    [Fact]
    public async Task A_receipt_of_a_deleted_queue_does_not_fit_the_next_one_of_its_name()
    {
        await using Service service = await Service.StartAsync();
        string old = await ReceiveOneAsync(service);
        await service.Node.SubmitAsync(
            QueueRequest.Of(new DeleteQueue(QueueName.Of("jobs"))), TestContext.Current.CancellationToken);
        string current = await ReceiveOneAsync(service);

        int before = service.Node.Submitted.Count;
        Reply reply = await SettleAsync(service, "release", "", old, current, old);

        reply.Json.GetProperty("results").GetRawText().ShouldBe("""["gone","done","gone"]""");
        service.Node.Submitted.Count.ShouldBe(before + 1, "a settle is executed as a whole");
    }

    private static Task<Reply> SettleWithNotesAsync(Service service, string outcome, string notes, string receipt) =>
        service.Post(Jobs + "/settle", $$"""{"outcome":"{{outcome}}","notes":{{notes}},"receipts":["{{receipt}}"]}""");

    /// <summary>Creates the queue with one message and receives it.</summary>
    private static async Task<string> ReceiveOneAsync(Service service, string? receive = null, string? settings = null)
    {
        (await service.Put(Jobs, settings)).Status.ShouldBe(201);
        (await service.Post(Jobs + "/messages", """{"body":"m"}""")).Status.ShouldBe(200);
        return await ReceiveAgainAsync(service, receive);
    }

    private static async Task<string> ReceiveAgainAsync(Service service, string? receive = null) =>
        ReceiptOf((await service.Post(Jobs + "/receive", receive)).Json.GetProperty("messages")[0]);

    private static Task<Reply> SettleAsync(Service service, string outcome, string more, params string[] receipts) =>
        service.Post(
            Jobs + "/settle", $$"""{"outcome":"{{outcome}}","receipts":["{{string.Join("\",\"", receipts)}}"]{{more}}}""");

    private static string ReceiptOf(JsonElement message) => message.GetProperty("receipt").GetString()!;
}
