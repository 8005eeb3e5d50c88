using System.Diagnostics;
using RaftMQ.Testing.Processes;

namespace RaftMQ.Cli.Tests.Messages;

/// <summary><c>raftmq publish</c>, <c>receive</c> and <c>peek</c>: what they send, write and accept.</summary>
public sealed class MessageCommandTests
{
    private const string Receive = "POST /v1/queues/jobs/receive";
    private const string Settle = "POST /v1/queues/jobs/settle";
    private const string Publish = "POST /v1/queues/jobs/messages";
    private const string One = """{"receipt":"r1","id":"1-1","body":"one"}""";
    private const string Two = """{"receipt":"r2","id":"1-2","bodyBase64":"/w=="}""";
    private const string Nothing = """{"messages":[]}""";

    [Fact]
    public async Task A_message_is_published_with_its_properties()
    {
        using FakeApi api = new FakeApi().On(Publish, """{"messages":[{"id":"6-19","duplicate":false}]}""");

        (await api.RunAsync(
            "publish", "jobs", "käse", "--priority", "3", "--delay-ms", "500", "--header", "n=1", "--header", "id=\"1\"",
            "--header", "of=a=b")).ShouldBe((0, "published 6-19\n", ""));

        api.Requests.ShouldBe(
            [Publish + """ {"priority":3,"delayMs":500,"headers":{"n":1,"id":"1","of":"a=b"},"body":"käse"}"""]);
    }

    [Fact]
    public async Task A_message_for_an_exchange_has_a_routing_key()
    {
        using FakeApi api = new FakeApi().On("POST /v1/exchanges/orders/messages", """{"messages":[{"id":"6-19"}]}""");

        (await api.RunAsync("publish", "--exchange", "orders", "--routing-key", "a.b", "text")).Code.ShouldBe(0);

        api.Requests.ShouldBe(["""POST /v1/exchanges/orders/messages {"routingKey":"a.b","body":"text"}"""]);
    }

    [Fact]
    public async Task Each_line_of_standard_input_is_a_message()
    {
        using FakeApi api = new FakeApi().On(Publish, """{"messages":[{"id":"1-1"},{"id":"1-2"},{"id":"1-3"}]}""");

        (await RunAsync(api, "one\n\nthree\n", "publish", "jobs", "--lines", "--priority", "1"))
            .ShouldBe((0, "published 3 messages\n", ""));

        api.Requests.ShouldBe(
            [Publish + """ {"messages":[{"priority":1,"body":"one"},{"priority":1,"body":""},{"priority":1,"body":"three"}]}"""]);
    }

    [Fact]
    public async Task Lines_cannot_share_a_deduplication_id()
    {
        using var api = new FakeApi();

        (await api.RunAsync("publish", "jobs", "--lines", "--deduplication-id", "x")).ShouldBe(
            (2, "", "raftmq: with --deduplication-id, --lines would store only the first line; omit one of them\n"));
    }

    [Fact]
    public async Task A_duplicate_is_reported()
    {
        using FakeApi api = new FakeApi().On(Publish, """{"messages":[{"id":"6-19","duplicate":true}]}""");

        (await api.RunAsync("publish", "jobs", "text", "--deduplication-id", "x"))
            .ShouldBe((0, "duplicate: a message with this deduplication id was published before\n", ""));
    }

    [Fact]
    public async Task A_long_text_of_control_characters_is_sent_in_Base64()
    {
        using FakeApi api = new FakeApi().On(Publish, """{"messages":[{"id":"6-19"}]}""");

        (await RunAsync(api, new string('\0', 3_000), "publish", "jobs")).Code.ShouldBe(0);

        api.Requests.ShouldBe([Publish + $$""" {"bodyBase64":"{{new string('A', 4_000)}}"}"""]);
    }

    [Fact]
    public async Task A_failure_in_the_middle_says_where_to_continue()
    {
        string done = $$"""{"messages":[{{string.Join(',', Enumerable.Repeat("""{"id":"1-1"}""", 1_000))}}]}""";
        using FakeApi api = new FakeApi()
            .On(Publish, done)
            .On(Publish, """{"title":"The queue is full","status":429,"code":"queue-full"}""", 429);

        (int code, _, string error) = await RunAsync(
            api, string.Concat(Enumerable.Repeat("x\n", 1_500)), "publish", "jobs", "--lines");

        code.ShouldBe(6);
        error.ShouldBe("raftmq: the queue is full; the first 1000 lines are stored (continue with tail -n +1001)\n");
    }

