using System.CommandLine;
using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using Microsoft.Extensions.Logging.Abstractions;
using RaftMQ.Cli;
using RaftMQ.Cli.Image;
using RaftMQ.Contracts;
using RaftMQ.Server;
using RaftMQ.Server.Processes;

namespace RaftMQ.Integration.Tests.Cli.Image;

/// <summary>RabbitMQ's programs in the image, against a real status socket with a prepared status.</summary>
public sealed class RabbitToolsTests : IDisposable
{
    private const string Cluster = """
        {"cluster":"1","node":1,"clusterVersion":1,"leader":1,"term":1,"commitIndex":1,"electionTimeoutMs":20,"joint":false,
         "members":[{"node":1,"client":"broker:8080","peer":"broker:7001","suffrage":"voter"}]}
        """;

    private readonly string _path = Path.Combine(Path.GetTempPath(), Path.GetRandomFileName());
    private readonly TcpListener _port = new(IPAddress.Loopback, 0);
    private StatusSocket? _socket;
    private LocalStatus _status;
    private int _questions;

    public RabbitToolsTests()
    {
        _port.Start();
        _status = new LocalStatus(
            "1.2.3", WhyNotReady: null, IsFull: false, IsClusterFull: false, [new LocalListener("amqps", "127.0.0.1", Port)],
            JsonSerializer.Deserialize(Cluster, ClusterReportJson.Default.ClusterReport)!);
        _socket = Open();
    }

    public static TheoryData<string, string> UsualChecks => new()
    {
        { "rabbitmq-diagnostics -q ping", "Ping succeeded" },
        { "rabbitmq-diagnostics ping --quiet --timeout 5", "Ping succeeded" },
        { "rabbitmq-diagnostics --erlang-cookie status -n rabbit@localhost -t 3 check_running -s", "is ready" },
        { "rabbitmq-diagnostics is_running --node=rabbit@127.0.0.1", "is ready" },
        { "rabbitmq-diagnostics check_port_connectivity", "(amqps)" },
        { "rabbitmq-diagnostics check_port_listener PORT", "listens" },
        { "rabbitmq-diagnostics check_protocol_listener amqp/ssl", "listens" },
        { "rabbitmq-diagnostics check_local_alarms", "no local alarms" },
        { "rabbitmq-diagnostics check_alarms", "no alarms" },
        { "rabbitmq-diagnostics check_virtual_hosts", "is ready" },
        { "rabbitmqctl status", "node 1 of RaftMQ 1.2.3 is ready" },
        { "rabbitmqctl status --formatter json", "\"version\":\"1.2.3\"" },
        { "rabbitmqctl node_health_check", "Health check passed" },
        { "rabbitmqctl cluster_status", "broker:7001" },
    };

    private int Port => ((IPEndPoint)_port.LocalEndpoint).Port;

    public void Dispose()
    {
        _socket?.Dispose();
        _port.Dispose();
        File.Delete(_path);
    }

    [Theory]
    [MemberData(nameof(UsualChecks))]
    public async Task A_health_check_passes_only_while_the_node_is_ready(string command, string output)
    {
        (await RunAsync(command)).ShouldContain(output);

        _status = _status with { WhyNotReady = "no leader" };
        (await FailureOfAsync(command)).ShouldBe("the node is not ready: no leader");

        _socket!.Dispose();
        (await FailureOfAsync(command)).ShouldContain("no node runs in this container");
    }

    [Theory]
    [InlineData("rabbitmqctl await_startup")]
    [InlineData("rabbitmqctl wait --timeout 60 /var/lib/rabbitmq/pid")]
    [InlineData("rabbitmqctl wait --pid 1")]
    public async Task A_waiting_command_ends_when_the_node_has_started_and_is_ready(string command)
    {
        _socket!.Dispose();
        Task<string> waiting = RunAsync(command);

        _socket = StatusSocket.Open(
            _path, () => Task.FromResult(++_questions < 2 ? _status with { WhyNotReady = "no leader" } : _status),
            NullLogger.Instance);

        await waiting;
        _questions.ShouldBe(2);
    }

    [Fact]
    public async Task The_hook_of_a_pod_waits_for_the_permit_to_stop_and_not_for_the_answer()
    {
        const string Hook = "rabbitmqctl await_online_quorum_plus_one";
        _status = _status with { MayStop = true };
        (await FailureOfAsync(Hook)).ShouldContain("as the node's user");
        using StatusSocket? permits = StatusSocket.Open(
            StatusSocket.PathForStop(_path), () => Task.FromResult(_status with { MayStop = ++_questions == 2 }),
            NullLogger.Instance, isPrivate: true);

        await RunAsync("rabbitmqctl check_if_node_is_quorum_critical");
        _questions.ShouldBe(0);
        await RunAsync(Hook);
        _questions.ShouldBe(2);
    }

    [Fact]
    public async Task A_waiting_command_fails_at_its_timeout()
    {
        _status = _status with { WhyNotReady = "no leader" };

        (await FailureOfAsync("rabbitmqctl await_startup -t 1")).ShouldContain("not ready within 1 s");
    }

    [Fact]
    public async Task A_full_node_fails_both_checks_of_alarms_and_a_full_cluster_only_one()
    {
        _status = _status with { IsClusterFull = true };
        (await FailureOfAsync("rabbitmq-diagnostics check_alarms")).ShouldContain("the cluster has no space");
        await RunAsync("rabbitmq-diagnostics check_local_alarms");

        _status = _status with { IsFull = true, IsClusterFull = false };
        (await FailureOfAsync("rabbitmq-diagnostics check_alarms")).ShouldContain("this node has no space");
        (await FailureOfAsync("rabbitmq-diagnostics check_local_alarms")).ShouldContain("this node has no space");
        await RunAsync("rabbitmq-diagnostics ping");
    }

