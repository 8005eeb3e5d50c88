using System.Diagnostics;
using System.Text.Json;
using RaftMQ.Cli.Messages;
using RaftMQ.Contracts;
using RaftMQ.Testing.Processes;

namespace RaftMQ.Integration.Tests.Cli.Messages;

/// <summary><c>raftmq read</c> and <c>queue offsets</c>, and what the other commands show of a stream.</summary>
public sealed class StreamCommandTests : ServiceCommandTestBase
{
    private const string Read = "POST /v1/queues/log/read";

    [Theory]
    [InlineData("", 0, 1_002)]
    [InlineData(" --from last", 1_001, 1)]
    [InlineData(" --from next", 0, 0)]
    [InlineData(" --from 1d12h --max 2", 0, 2)]
    [InlineData(" --from 7 --max 2", 7, 2)]
    [InlineData(" --from 2999-01-01", 0, 0)]
    public async Task A_stream_is_read_from_a_place(string options, int first, int count)
    {
        await FillAsync(1_002);

        (await OutputAsync($"read log{options}")).ShouldBe(string.Concat(Enumerable.Range(first, count).Select(i => $"m{i}\n")));
    }

    [Theory]
    [InlineData("1970-01-02", 86_400_000)]
    [InlineData("1970-01-01T00:01Z", 60_000)]
    [InlineData("1970-01-01T00:00:02", 2_000)]
    [InlineData("1970-01-01T01:00:02.5+01:00", 2_500)]
    public void A_time_is_UTC_unless_it_has_a_zone(string text, long timeMs) => ReadCommand.StartOf(text).FromMs.ShouldBe(timeMs);

    [Fact]
    public async Task A_named_reader_continues_at_its_stored_offset()
    {
        await FillAsync(3);

        (await OutputAsync("read log --reader a/b --max 2")).ShouldBe("m0\nm1\n");
        (await OutputAsync("queue offsets list log")).ShouldBe("reader\toffset\tlag\na/b\t2\t1\n");
        (await OutputAsync("read log --reader a/b --json")).ShouldStartWith("{\"offset\":2,");
        await OutputAsync("queue offsets set log a/b 1");
        (await OutputAsync("read log --reader a/b")).ShouldBe("m1\nm2\n");
        await OutputAsync("queue offsets delete log a/b");
        (await Api.Get("/v1/queues/log/offsets")).Json.GetProperty("total").GetInt32().ShouldBe(0);
    }

    [Fact, Slow]
    public async Task The_offset_does_not_pass_a_message_that_was_not_written()
    {
        await FillAsync(3);
        using Process process = Shell.Start(ArgumentsOf("read log --from 1 --reader audit"));
        process.StandardOutput.Close();

        await process.WaitForExitAsync(TestContext.Current.CancellationToken);

        process.ExitCode.ShouldBe(0);
        (await Api.Get("/v1/queues/log/offsets/audit")).Json.As<OffsetResponse>().Offset.ShouldBe(1);
    }

    [Fact]
    public async Task A_reader_that_retention_has_overtaken_is_shown_and_told()
    {
        await FillAsync(5);
        await Api.Put("/v1/queues/log/offsets/audit", """{"offset":1}""");
        await OutputAsync("queue set log --max-messages 2 --yes");
        await OutputAsync("trash empty --yes");

        (await OutputAsync("queue list"))
            .ShouldMatch(
                "stored\tfirst-offset\tnext-offset\t.*\nlog\tstream\t0\t0\t0\t0\t0\t0\t2\t3\t5\t.*\tlosing\n$");
        (await OutputAsync("queue show log"))
            .ShouldEndWith("first-offset\t3\nnext-offset\t5\noverrides\tmax-messages\nreader audit\toffset 1, lag 4\n");
        string explained = await OutputAsync("queue explain log");
        explained.ShouldStartWith("losing (warning): the stream has removed 2 messages before the reader \"audit\"");
        explained.ShouldEndWith(
            "raftmq read log\nthe reader \"audit\" is 4 messages behind\n5 published = 2 stored + 3 removed by retention\n"
            + "these overrides apply (raftmq queue unset removes them): max-messages 2\n");
        (await RunAsync("read log --reader audit"))
            .ShouldBe((0, "m3\nm4\n", "skipped 2 messages that the stream no longer has; continuing at offset 3\n"));
    }

    [Fact]
    public async Task Following_continues_at_the_same_offset_after_a_failure()
    {
        using FakeApi api = new FakeApi().On(Read, """{"messages":[],"next":"7@3"}""").On(Read, """{"title":"No leader"}""", 503)
            .On(Read, """{"messages":[{"offset":7,"body":"m7"}],"next":"8@3"}""");

        (await api.RunAsync("read", "log", "--from", "1h", "--follow", "--max", "1")).Output.ShouldBe("m7\n");

        api.Requests.Select(request => JsonElement.Parse(request[Read.Length..]))
            .Select(body => $"{body.GetProperty("from")} {body.GetProperty("waitMs")}")
            .ShouldBe(["1h 0", "7@3 5000", "7@3 5000"]);
    }

    [Fact]
    public async Task Without_follow_a_publisher_cannot_keep_the_command_running()
    {
        using FakeApi api = new FakeApi().On("GET /v1/queues/log", """{"nextOffset":1}""")
            .On(Read, """{"messages":[{"body":"m0"}],"next":"1@3"}""")
            .On(Read, """{"messages":[{"offset":1,"body":"m1"}],"next":"2@3"}""");

        (await api.RunAsync("read", "log", "--max", "2")).ShouldBe((0, "m0\n", ""));
    }

    [Theory]
    [InlineData("receive log", 6, "with raftmq read log\n")]
    [InlineData("queue offsets delete log nobody", 6, "raftmq queue offsets list log")]
    [InlineData("read log --from yesterday", 2, "is not a position in a stream")]
    [InlineData("queue set log --stream", 2, "--stream")]
    [InlineData("policy set all --pattern * --stream", 2, "--stream")]
    [InlineData("queue create other --stream --max-per-group 1", 6, "--max-per-group")]
    public async Task A_mistake_gets_a_clear_error(string line, int code, string text)
    {
        await FillAsync(1);

        (int actual, _, string error) = await RunAsync(line);

        error.ShouldContain(text);
        actual.ShouldBe(code);
    }

    [Fact]
    public async Task The_advice_to_read_a_stream_names_its_virtual_host()
    {
        await Api.Put("/v1/vhosts/shop");
        await OutputAsync("queue create log --stream --vhost shop");

        (await Api.Post("/v1/queues/log/receive?vhost=shop", "{}")).Body.ShouldContain("/v1/queues/log/read?vhost=shop");
        (await RunAsync("receive log --vhost shop")).Error.ShouldEndWith("raftmq read log --vhost shop\n");
    }

    private async Task FillAsync(int count)
    {
        await Api.Put("/v1/queues/log", """{"stream":true}""");
        foreach (int[] part in Enumerable.Range(0, count).Chunk(1_000))
        {
            string messages = JsonSerializer.Serialize(new { messages = part.Select(i => new { body = $"m{i}" }) });
            (await Api.Post("/v1/queues/log/messages", messages)).Status.ShouldBe(200);
        }
    }
}
