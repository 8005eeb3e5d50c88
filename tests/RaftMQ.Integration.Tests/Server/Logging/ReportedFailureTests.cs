using System.Diagnostics;
using RaftMQ.Testing.Processes;

namespace RaftMQ.Integration.Tests.Server.Logging;

/// <summary>What a node writes about failures on other threads.</summary>
public sealed class ReportedFailureTests : NodeProcessTestBase
{
    [Fact, Slow]
    public async Task A_failed_export_is_logged_without_the_address_of_the_collector_and_the_node_stops_in_order()
    {
        Process node = StartProgram(
            "env", "OTEL_EXPORTER_OTLP_ENDPOINT=http://127.0.0.1:1/secret", "OTEL_METRIC_EXPORT_INTERVAL=100",
            ProgramPath, "serve", "--config", ServeFile().Path);

        (await UntilLogged(node, LogEvent.ExportFailed)).ShouldNotContain("/secret");
        await UntilLeader();
        await Stop(node);
        (await EndOf(node)).ShouldBe(0);
    }

    [Fact, Slow]
    public async Task An_unhandled_exception_is_reported_as_an_internal_error()
    {
        ConfigurationFile file = ServeFile();
        string now = Path.Combine(file.Folder, "now");
        Process node = StartProgram(
            "env", $"DOTNET_STARTUP_HOOKS={typeof(StartupHook).Assembly.Location}", $"{StartupHook.CrashFile}={now}",
            ProgramUnderTest.Managed, "serve", "--config", file.Path);

        // After its first line, the program has its handler.
        await node.StandardError.ReadLineAsync(Cancelled);
        await File.WriteAllTextAsync(now, "", Cancelled);

        (await UntilSaid(node, "System.InvalidOperationException: a test wants it")).ShouldStartWith("raftmq: ");
        (await EndOf(node)).ShouldBe(1);
    }
}
