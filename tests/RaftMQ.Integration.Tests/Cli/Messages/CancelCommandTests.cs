namespace RaftMQ.Integration.Tests.Cli.Messages;

public sealed class CancelCommandTests : ServiceCommandTestBase
{
    [Theory]
    [InlineData("jobs")]
    [InlineData("--exchange amq.headers --header kind=call")]
    public async Task A_message_is_replaced_and_cancelled_by_its_key(string target)
    {
        await OutputAsync("queue create jobs");
        await Api.Post("/v1/exchanges/amq.headers/bindings", """{"queue":"jobs","headers":{"kind":"call"}}""");
        await OutputAsync($"publish {target} old --replace-key k");
        await OutputAsync($"publish {target} new --replace-key k");

        (await OutputAsync($"cancel {target} k")).ShouldBe("cancelled 1 message\n");
        (await OutputAsync($"cancel {target} k")).ShouldBe("cancelled 0 messages\n");
    }

    [Theory]
    [InlineData("cancel jobs", "KEY is missing")]
    [InlineData("cancel jobs k --routing-key r", "raftmq cancel --help")]
    [InlineData("publish jobs --lines --replace-key k", "only the last line")]
    public async Task A_wrong_command_line_is_refused(string line, string error) =>
        (await RunAsync(line)).Error.ShouldContain(error);
}
