using System.Net;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;

namespace RaftMQ.Cluster.Tests.Dev;

/// <summary><c>raftmq test</c> gives any language a broker that it controls, and leaves nothing behind.</summary>
public sealed class TestCommandTests : IDisposable
{
    private readonly DirectoryInfo _temporary = Directory.CreateTempSubdirectory("raftmq-test-");
    private readonly HttpClient _http = new() { Timeout = Eventually.Patience };

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    public void Dispose()
    {
        _http.Dispose();
        _temporary.Delete(recursive: true);
    }

    [Fact, Slow]
    public async Task A_fixture_controls_the_broker_until_it_closes_standard_input()
    {
        using RaftMqProcess broker = Start("test", "--nodes", "3");
        JsonNode addresses = JsonNode.Parse(await UntilAsync(broker, @"\{.*\}"))!;
        (string control, string queue) = ($"{addresses["testUrl"]}", $"{addresses["httpUrl"]}/v1/queues/jobs");
        await SendAsync(HttpMethod.Put, queue);
        (await _http.PostAsJsonAsync($"{queue}/messages", new { body = "x", delayMs = 600_000 }, Cancellation))
            .EnsureSuccessStatusCode();

        JsonNode afterKill = await SendAsync(HttpMethod.Post, $"{control}/nodes/leader/kill");
        int killed = (int)afterKill["nodes"]!.AsArray().Single(node => !(bool)node!["running"]!)!["id"]!;
        ((int)afterKill["leader"]!).ShouldNotBe(killed);
        await SendAsync(HttpMethod.Post, $"{control}/nodes/{killed}/restart");
        JsonNode afterCut = await SendAsync(HttpMethod.Post, $"{control}/nodes/{killed}/cut-off");
        ((bool)afterCut["nodes"]![killed - 1]!["cutOff"]!).ShouldBeTrue();
        await SendAsync(HttpMethod.Post, $"{control}/nodes/{killed}/reconnect");
        await SendAsync(HttpMethod.Post, $"{control}/advance?seconds=600");
        ((int)(await SendAsync(HttpMethod.Get, queue))["ready"]!).ShouldBe(1);
        await SendAsync(HttpMethod.Post, $"{control}/idle");
        await SendAsync(HttpMethod.Post, $"{control}/reset");
        await SendAsync(HttpMethod.Get, queue, HttpStatusCode.NotFound);

        broker.Process.StandardInput.Close();
        (await broker.ExitAsync()).ShouldBe(0);
    }

    [Fact, Slow]
    public async Task The_control_routes_wait_for_a_consumer_as_long_as_the_option_says()
    {
        using RaftMqProcess broker = Start("test", "--idle-timeout", "1s");
        JsonNode addresses = JsonNode.Parse(await UntilAsync(broker, @"\{.*\}"))!;
        string queue = $"{addresses["httpUrl"]}/v1/queues/jobs";
        await SendAsync(HttpMethod.Put, queue);
        (await _http.PostAsJsonAsync($"{queue}/messages", new { body = "x" }, Cancellation)).EnsureSuccessStatusCode();
        await SendAsync(HttpMethod.Post, $"{queue}/receive");

        JsonNode refusal = await SendAsync(HttpMethod.Post, $"{addresses["testUrl"]}/idle", HttpStatusCode.Conflict);

        $"{refusal["code"]}".ShouldBe("not-idle");
        $"{refusal["detail"]}".ShouldContain(" 1 s");
    }

