using System.Text.Json;

namespace RaftMQ.Integration.Tests.Cli;

/// <summary>Errors as JSON, and suggestions for mistyped names.</summary>
public sealed class CommandErrorTests : ServiceCommandTestBase
{
    [Theory]
    [InlineData("queue show nothing", 6, "no-such-queue", 404)]
    [InlineData("publish nothing a --lines", 6, "no-such-queue", 404)]
    [InlineData("unbind amq.direct nothing", 6, "no-such-binding", 404)]
    [InlineData("queue create jobs --retry-factor 11", 6, "bad-value", 400)]
    [InlineData("queue list --user nobody", 7, "not-authenticated", 401)]
    [InlineData("cluster status --user nobody", 7, "not-authenticated", 401)]
    [InlineData("queue show", 2, "configuration", null)]
    [InlineData("queue shw jobs", 2, "configuration", null)]
    public async Task With_json_an_error_has_the_code_of_the_API(string line, int exitCode, string code, int? status)
    {
        string[] variables = line.Contains("--user", StringComparison.Ordinal) ? ["RAFTMQ_PASSWORD=wrong"] : [];

        (int ended, string output, string error) = await Commands.RunWithAsync(variables, ArgumentsOf($"{line} --json"));

        var json = JsonElement.Parse(error);
        (ended, output, json.GetProperty("exitCode").GetInt32(), $"{json.GetProperty("code")}")
            .ShouldBe((exitCode, "", exitCode, code));
        (json.TryGetProperty("status", out JsonElement sent) ? sent.GetInt32() : (int?)null).ShouldBe(status);
        (await Commands.RunWithAsync(variables, ArgumentsOf(line))).Error.ShouldBe($"raftmq: {json.GetProperty("detail")}\n");
    }

    [Theory]
    [InlineData("queue list")]
    [InlineData("status")]
    [InlineData("top")]
    public async Task With_json_a_failed_connection_is_json(string line)
    {
        (int code, _, string error) = await Commands.RunAsync([.. line.Split(' '), "--json", "--url", "http://127.0.0.1:1"]);

        (code, $"{JsonElement.Parse(error).GetProperty("code")}").ShouldBe((6, "unreachable"));
    }

    [Theory]
    [InlineData("queue show ordrs", "orders")]
    [InlineData("publish Orders text", "orders")]
    [InlineData("publish ordrs text --lines", "orders")]
    [InlineData("receive oredrs", "orders")]
    [InlineData("bind events ordrs", "orders")]
    [InlineData("bind evnts orders", "events")]
    [InlineData("bind amq.direct evnts --to-exchange", "events")]
    [InlineData("queue list --vhost shpo", "shop")]
    [InlineData("vhost limits shpo", "shop")]
    [InlineData("user limits ana", "anna")]
    public async Task A_mistyped_name_gets_a_suggestion_instead_of_the_advice_to_create_it(string line, string meant)
    {
        await Api.Put("/v1/queues/orders", "{}");
        await Api.Put("/v1/exchanges/events", """{"type":"topic"}""");
        await Api.Put("/v1/vhosts/shop");
        await Api.Put("/v1/users/anna", "{}");

        (int code, _, string error) = await RunAsync(line);

        code.ShouldBe(6);
        error.ShouldContain($"did you mean \"{meant}\"?");
        error.ShouldNotContain("create");
    }

    [Fact]
    public async Task No_name_is_suggested_that_the_user_may_not_see()
    {
        await OutputAsync("vhost create shop");
        await OutputAsync("queue create orders --vhost shop");
        string password = (await RunAsync("user add anna --all")).Output.Trim();

        foreach (string line in (string[])["queue show ordrs", "queue show ordrs --vhost shop", "queue list --vhost shpo"])
        {
            (int code, _, string error) =
                await Commands.RunWithAsync(["RAFTMQ_USER=anna", $"RAFTMQ_PASSWORD={password}"], ArgumentsOf(line));

            code.ShouldBeOneOf(6, 7);
            error.ShouldNotContain("did you mean");
        }
    }
}
