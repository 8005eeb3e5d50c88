namespace RaftMQ.Integration.Tests.Cli.Contexts;

/// <summary><c>raftmq context</c>, and which address and login a command uses.</summary>
public sealed class ContextCommandTests : IDisposable
{
    private const string Anna = "Basic YW5uYTpzw6ljcmV0";

    private readonly DirectoryInfo _home = Directory.CreateTempSubdirectory();
    private readonly FakeApi _one = new();
    private readonly FakeApi _two = new();

    private string FilePath => Path.Combine(_home.FullName, ".config", "raftmq", "contexts.json");

    /// <summary>The current context is "one", with a token. The context "two" has a password.</summary>
    [Theory]
    [InlineData("", "", 1, "Bearer rmq_one", "?vhost=shop")]
    [InlineData("", "--vhost other", 1, "Bearer rmq_one", "?vhost=other")]
    [InlineData("", "--context two", 2, Anna, "")]
    [InlineData("RAFTMQ_CONTEXT=two", "", 2, Anna, "")]
    [InlineData("RAFTMQ_CONTEXT=two", "--context one", 1, "Bearer rmq_one", "?vhost=shop")]
    [InlineData("RAFTMQ_TOKEN=rmq_own", "", 1, "Bearer rmq_one", "?vhost=shop")]
    [InlineData("RAFTMQ_TOKEN=rmq_own", "--url {2}", 2, "Bearer rmq_own", "")]
    [InlineData("RAFTMQ_CONTEXT=two RAFTMQ_PASSWORD=other", "--user anna", 2, Anna, "")]
    [InlineData("RAFTMQ_URL={1} RAFTMQ_TOKEN=rmq_own", "--context two", 2, Anna, "")]
    [InlineData("", "--url {2}", 2, null, "")]
    [InlineData("RAFTMQ_URL={2}", "", 2, null, "")]
    [InlineData("RAFTMQ_CONTEXT=one", "--url {2}", 2, null, "")]
    [InlineData("", "--context one --url {1}", 1, "Bearer rmq_one", "?vhost=shop")]
    public async Task A_command_uses_either_a_context_or_the_variables(
        string variables, string options, int node, string? login, string query)
    {
        await StoreBothAsync();

        await RunAsync($"queue show jobs {options}", variables);

        (FakeApi asked, FakeApi other) = node == 1 ? (_one, _two) : (_two, _one);
        asked.Requests.ShouldBe([$"GET /v1/queues/jobs{query}"]);
        asked.Logins.ShouldBe([login ?? $"Basic {Convert.ToBase64String("guest:guest"u8)}"]);
        other.Requests.ShouldBeEmpty();
    }

    [Theory]
    [InlineData("", "--context one --url {2}", "the context one has no address")]
    [InlineData("RAFTMQ_PASSWORD=other", "--context one --user anna", "the context has no password of anna")]
    [InlineData("RAFTMQ_PASSWORD=other", "--context asks", "the context has no password of bob")]
    [InlineData("", "--context two --user bob", "the context has no password of bob")]
    [InlineData("RAFTMQ_ALLOW_INSECURE=true", "--context far", "--allow-insecure")]
    public async Task A_secret_is_not_sent_where_it_does_not_belong(string variables, string options, string text)
    {
        await StoreBothAsync();
        await RunAsync("context add asks --url {2} --user bob");
        await RunAsync("context add far --url http://192.0.2.1:8080 --token-stdin", input: "rmq_far\n");

        (int code, _, string error) = await RunAsync($"queue show jobs {options}", variables);

        code.ShouldBe(2);
        error.ShouldContain(text);
        _one.Requests.Concat(_two.Requests).ShouldBeEmpty();
    }

    [Theory]
    [InlineData("", "--url {2}", "--url overrides the context one: its login and its virtual host are not used\n")]
    [InlineData("RAFTMQ_URL={2}", "", "RAFTMQ_URL overrides the context one")]
    [InlineData("RAFTMQ_TOKEN=rmq_own", "", "RAFTMQ_TOKEN is ignored, because the context one is used\n")]
    [InlineData("RAFTMQ_TOKEN=rmq_own", "--context two", "raftmq: ")]
    [InlineData("", "", "raftmq: ")]
    public async Task A_command_says_what_it_ignores_but_completion_is_silent(string variables, string options, string start)
    {
        await StoreBothAsync();

        (await RunAsync($"queue show jobs {options}", variables)).Error.ShouldStartWith(start);
        (await Commands.RunWithAsync(
            [$"HOME={_home.FullName}", .. Words(variables)], "[suggest]", $"queue show {string.Join(' ', Words(options))} "))
            .Error.ShouldBe("");
    }