    [Fact, Slow]
    public async Task Wrong_requests_and_web_pages_change_nothing_and_a_node_has_no_control_routes()
    {
        using RaftMqProcess broker = Start("test");
        JsonNode addresses = JsonNode.Parse(await UntilAsync(broker, @"\{.*\}"))!;
        string control = $"{addresses["testUrl"]}";
        (string Path, HttpStatusCode Status)[] wrong =
        [
            ("/advance", HttpStatusCode.BadRequest), ("/advance?seconds=-1", HttpStatusCode.BadRequest),
            ("/advance?seconds=NaN", HttpStatusCode.BadRequest), ("/advance?seconds=999999999999", HttpStatusCode.BadRequest),
            ("/advance?seconds=1&minutes=1", HttpStatusCode.BadRequest), ("/nodes/2/kill", HttpStatusCode.NotFound),
            ("/advance?seconds=1&waitForConsumers=no", HttpStatusCode.BadRequest), ("/nodes/1/cut-off", HttpStatusCode.Conflict),
            ("/report", HttpStatusCode.MethodNotAllowed),
        ];
        foreach ((string path, HttpStatusCode status) in wrong)
        {
            await SendAsync(HttpMethod.Post, control + path, status);
        }

        await SendAsync(HttpMethod.Get, $"{control}/nodes/1/kill", HttpStatusCode.MethodNotAllowed);
        await SendAsync(HttpMethod.Post, $"{addresses["httpUrl"]}/reset", HttpStatusCode.NotFound);
        (string, string)[] ofPages = [("Origin", "null"), ("Sec-Fetch-Site", "same-site"), ("Host", "rebound.test")];
        foreach ((string, string) header in ofPages)
        {
            await SendAsync(HttpMethod.Post, $"{control}/nodes/1/kill", HttpStatusCode.Forbidden, header);
        }

        ((int)(await SendAsync(HttpMethod.Get, control))["leader"]!).ShouldBe(1);
    }

    [Theory, Slow]
    [InlineData(0)]
    [InlineData(7)]
    public async Task The_exit_code_is_passed_on_and_a_failure_shows_what_was_lost(int code)
    {
        const string Script = """echo "<$RAFTMQ_URL> $AMQP_URL $RAFTMQ_TEST_URL [$1] $(umask)"; read -r code; exit $code""";
        using RaftMqProcess broker = Start("test", "--", "sh", "-c", Script, "sh", "");
        string node = (await UntilAsync(broker, "<.*>")).Trim('<', '>');
        await SendAsync(HttpMethod.Put, $"{node}/v1/queues/jobs");
        await _http.PostAsJsonAsync(
            $"{node}/v1/queues/jobs/messages", new { body = "x", messageId = "order-4711" }, Cancellation);
        await SendAsync(HttpMethod.Delete, $"{node}/v1/queues/jobs");
        await SendAsync(HttpMethod.Get, $"{node}/v1/queues", HttpStatusCode.Unauthorized, ("Authorization", "Basic YTpi"));

        await broker.Process.StandardInput.WriteLineAsync($"{code}");

        (await broker.ExitAsync()).ShouldBe(code);
        string umask = Regex.Match(await File.ReadAllTextAsync("/proc/self/status", Cancellation), @"Umask:\s*(\d+)")
            .Groups[1].Value;
        broker.Output.ShouldMatch($@"> amqp://guest:guest@127\.0\.0\.1:\d+ http://127\.0\.0\.1:\d+ \[\] {umask}");
        ((string[])["queue-deleted", "not-authenticated"]).Count(broker.Output.Contains).ShouldBe(code == 0 ? 0 : 2);
    }

    [Fact, Slow]
    public async Task A_failure_shows_the_last_five_traces_and_can_keep_the_broker_until_a_signal()
    {
        const string Script = """echo "<$RAFTMQ_URL>"; read -r line; exit 7""";
        using RaftMqProcess broker = Start("test", "--keep-on-failure", "--", "sh", "-c", Script);
        string node = (await UntilAsync(broker, "<.*>")).Trim('<', '>');
        await SendAsync(HttpMethod.Put, $"{node}/v1/queues/jobs");
        var messages = Enumerable.Range(1, 600).Select(number => new { body = "x", messageId = $"order-{number}" });
        (await _http.PostAsJsonAsync($"{node}/v1/queues/jobs/messages", new { messages }, Cancellation))
            .EnsureSuccessStatusCode();

        await broker.Process.StandardInput.WriteLineAsync();

        await UntilAsync(broker, "RAFTMQ_TEST_URL=");
        Regex.Matches(broker.Output, @"message order-(\d+) ").Select(match => match.Groups[1].Value)
            .ShouldBe(["596", "597", "598", "599", "600"]);
        ((int)(await SendAsync(HttpMethod.Get, $"{node}/v1/queues/jobs"))["ready"]!).ShouldBe(600);
        Signals.Term(broker.Process);
        (await broker.ExitAsync()).ShouldBe(7);
    }

