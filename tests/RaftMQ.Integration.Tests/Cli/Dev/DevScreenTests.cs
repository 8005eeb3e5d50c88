using System.Text.RegularExpressions;
using RaftMQ.Cli.Dev;

namespace RaftMQ.Integration.Tests.Cli.Dev;

/// <summary>The output of <c>raftmq dev</c>.</summary>
public sealed class DevScreenTests
{
    private static readonly DevPlan Plan = new(
        8080,
        [
            new DevNode(1, 7001, Joins: false) { AmqpPort = 5672, MqttPort = 1883, WebMqttPort = 15675 },
            new DevNode(2, 7002, Joins: false) { AmqpPort = 5673, MqttPort = 1884, WebMqttPort = 15676 },
        ]);

    [Fact]
    public void The_table_shows_role_and_address_of_each_node_and_three_commands()
    {
        string text = Shown(
            isTerminal: false, screen =>
                screen.Table(Plan, [new NodeView(1, "Follower", 3), new NodeView(2, "Leader", 3)], "/data"));

        text.ShouldMatch(@"(?m)^  1\s+Follower\s+http://127\.0\.0\.1:8080   amqp://127\.0\.0\.1:5672   mqtt://\S+:1883$");
        text.ShouldMatch(@"(?m)^  2\s+Leader\s+http://127\.0\.0\.1:8081   amqp://127\.0\.0\.1:5673   mqtt://\S+:1884$");
        text.ShouldContain("ws://127.0.0.1:15675/ws");
        Regex.Count(text, "(?m)^  curl ").ShouldBe(3);
        text.ShouldMatch(@"(?m)^  .+ dev add --data /data$");
        text.ShouldContain("Ctrl-C stops it; the data stays in /data");
    }

    [Theory]
    [InlineData("RAFTMQ_SECURITY_GUEST", true)]
    [InlineData("RAFTMQ_LOG_LEVEL", false)]
    [InlineData("RAFTMQ_URL", false)]
    [InlineData("RAFTMQ_PASSWORD", false)]
    [InlineData("RABBITMQ_NODE_PORT", true)]
    [InlineData("RABBITMQ_DEFAULT_USER", false)]
    [InlineData("PATH", false)]
    public void The_table_names_a_setting_that_the_nodes_do_not_get(string variable, bool isNamed)
    {
        string text = Shown(isTerminal: false, screen =>
        {
            screen.IgnoredSettings([variable]);
            screen.Table(Plan, [new NodeView(1, "Leader", 3)], "/data");
        });

        text.Contains($"WARNING: dev ignores {variable}.").ShouldBe(isNamed);
    }

    [Theory]
    [InlineData("Follower", "Leader", true)]
    [InlineData(NodeView.Hidden, NodeView.Hidden, true)]
    [InlineData(NodeView.NotRunning, "Leader", false)]
    [InlineData("Follower", "Candidate", false)]
    public void The_table_invites_requests_only_if_every_node_accepts_them(string first, string second, bool isReady)
    {
        string text = Shown(
            isTerminal: false, screen => screen.Table(Plan, [new NodeView(1, first, 3), new NodeView(2, second, 3)], "/data"));

        text.Contains("Any node accepts any request").ShouldBe(isReady);
        text.Contains("Wait for the line \"all nodes are ready\"").ShouldBe(!isReady);
        Shown(isTerminal: false, screen => screen.Ready()).ShouldContain("all nodes are ready");
    }

    [Fact]
    public void The_command_of_the_demo_names_the_node_unless_it_has_the_default_port()
    {
        Shown(isTerminal: false, screen => screen.DemoStarted(Plan)).ShouldNotContain("trace");
        Shown(isTerminal: false, screen => screen.DemoOrderFailed(Plan, "order-4711")).TrimEnd()
            .ShouldEndWith(" trace order-4711");
        Shown(isTerminal: false, screen => screen.DemoOrderFailed(Plan with { FirstClientPort = 9000 }, "order-4711")).TrimEnd()
            .ShouldEndWith(" trace order-4711 --url http://127.0.0.1:9000");
    }

    [Fact]
    public void Colours_appear_only_on_a_terminal()
    {
        Shown(isTerminal: true, screen => screen.NewLeader(2, 3)).ShouldContain('\u001b');
        Shown(isTerminal: false, screen => screen.NewLeader(2, 3)).ShouldNotContain('\u001b');
    }

    [Fact]
    public void Every_event_is_one_line_with_the_name_of_its_node()
    {
        Shown(isTerminal: false, screen => screen.NewLeader(2, 3))
            .ShouldMatch(@"^\d\d:\d\d:\d\d  node 2    leader of term 3\r?\n$");
        Shown(isTerminal: false, screen => screen.Ended(1, 128 + 9, "", TimeSpan.FromSeconds(1)))
            .ShouldMatch(@"node 1    ended with signal 9; starting it again in 1 s\r?\n$");
        Shown(isTerminal: false, screen => screen.Ended(1, 3, " (the data folder is locked)", null))
            .ShouldMatch(
                @"node 1    ended with exit code 3 \(the data folder is locked\); "
                + @"not restarted: this needs your attention\r?\n$");
    }

    [Theory]
    [InlineData("12:30:01 info  a peer is up", false)]
    [InlineData("12:30:01 debug a frame", false)]
    [InlineData("12:30:01 warn  the disk is slow", true)]
    [InlineData("12:30:01 fatal an invariant", true)]
    [InlineData("raftmq: port 8080 is taken", true)]
    [InlineData("Unhandled exception.", true)]
    [InlineData("", true)]
    public void Only_warnings_and_foreign_lines_of_a_node_are_passed_on(string line, bool isNoteworthy) =>
        LogLine.IsNoteworthy(line).ShouldBe(isNoteworthy);

    [Fact]
    public void The_progress_of_a_start_is_shown()
    {
        const string Line = "12:30:01 info  reading the log: 412 MiB of 1.0 GiB, 40 %, 310 MiB/s";

        LogLine.IsProgress(Line).ShouldBeTrue();
        LogLine.IsProgress("12:30:01 info  replaying the log: up to entry 5 of 9, 55 %, 4 entries/s").ShouldBeTrue();
        LogLine.IsProgress("12:30:01 info  recovered 9 entries").ShouldBeFalse();
        LogLine.IsProgress("reading the log: ").ShouldBeFalse();
        Shown(isTerminal: true, screen => screen.Progress(1, LogLine.MessageOf(Line)))
            .ShouldContain("  node 1    reading the log: 412 MiB of 1.0 GiB, 40 %, 310 MiB/s");
    }

    private static string Shown(bool isTerminal, Action<DevScreen> show)
    {
        using var output = new StringWriter();
        show(new DevScreen(output, isTerminal));
        return output.ToString();
    }
}