    [Theory]
    [InlineData(1, "--lines")]
    [InlineData(2)]
    public async Task Only_a_request_with_a_key_is_repeated_if_its_outcome_is_unknown(int requests, params string[] options)
    {
        using FakeApi api = new FakeApi()
            .On(Publish, """{"title":"No result in time","status":504,"code":"outcome-unknown"}""", 504)
            .On(Publish, """{"messages":[{"id":"1-1"}]}""");

        (int code, _, string error) = await RunAsync(api, "x\n", ["publish", "jobs", .. options]);

        api.Requests.Count().ShouldBe(requests);
        (code, error).ShouldBe(requests == 1
            ? (6, "raftmq: no result in time; line 1 may be stored or not\n")
            : (0, "no result in time ; repeating it for 30 s at most\n"));
    }

    [Fact]
    public async Task A_message_is_accepted_after_it_was_written()
    {
        using FakeApi api = new FakeApi()
            .On(Receive, $$"""{"messages":[{{One}},{{Two}}]}""").On(Receive, Nothing)
            .On(Settle, """{"results":["done","done"]}""");

        (int code, string output, string error) = await api.RunAsync("receive", "jobs", "--max", "5", "--json");

        (code, output, error).ShouldBe((0, $"{One}\n{Two}\n", ""));
        api.Requests.ShouldBe(
            [
                Receive + """ {"maxMessages":5,"visibilityTimeoutMs":30000,"waitMs":0,"autoAccept":false}""",
                Settle + """ {"outcome":"accept","receipts":["r1","r2"]}""",
                Receive + """ {"maxMessages":3,"visibilityTimeoutMs":30000,"waitMs":0,"autoAccept":false}""",
            ]);
    }

    [Fact]
    public async Task An_empty_queue_is_no_error()
    {
        using FakeApi api = new FakeApi().On(Receive, Nothing);

        (await api.RunAsync("receive", "jobs")).ShouldBe((0, "", ""));
    }

    [Fact]
    public async Task Kept_messages_return_at_the_end()
    {
        using FakeApi api = new FakeApi()
            .On(Receive, $$"""{"messages":[{{One}}]}""").On(Receive, Nothing).On(Settle, """{"results":["done"]}""");

        (await api.RunAsync("receive", "jobs", "--max", "5", "--keep")).ShouldBe((0, "one\n", ""));

        api.Requests.Last().ShouldBe(Settle + """ {"outcome":"release","receipts":["r1"]}""");
    }

    [Fact]
    public async Task Messages_that_nobody_reads_return_to_the_queue()
    {
        using FakeApi api = new FakeApi()
            .On(Receive, $$"""{"messages":[{{One}},{{Two}}]}""").On(Settle, """{"results":["done"]}""");
        using Process process = Shell.Start("receive", "jobs", "--max", "2", "--url", api.Url);
        process.StandardOutput.Close();

        await process.WaitForExitAsync(TestContext.Current.CancellationToken);

        (process.ExitCode, await process.StandardError.ReadToEndAsync(TestContext.Current.CancellationToken)).ShouldBe((0, ""));
        api.Requests.Skip(1).ShouldBe([Settle + """ {"outcome":"release","receipts":["r1","r2"]}"""]);
    }

    [Fact]
    public async Task A_message_that_was_written_too_late_is_reported()
    {
        using FakeApi api = new FakeApi()
            .On(Receive, $$"""{"messages":[{{One}}]}""")
            .On(Settle, """{"title":"Stale","status":409,"code":"stale-receipt","results":["stale"]}""", 409);

        (await api.RunAsync("receive", "jobs"))
            .ShouldBe((0, "one\n", "1 message written too late: somebody else gets them, too\n"));
    }

    [Fact]
    public async Task Peek_does_not_receive_messages()
    {
        using FakeApi api = new FakeApi().On(
            "GET /v1/queues/jobs/messages?state=parked&limit=10&maxBodyBytes=1048576",
            """{"messages":[{"id":"1-1","publishedMs":1000,"failures":3,"body":"a\tb\nc"}]}""");

        (await api.RunAsync("peek", "jobs", "--state", "parked")).ShouldBe(
            (0, "id\tpublished\tuntil\tfailures\tbody\n1-1\t1970-01-01 00:00:01 UTC\tnone\t3\ta\\tb\\nc\n", ""));
    }

    private static async Task<(int Code, string Output, string Error)> RunAsync(
        FakeApi api, string input, params string[] arguments)
    {
        using Process process = Shell.Start([.. arguments, "--url", api.Url]);
        await process.StandardInput.WriteAsync(input);
        return await Shell.EndAsync(process);
    }
}
