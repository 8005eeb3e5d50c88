using System.Text.Json;
using System.Text.RegularExpressions;
using RabbitMQ.Client;

namespace RaftMQ.Browser.Tests.WebConsole;

/// <summary>The lines that the dialogs show work when they are pasted into a shell.</summary>
[Collection(nameof(SharedCluster))]
public sealed class CommandLineTests(Chromium chromium, SharedCluster shared)
{
    [BrowserTheory]
    [InlineData("raftmq")]
    [InlineData("curl")]
    public async Task The_lines_work_also_with_names_that_a_shell_would_change(string program)
    {
        const string Queue = "-it's $(exit 9) `x` \"ü\" *; #?&%";
        const string Body = "two\nlines with 'quotes' and $HOME\\";
        string path = $"/v1/queues/{Uri.EscapeDataString(Queue)}";
        string host = $"vhost={program}";
        ConsoleCluster cluster = await shared.GetAsync();
        await cluster.SendAsync($"PUT /v1/vhosts/{program}");
        await using Tab tab = await chromium.OpenConsoleAsync(cluster.Url(1), $"queues?{host}");

        await RunAsync("Create queue", ("Name", Queue), ("Message limit", "7"), ("Dead-letter queue", "-failed"));
        await tab.GoAsync($"queues/{Uri.EscapeDataString(Queue)}?{host}");
        await RunAsync("Change settings", ("Message limit", ""), ("When it is full", "drop-oldest"));
        await RunAsync("Publish", ("Body", Body), ("Headers", "user=42"));
        await RunAsync("Add binding", ("Exchange", "amq.topic"), ("Routing key", "a.#"));

        (await cluster.SendAsync($"GET {path}?{host}")).GetProperty("settings").GetRawText()
            .ShouldMatch("\"maxMessages\":null.*\"drop-oldest\".*\"deadLetterQueue\":\"-failed\"");
        JsonElement message = (await cluster.SendAsync($"GET {path}/messages?{host}")).GetProperty("messages")[0];
        message.GetProperty("body").GetString().ShouldBe(Body);
        message.GetProperty("headers").GetRawText().ShouldBe("""{"user":42}""");
        await RunAsync($"Unbind {Queue} from amq.topic");
        (await cluster.NumberAsync($"/v1/bindings?{host}", "total")).ShouldBe(0);

        await cluster.SendAsync($"PATCH {path}?{host}", new { deadLetterQueue = (string?)null });
        JsonElement taken = (await cluster.SendAsync($"POST {path}/receive?{host}")).GetProperty("messages")[0];
        await cluster.SendAsync(
            $"POST {path}/settle?{host}", new { outcome = "reject", receipts = new[] { taken.GetProperty("receipt") } });
        await tab.Button("Parked 1").ClickAsync();
        await RunAsync("Redrive parked");
        (await cluster.NumberAsync($"{path}?{host}", "ready")).ShouldBe(1);
        await RunAsync("Purge");
        (await cluster.NumberAsync($"{path}?{host}", "ready")).ShouldBe(0);
        await RunAsync("Delete");
        (await cluster.NumberAsync($"/v1/queues?{host}", "total")).ShouldBe(0);

        await tab.GoAsync($"exchanges?search=news&{host}");
        await RunAsync("Create exchange", ("Name", "news"));
        await tab.Page.ReloadAsync();
        await RunAsync("Delete news");
        (await cluster.SendAsync($"GET /v1/exchanges?{host}")).GetRawText().ShouldNotContain("news");

        await using IConnection client = await cluster.ConnectAsync($"client-of-{program}");
        await tab.GoAsync("connections");
        await RunAsync($"Close client-of-{program}");
        await Eventually.TrueAsync(() => !client.IsOpen, () => "the connection is still open");

        await tab.GoAsync("limits");
        await RunAsync("Change maxBindings", ("Bindings", $"{100_000 + program.Length}"));
        (await cluster.NumberAsync("/v1/cluster/limits", "maxBindings")).ShouldBe(100_000 + program.Length);

        await tab.GoAsync("users");
        await RunAsync("Add user", ("Name", program), ("Role", "monitor"));
        await RunAsync($"Permit {program}", ("Write", "^a|b$"));
        (await cluster.SendAsync($"GET /v1/users/{program}")).GetRawText().ShouldMatch(@"monitor.*""write"":""\^a\|b\$""");
        await RunAsync($"Remove {program}");
        (await cluster.SendAsync("GET /v1/users")).GetRawText().ShouldNotContain($"\"{program}\"");

        async Task RunAsync(string button, params (string Label, string Value)[] inputs)
        {
            await tab.BeginAsync(button, inputs);
            await tab.Dialog().GetByRole(AriaRole.Button, new() { Name = program, Exact = true }).ClickAsync();
            string line = (await tab.Dialog().Locator(".command code").TextContentAsync())!;

            // Like the dialog, the command asks before it destroys data. Here the command has no terminal.
            bool asks = program == "raftmq" && await tab.Dialog().GetByLabel("to confirm").CountAsync() > 0;
            await tab.Button("Cancel").ClickAsync();
            line.ShouldStartWith(program);
            await RunInShellAsync(asks ? Regex.Replace(line, @"^raftmq \w+ \w+", "$0 --yes") : line);
        }
    }

    private static async Task RunInShellAsync(string line)
    {
        const string Programs =
            """raftmq() { "$0" "$@"; }; curl() { command curl -sS --fail-with-body "$@"; }; exec 2>&1""";
        string[] arguments = ["-c", $"{Programs}; {line}", ProgramUnderTest.Executable];
        (int code, string output, _) = await Shell.RunOtherAsync("bash", arguments);
        code.ShouldBe(0, $"{line}\n{output}");
    }
}