    [Fact]
    public async Task A_closed_port_fails_the_check_of_connectivity()
    {
        _port.Stop();

        (await FailureOfAsync("rabbitmq-diagnostics check_port_connectivity")).ShouldContain("cannot connect to port");
    }

    [Theory]
    [InlineData("rabbitmq-diagnostics check_port_listener 1883", "does not listen for 1883")]
    [InlineData("rabbitmq-diagnostics check_protocol_listener amqp", "does not listen for amqp")]
    [InlineData("rabbitmq-diagnostics check_port_listener", "is missing")]
    [InlineData("rabbitmq-diagnostics -n rabbit@192.0.2.1 ping", "is not this container")]
    [InlineData("rabbitmq-diagnostics ping --fast", "does not know the option --fast")]
    [InlineData("rabbitmq-diagnostics ping check_alarms", "does not take the argument")]
    [InlineData("rabbitmq-diagnostics ping -t soon", "--timeout must be a number")]
    [InlineData("rabbitmq-diagnostics ping -n", "the value of --node is missing")]
    [InlineData("rabbitmqctl -p shop list_queues name", "use `raftmq queue list`")]
    [InlineData("rabbitmqctl add_user anna secret", "use `raftmq user add`")]
    [InlineData("rabbitmqadmin list queues", "use `raftmq queue list`")]
    [InlineData("rabbitmqctl eval 1.", "see `raftmq --help`")]
    [InlineData("rabbitmq-plugins enable rabbitmq_management rabbitmq_stomp", "does not have rabbitmq_stomp;")]
    [InlineData("rabbitmq-plugins disable rabbitmq_amqp1_0", "cannot be disabled")]
    public async Task What_is_not_true_or_not_possible_fails_with_the_reason(string command, string reason) =>
        (await FailureOfAsync(command)).ShouldContain(reason);

    [Fact]
    public async Task A_built_in_plugin_can_be_enabled_before_the_node_starts()
    {
        _socket!.Dispose();

        (await RunAsync("rabbitmq-plugins enable --offline rabbitmq_management rabbitmq_delayed_message_exchange"))
            .ShouldContain("rabbitmq_delayed_message_exchange is built in");
        (await RunAsync("rabbitmq-plugins enable rabbitmq_consistent_hash_exchange")).ShouldContain("x-consistent-hash");
        (await RunAsync("rabbitmq-plugins enable rabbitmq_amqp1_0")).ShouldContain("the usual AMQP port");
        (await File.ReadAllTextAsync(PluginsFile)).ShouldBe("[rabbitmq_management].\n");
        File.Delete(PluginsFile);
    }

    [Fact]
    public async Task The_plugins_of_ports_are_switched_in_the_file_that_a_node_reads()
    {
        await File.WriteAllTextAsync(PluginsFile, "[rabbitmq_management].");
        (await FailureOfAsync("rabbitmq-plugins is_enabled rabbitmq_mqtt")).ShouldContain("does not enable rabbitmq_mqtt");

        await RunAsync("rabbitmq-plugins enable --offline rabbitmq_web_mqtt");
        (await File.ReadAllTextAsync(PluginsFile)).ShouldBe("[rabbitmq_management,rabbitmq_web_mqtt].\n");
        await RunAsync("rabbitmq-plugins is_enabled rabbitmq_mqtt");

        await RunAsync("rabbitmq-plugins disable rabbitmq_mqtt");
        (await File.ReadAllTextAsync(PluginsFile)).ShouldBe("[rabbitmq_management].\n");

        await RunAsync("rabbitmq-plugins set rabbitmq_prometheus");
        (await File.ReadAllTextAsync(PluginsFile)).ShouldBe("[rabbitmq_prometheus].\n");
        File.Delete(PluginsFile);
    }

    [Fact]
    public void Every_command_that_is_named_as_a_replacement_exists()
    {
        foreach ((string ours, _) in RabbitTools.Replacements)
        {
            ParseResult parsed = CommandLine.Build().Parse(ours);

            parsed.CommandResult.Command.Name.ShouldBe(ours.Split(' ')[^1]);
            parsed.UnmatchedTokens.ShouldBeEmpty();
        }
    }

    [Fact]
    public async Task A_node_replaces_the_socket_of_a_killed_node_but_not_that_of_a_running_one()
    {
        Open().ShouldBeNull();
        await RunAsync("rabbitmqctl ping");

        // A killed process leaves the file of its socket behind.
        File.Move(_path, _path + ".left");
        _socket!.Dispose();
        File.Move(_path + ".left", _path);
        _socket = Open();

        await RunAsync("rabbitmqctl ping");
    }

    private string PluginsFile => _path + ".plugins";

    private StatusSocket? Open() => StatusSocket.Open(_path, () => Task.FromResult(_status), NullLogger.Instance);

    private async Task<string> RunAsync(string command)
    {
        await using var output = new StringWriter();
        await RabbitTools.RunAsync(
            command.Replace("PORT", $"{Port}", StringComparison.Ordinal).Split(' '),
            name => name switch
            {
                HealthChecks.SocketVariable => _path,
                "RABBITMQ_ENABLED_PLUGINS_FILE" => PluginsFile,
                _ => null,
            },
            output);
        return output.ToString();
    }

    private async Task<string> FailureOfAsync(string command) =>
        (await Should.ThrowAsync<CommandFailedException>(() => RunAsync(command))).Message;
}
