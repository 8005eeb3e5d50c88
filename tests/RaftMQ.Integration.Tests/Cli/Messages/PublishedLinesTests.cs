using System.IO.Pipelines;
using System.Text;
using System.Text.Json;
using RaftMQ.Broker.Input;
using RaftMQ.Cli.Messages;
using RaftMQ.Client;

namespace RaftMQ.Integration.Tests.Cli.Messages;

/// <summary>How the lines of a file become requests, and what a failure says.</summary>
public sealed class PublishedLinesTests
{
    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("", "")]
    [InlineData("a", "a")]
    [InlineData("a\n\nb\n", "a||b")]
    [InlineData("\uFEFFa\r\nb\rc\u2028d\r\n", "a|b|c\u2028d")]
    [InlineData("\na\n \r\n\n", "|a")]
    public async Task Line_endings_and_empty_lines_at_the_end_are_no_messages(string text, string lines)
    {
        using var reader = new LineReader(new MemoryStream(Encoding.UTF8.GetBytes(text)), "jobs.txt");

        (await ReadAllAsync(reader)).ShouldBe(text.Length == 0 ? [] : lines.Split('|'));
    }

    [Fact]
    public async Task A_long_file_is_read_in_groups()
    {
        string[] expected = [.. Enumerable.Range(0, 100_000).Select(i => new string('x', i % 97) + i)];
        using var reader = new LineReader(new MemoryStream(Encoding.UTF8.GetBytes(string.Join('\n', expected))), "jobs.txt");

        (await reader.NextAsync(Cancelled)).Count.ShouldBe(LineReader.MaxLines);
        Assert.Equal(expected.Skip(LineReader.MaxLines), await ReadAllAsync(reader));
    }

    [Fact]
    public async Task Lines_are_not_delayed_until_a_group_is_full()
    {
        var pipe = new Pipe();
        await pipe.Writer.WriteAsync("one\ntw"u8.ToArray(), Cancelled);
        using var reader = new LineReader(pipe.Reader.AsStream(), "jobs.txt");

        Texts(await reader.NextAsync(Cancelled)).ShouldBe(["one"]);
        Task<IReadOnlyList<ReadOnlyMemory<byte>>> next = reader.NextAsync(Cancelled);
        next.IsCompleted.ShouldBeFalse();
        await pipe.Writer.WriteAsync("o\n"u8.ToArray(), Cancelled);

        Texts(await next).ShouldBe(["two"]);
    }

    [Fact]
    public async Task A_line_that_no_message_can_hold_is_refused()
    {
        byte[] text = Encoding.UTF8.GetBytes("a\n" + new string('x', 17 * 1024 * 1024));
        using var reader = new LineReader(new MemoryStream(text), "jobs.txt");
        await reader.NextAsync(Cancelled);

        (await Should.ThrowAsync<TextFileException>(() => reader.NextAsync(Cancelled)))
            .Message.ShouldBe("line 2 of jobs.txt is longer than 16777216 bytes, the most that a message can have");
    }

    [Theory]
    [InlineData(11, "++++", null)]
    [InlineData(11, "+--+", "line 12: full; the first 14 lines are stored (continue with tail -n +15), except lines 12 to 13")]
    [InlineData(11, "-+-+", "line 11: full; the first 14 lines are stored (continue with tail -n +15), except line 11, line 13")]
    [InlineData(11, "++--", "line 13: full; the first 12 lines are stored (continue with tail -n +13)")]
    [InlineData(1, "----", "line 1: full; no line is stored")]
    [InlineData(1, "?---", "line 1: late; line 1 may be stored or not")]
    [InlineData(11, "+-?-",
        "line 12: full; the first 11 lines are stored (continue with tail -n +12), and lines 12 to 13 may be stored or "
        + "not")]
    public void A_refused_line_is_named(long first, string results, string? problem)
    {
        IEnumerable<string> messages = results.Select(result => result switch
        {
            '+' => """{"id":"1-1"}""",
            '?' => """{"error":{"title":"Late","code":"outcome-unknown"}}""",
            _ => """{"error":{"title":"Full","code":"queue-full"}}""",
        });
        JsonElement json = JsonElement.Parse($$"""{"messages":[{{string.Join(',', messages)}}]}""");

        new PublishedLines(new(new ApiReply(ReplyKind.Done, json)), first, results.Length).Problem.ShouldBe(problem);
    }

    [Theory]
    [InlineData(1, false, "gone; no line is stored")]
    [InlineData(1, true, "gone; lines 1 to 5 may be stored or not")]
    [InlineData(6, true,
        "gone; the first 5 lines are stored (continue with tail -n +6), and lines 6 to 10 may be stored or not")]
    public void A_request_without_a_response_leaves_its_lines_open(long first, bool isUnknown, string problem) =>
        new PublishedLines(new(new ApiReply(isUnknown ? ReplyKind.Unknown : ReplyKind.Unavailable, default, "gone")), first, 5)
            .Problem.ShouldBe(problem);

    private static async Task<List<string>> ReadAllAsync(LineReader reader)
    {
        var all = new List<string>();
        while (await reader.NextAsync(Cancelled) is { Count: > 0 } lines)
        {
            all.AddRange(Texts(lines));
        }

        return all;
    }

    private static IEnumerable<string> Texts(IEnumerable<ReadOnlyMemory<byte>> lines) =>
        lines.Select(line => Encoding.UTF8.GetString(line.Span)).ToList();
}
