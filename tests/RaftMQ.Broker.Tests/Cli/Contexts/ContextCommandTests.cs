namespace RaftMQ.Cli.Tests.Contexts;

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
    [InlineData("RAFTMQ_TOKEN=rmq_own", "", 1, "Bearer rmq_own", "?vhost=shop")]
    [InlineData("RAFTMQ_PASSWORD=sécret", "--user anna", 1, Anna, "?vhost=shop")]
    [InlineData("RAFTMQ_URL={1} RAFTMQ_TOKEN=rmq_own", "--context two", 2, Anna, "")]
    [InlineData("", "--url {2}", 2, null, "")]
    [InlineData("RAFTMQ_URL={2}", "", 2, null, "")]
    [InlineData("RAFTMQ_CONTEXT=one", "--url {2}", 2, null, "")]
    [InlineData("", "--context one --url {2}", 2, "Bearer rmq_one", "?vhost=shop")]
    public async Task Options_override_variables_and_variables_override_the_current_context(
        string variables, string options, int node, string? login, string query)
    {
        await StoreBothAsync();

        await RunAsync($"queue show jobs {options}", variables);

        (FakeApi asked, FakeApi other) = node == 1 ? (_one, _two) : (_two, _one);
        asked.Requests.ShouldBe([$"GET /v1/queues/jobs{query}"]);
        asked.Logins.ShouldBe([login]);
        other.Requests.ShouldBeEmpty();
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
    [InlineData("", "context add none --url {1}", "is not \"none\"")]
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

    private Task<(int Code, string Output, string Error)> RunAsync(string line, string variables = "", string input = "")
    {
        return Commands.RunAsync(input, [$"HOME={_home.FullName}", .. Words(variables)], Words(line));

        string[] Words(string text) =>
            text.Replace("{1}", _one.Url).Replace("{2}", _two.Url).Split(' ', StringSplitOptions.RemoveEmptyEntries);
    }
}
