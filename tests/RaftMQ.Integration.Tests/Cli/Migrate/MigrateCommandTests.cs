using System.CommandLine;
using RaftMQ.Cli.Migrate;
using RaftMQ.Server;

namespace RaftMQ.Integration.Tests.Cli.Migrate;

/// <summary>The options of <c>raftmq migrate</c>.</summary>
public sealed class MigrateCommandTests
{
    [Theory]
    [InlineData("/a", "", "--vhost b", "--from names the virtual host 'a', and --vhost 'b'")]
    [InlineData("", "/b", "", "--to names a virtual host, and --from does not")]
    [InlineData("", "", "--dry-run --follow", "omit --follow")]
    public async Task Contradicting_options_are_refused(string fromHost, string toHost, string options, string problem)
    {
        ParseResult parsed =
            MigrateCommand.Build().Parse($"--from amqp://127.0.0.1:1{fromHost} --to amqp://127.0.0.1:2{toHost} {options}");

        CommandFailedException failure = await Should.ThrowAsync<CommandFailedException>(parsed.InvokeAsync(
            new() { EnableDefaultExceptionHandler = false, ProcessTerminationTimeout = null },
            TestContext.Current.CancellationToken));

        failure.ExitCode.ShouldBe(ExitCode.Configuration);
        failure.Message.ShouldContain(problem);
    }
}