    [Fact, Slow]
    public async Task The_broker_is_not_kept_after_a_signal()
    {
        using RaftMqProcess broker = Start("test", "--keep-on-failure", "--", "sh", "-c", "echo ready; exec sleep 600");
        await UntilAsync(broker, "ready");

        Signals.Term(broker.Process);

        (await broker.ExitAsync()).ShouldBe(143);
    }

    [Fact, Slow]
    public async Task A_signal_reaches_the_command_while_the_broker_still_runs()
    {
        const string Script = "trap 'echo told; read -r line; exit 9' TERM; echo ready; while sleep 0.1; do :; done";
        using RaftMqProcess broker = Start("test", "--", "sh", "-c", Script);
        await UntilAsync(broker, "ready");

        Signals.Term(broker.Process);

        await UntilAsync(broker, "told");
        await broker.Process.StandardInput.WriteLineAsync();
        (await broker.ExitAsync()).ShouldBe(9);
    }

    [Fact, Slow(Tier.Full)]
    public async Task A_kill_leaves_neither_a_process_nor_a_file()
    {
        using RaftMqProcess broker = Start("test", "--", "sh", "-c", "trap '' TERM; sleep 600 & echo pids $$ $!; wait");
        string[] ids = (await UntilAsync(broker, @"pids \d+ \d+")).Split(' ')[1..];
        await Eventually.TrueAsync(() => Directory.GetDirectories("/proc").Any(IsWatchdog), () => "no watchdog has started");

        broker.Process.Kill();

        await Eventually.TrueAsync(() => ids.All(id => CommandLineOf($"/proc/{id}") is ""), () => "a process still runs");
        _temporary.GetFileSystemInfos().ShouldBeEmpty();

        bool IsWatchdog(string process) => CommandLineOf(process).EndsWith($"\0{ids[0]}\0", StringComparison.Ordinal);
    }

    /// <returns>An empty text if the process has ended.</returns>
    private static string CommandLineOf(string process)
    {
        try
        {
            return File.ReadAllText(Path.Combine(process, "cmdline"));
        }
        catch (IOException)
        {
            return "";
        }
    }

    private static async Task<string> UntilAsync(RaftMqProcess broker, string pattern)
    {
        await Eventually.TrueAsync(() => Regex.IsMatch(broker.Output, pattern), () => broker.Output);
        return Regex.Match(broker.Output, pattern).Value;
    }

    private RaftMqProcess Start(params string[] arguments) =>
        RaftMqProcess.Start(new Dictionary<string, string> { ["TMPDIR"] = _temporary.FullName }, openFiles: null, arguments);

    private async Task<JsonNode> SendAsync(
        HttpMethod method, string url, HttpStatusCode? expected = null, (string Name, string Value)? header = null)
    {
        using var request = new HttpRequestMessage(method, url);
        if (header is var (name, value))
        {
            request.Headers.Add(name, value);
        }

        using HttpResponseMessage response = await _http.SendAsync(request);
        string body = await response.Content.ReadAsStringAsync();
        (expected is null ? response.IsSuccessStatusCode : response.StatusCode == expected).ShouldBeTrue($"{url}: {body}");
        return JsonNode.Parse(body)!;
    }
}
