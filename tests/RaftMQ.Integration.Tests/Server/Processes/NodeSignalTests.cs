using System.Diagnostics;
using System.Net;
using RaftMQ.Contracts;
using RaftMQ.Testing.Processes;

namespace RaftMQ.Integration.Tests.Server.Processes;

/// <summary>How a node reacts to signals from users, shells and service managers.</summary>
public sealed class NodeSignalTests : NodeProcessTestBase
{
    [Fact, Slow]
    public async Task A_hangup_signal_is_ignored_and_logged()
    {
        Process node = Start("serve", "--config", ServeFile().Path);
        await UntilLeader();

        await Signal(node, "HUP");

        await UntilLogged(node, LogEvent.HangupIgnored);
        (await Client.GetAsync("/topic", Cancelled)).StatusCode.ShouldBe(HttpStatusCode.OK);
        await Stop(node);
        (await EndOf(node)).ShouldBe(0);
    }

    [Theory, Slow]
    [InlineData("QUIT")]
    [InlineData("USR1")]
    public async Task Every_other_terminating_signal_stops_the_node_regularly(string signal)
    {
        Process node = Start("serve", "--config", ServeFile().Path);
        await UntilLeader();

        await Signal(node, signal);

        (await UntilLogged(node, LogEvent.Stopping)).ShouldContain($"SIG{signal}");
        (await EndOf(node)).ShouldBe(0);
    }

    [Fact, Slow]
    public async Task A_node_whose_terminal_is_closed_stops()
    {
        Assert.SkipUnless(
            OperatingSystem.IsLinux() && File.Exists("/usr/bin/script"), "`script` of util-linux makes the terminal");
        string program = ProgramUnderTest.Executable;
        Process terminal = StartProgram(
            "/usr/bin/script", "-q", "-c", $"exec {program} serve --config {ServeFile().Path} >/dev/null 2>&1", "/dev/null");
        await UntilLeader();
        int id = (await Client.GetStringAsync("/v1/node", Cancelled)).As<NodeReport>().Pid;
        using Process node = Process.GetProcessById(id);

        terminal.Kill();

        await node.WaitForExitAsync(Cancelled).WaitAsync(TimeSpan.FromSeconds(60), Cancelled);
    }

    [Fact, Slow]
    public async Task A_node_in_the_background_ignores_interrupts()
    {
        // A shell without job control starts background commands with SIGINT ignored (POSIX, "Asynchronous Lists").
        string program = ProgramUnderTest.Executable;
        Process node = StartProgram("/bin/sh", "-c", $"trap '' INT; exec {program} serve --config {ServeFile().Path}");
        await UntilLeader();

        await Signal(node, "INT");
        (await Client.GetAsync("/topic", Cancelled)).StatusCode.ShouldBe(HttpStatusCode.OK);
        await Stop(node);

        (await EndOf(node)).ShouldBe(0);
    }
}