    [Fact]
    public async Task A_confirmation_names_the_context_and_the_virtual_host()
    {
        await StoreBothAsync();
        _one.On("GET /v1/queues/jobs?vhost=shop", """{"queue":"jobs"}""");
        _one.Fallback = _ => Task.FromResult<string?>("""{"complete":true,"changes":[]}""");

        (await RunAsync("queue purge jobs")).Error.ShouldContain("will be removed (context one, virtual host shop); add --yes");
    }

    [Fact]
    public async Task The_virtual_host_of_a_context_does_not_narrow_an_export()
    {
        await StoreBothAsync();

        await RunAsync("definitions export");

        _one.Requests.ShouldBe(["GET /api/definitions"]);
    }

    [Fact]
    public async Task Secrets_are_stored_for_the_owner_only_and_never_printed()
    {
        await StoreBothAsync();

        foreach (string line in (string[])["list", "list --json", "show", "show --json", "show two", "show two --json"])
        {
            (int code, string output, _) = await RunAsync($"context {line}");
            code.ShouldBe(0);
            output.ShouldContain("http://127.0.0.1");
            output.ShouldNotMatch("rmq_one|cret");
        }

        if (!OperatingSystem.IsWindows())
        {
            File.GetUnixFileMode(FilePath).ShouldBe(UnixFileMode.UserRead | UnixFileMode.UserWrite);
        }
    }

    [Fact]
    public async Task A_removed_context_is_no_longer_current_and_leaves_no_secret()
    {
        await StoreBothAsync();

        (await RunAsync("context rm one")).ShouldBe((0, "removed\n", ""));

        (await RunAsync("context ls")).Output.ShouldBe(
            $"context\tcurrent\turl\tvhost\tlogin\ntwo\tno\t{_two.Url.TrimEnd('/')}\t/\tuser anna, with a stored password\n");
        (await RunAsync("context show")).Error.ShouldContain("no context is chosen");
        (await File.ReadAllTextAsync(FilePath, TestContext.Current.CancellationToken)).ShouldNotContain("rmq_one");
    }

    [Theory]
    [InlineData("", "context use twoo", "there is no context \"twoo\" (did you mean \"two\"?)")]
    [InlineData("", "queue list --context three", "there is no context \"three\"")]
    [InlineData("RAFTMQ_CONTEXT=one RAFTMQ_URL={2}", "queue list", "are both set; unset one")]
    [InlineData("", "context add none --url {1}", "must not be \"none\"")]
    [InlineData("", "context add one", "--url is missing")]
    [InlineData("", "context add one --url {1} --password-stdin", "a password needs --user")]
    [InlineData("", "context add one --url {1} --token-stdin", "standard input is empty")]
    [InlineData("", "context add one --url {1} --ca missing.crt", "there is no file")]
    public async Task A_mistake_is_refused_and_changes_nothing(string variables, string line, string text)
    {
        await StoreBothAsync();
        string before = await File.ReadAllTextAsync(FilePath, TestContext.Current.CancellationToken);

        (int code, _, string error) = await RunAsync(line, variables);

        code.ShouldBe(2);
        error.ShouldContain(text);
        (await File.ReadAllTextAsync(FilePath, TestContext.Current.CancellationToken)).ShouldBe(before);
    }

    [Theory]
    [InlineData("""{"contexts": {"one": {"token": rmq_one}}}""")]
    [InlineData("""{"contexts": {"one": {"url": null}}}""")]
    [InlineData("""{"contexts": {"one": null}}""")]
    [InlineData("null")]
    public async Task A_damaged_file_is_named_and_not_quoted(string text)
    {
        await StoreBothAsync();
        await File.WriteAllTextAsync(FilePath, text, TestContext.Current.CancellationToken);

        (await RunAsync("queue list"))
            .ShouldBe((2, "", $"raftmq: {FilePath} is damaged in line 1; correct or delete the file\n"));
        await RunAsync("queue show jobs --url {2}");
        _two.Requests.ShouldBe(["GET /v1/queues/jobs"]);
    }

    public void Dispose()
    {
        _one.Dispose();
        _two.Dispose();
        _home.Delete(recursive: true);
    }

    private async Task StoreBothAsync()
    {
        (await RunAsync("context add one --url {1} --vhost shop --token-stdin", input: "rmq_one\n")).Error.ShouldBe("");
        (await RunAsync("context add two --url {2} --user anna --password-stdin", input: "sécret\n")).Error.ShouldBe("");
        (await RunAsync("context use one")).Error.ShouldBe("");
    }

    private Task<(int Code, string Output, string Error)> RunAsync(string line, string variables = "", string input = "") =>
        Commands.RunAsync(input, [$"HOME={_home.FullName}", .. Words(variables)], Words(line));

    private string[] Words(string text) =>
        text.Replace("{1}", _one.Url).Replace("{2}", _two.Url).Split(' ', StringSplitOptions.RemoveEmptyEntries);
}
