using Microsoft.Extensions.Logging;
using RaftMQ.Http.Connections;
using RaftMQ.Server;
using RaftMQ.Server.Processes;

namespace RaftMQ.Integration.Tests.Server.Processes;

/// <summary>The number of client connections depends on the limit on open files.</summary>
public sealed class OpenFileLimitTests
{
    [Theory]
    [InlineData(512, 64)]
    [InlineData(1_024, 576)]
    [InlineData(4_096, 3_648)]
    public void A_low_limit_reduces_the_number_of_connections_with_a_warning(int limit, int connections)
    {
        var log = new Lines();

        OpenFileLimit.LimitConnections(new HttpOptions(), limit, log).MaxConnections.ShouldBe(connections);

        log.Single().ShouldBe(
            $"this process may open {limit} files, enough for {connections} client connections on each port and not for 4096 "
            + "(budgets.maxConnections); "
            + "raise the limit to 4544 (LimitNOFILE= in the systemd unit, or ulimit -n)");
    }

    [Theory]
    [InlineData(4_544)]
    [InlineData(65_536)]
    [InlineData(null)]
    public void A_sufficient_limit_changes_nothing(int? limit)
    {
        var log = new Lines();

        OpenFileLimit.LimitConnections(new HttpOptions(), limit, log).ShouldBe(new HttpOptions());

        log.ShouldBeEmpty();
    }

    [Fact]
    public void A_limit_that_allows_no_client_connection_is_refused()
    {
        CommandFailedException refusal = Should.Throw<CommandFailedException>(
            () => OpenFileLimit.LimitConnections(new HttpOptions(), 511, new Lines()));

        refusal.ExitCode.ShouldBe(ExitCode.Configuration);
        refusal.Message.ShouldStartWith("this process may open 511 files, but a node needs 512; raise the limit");
    }

    [Theory]
    [InlineData("Max open files            1024                 524288               files     ", 1_024)]
    [InlineData("Max open files            unlimited            unlimited            files     ", null)]
    [InlineData("Max locked memory         8388608              8388608              bytes     ", null)]
    public void The_soft_limit_applies(string line, int? limit) =>
        OpenFileLimit.Read(["Limit                     Soft Limit           Hard Limit           Units     ", line])
        .ShouldBe(limit);

    private sealed class Lines : List<string>, ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
            Add(formatter(state, exception));
    }
}
