using System.Net;
using System.Net.Sockets;
using RaftMQ.Testing.Processes;

namespace RaftMQ.Integration.Tests.Cli;

/// <summary>The program as a user starts it: its output and its exit codes.</summary>
public sealed class CommandLineTests
{
    [Fact]
    public async Task The_version_is_one_line_on_standard_output()
    {
        (await Commands.RunAsync("--version")).ShouldBe((0, "raftmq 0.4.0\n", ""));
    }

    [Theory]
    [InlineData("--help", "Queues and routing:")]
    [InlineData("help", "Queues and routing:")]
    [InlineData("help queue peek", "raftmq peek <QUEUE> [options]")]
    [InlineData("exchange publish --help", "raftmq publish jobs")]
    [InlineData("help queue ls", "raftmq queue list [options]")]
    [InlineData("queue help create", "raftmq queue create <QUEUE> [options]")]
    [InlineData("status --help", "raftmq status --url")]
    [InlineData("version", "raftmq 0.4.0")]
    [InlineData("serve --help", "raftmq serve --config node1.json")]
    [InlineData("classroom --help", "raftmq classroom config.json 0")]
    [InlineData("inspect --help", "raftmq inspect .raftmq/node-1/data --entries 1..20")]
    public async Task Help_goes_to_standard_output_with_an_example(string arguments, string word)
    {
        (int code, string output, string error) = await Commands.RunAsync(arguments.Split(' '));

        (code, error).ShouldBe((0, ""));
        output.ShouldContain(word);
        output.ShouldNotContain("--supervised");
    }

    [Theory]
    [InlineData("bogus", "`raftmq` does not know \"bogus\"")]
    [InlineData("receive jobs --count 20", "does not know \"--count\" (did you mean \"--max\"?)")]
    [InlineData("queue show jobs --count 20", "does not know \"--count\"; see `raftmq queue show --help`")]
    [InlineData("serv --config x", "(did you mean \"serve\"?)")]
    [InlineData("serve --config", "--config")]
    [InlineData("serve --confg x", "`raftmq serve` does not know \"--confg\" (did you mean \"--config\"?)")]
    [InlineData("publish jobs --priorty 5",
        "`raftmq publish` does not know \"--priorty\" (did you mean \"--priority\"?)")]
    [InlineData("publish jobs --priorty",
        "`raftmq publish` does not know \"--priorty\" (did you mean \"--priority\"?)")]
    [InlineData("dev --log-level loud", "--log-level must be debug, info, warning, error, critical or none, not \"loud\"")]
    [InlineData("serve --config a --log-format xml", "--log-format must be text or json, not \"xml\"")]
    [InlineData("serve --config @missing.json", "there is no file @missing.json")]
    [InlineData("test pytest -x", "write -- before the command: raftmq test -- pytest -x")]
    [InlineData("test --keep-on-failure", "--keep-on-failure needs a command")]
    [InlineData("test --nodes 8", "--nodes must be a number from 1 to 7")]
    [InlineData("test --idle-timeout 0", "--idle-timeout must be a duration from 1s to 1d")]
    [InlineData("test --definitions missing.json -- true", "missing.json does not exist")]
    [InlineData("classroom", "CONFIG")]
    [InlineData("classroom config.json", "INDEX")]
    [InlineData("classroom config.json first", "INDEX is a position in the list of addresses, 0 for the first, not \"first\"")]
    [InlineData("classroom missing.json 0", "there is no file missing.json")]
    [InlineData("inspect", "DIR")]
    [InlineData(
        "inspect data --entries x..", "--entries takes an index or a range of them, such as 7, 5..9, 5.. or ..9, not \"x..\"")]
    [InlineData("dev --nodes x", "--nodes must be a number from 1 to 9, not \"x\"")]
    [InlineData("dev --nodes 10", "--nodes must be a number from 1 to 9, not \"10\"")]
    [InlineData("dev --port 0", "--port must be a number from 1 to 65535, not \"0\"")]
    [InlineData("dev --port 65535", "--port must be 1 to 65533, so that 3 nodes have a port each, not 65535")]
    [InlineData("restore file --data new --node x", "--node must be a number from 1 to 2147483647, not \"x\"")]
    [InlineData(
        "restore file --data new --client http://a:1",
        "--client: \"http://a:1\" is a URL; write it as host:port, without http://")]
    [InlineData("recover old --data new --peer a", "--peer: \"a\" has no port")]
    [InlineData("cluster add 4 --client a:1 --peer 0.0.0.0:1", "--peer: nobody can reach a member at 0.0.0.0:1")]
    [InlineData(
        "cluster",
        "a command is missing: status, add, promote, remove, replace, move, transfer, limits or compact; "
            + "see `raftmq cluster --help`")]
    [InlineData(
        "cluster limits --set maxQueues",
        "--set: \"maxQueues\" is not of the form NAME=VALUE; write it as maxMessageBytes=2MiB")]
    [InlineData("cluster limits --set maxQueues=1 --set limits.maxQueues=2", "--set names maxQueues twice")]
    [InlineData("cluster add", "NODE, --client and --peer are missing; see `raftmq cluster add --help`")]
    [InlineData("cluster replace 3 --peer a:1", "NEW and --client are missing")]
    [InlineData("cluster add 4 5 --client a:1 --peer a:2", "`raftmq cluster add` takes only NODE; \"5\" is an extra argument")]
    [InlineData("cluster replace 3 4 5", "`raftmq cluster replace` takes only OLD and NEW; \"5\" is an extra argument")]
    [InlineData("dev remove 2 3", "`raftmq dev remove` takes only NODE; \"3\" is an extra argument")]
    [InlineData("dev add 2", "`raftmq dev add` takes only options; \"2\" is an extra argument")]
    [InlineData(
        "recover old --data old/new",
        "the folder old/new is inside the old folder, old, which must not change; name a folder outside of it")]
    [InlineData("restore file --data new --node 1 --client a:1 --peer a:1", "a:1 is given for both --client and --peer")]
    [InlineData("queue set jobs", "no setting is given, for example --max-failures 5; see `raftmq queue set --help`")]
    [InlineData("queue create jobs --max-failures x", "--max-failures must be a whole number, or unlimited, not \"x\"")]
    [InlineData("queue create jobs --max-messages x", "--max-messages must be a whole number, or unlimited, not \"x\"")]
    [InlineData("queue create jobs --max-failures none", "--max-failures must be a whole number, or unlimited, not \"none\"")]
    [InlineData("queue create jobs --max-failures 5s", "--max-failures must be a whole number")]
    [InlineData("queue create jobs --time-to-live 60", "--time-to-live must be a duration such as 500ms, 90s")]
    [InlineData("queue create jobs --time-to-live-ms 2GiB", "--time-to-live-ms must be a duration such as")]
    [InlineData("queue set jobs --retry-delay 11y", "--retry-delay must be at most 3650d, not \"11y\"")]
    [InlineData("policy set p --pattern . --max-bytes 2G", "--max-bytes must be a size such as")]
    [InlineData("vhost limits test --set maxBytes=7d", "--set: maxBytes must be a size such as")]
    [InlineData("cluster remove 2 --wait 2d", "--wait must be a duration from 0 to 1d in steps of 1s, such as 10m, not \"2d\"")]
    [InlineData("secure client anna --days 12h", "--days must be a duration from 1d to 3650d in steps of 1d")]
    [InlineData("queue unset jobs max-mesages", "(did you mean \"max-messages\"?)")]
    [InlineData("queue lsit", "(did you mean \"list\"?)")]
    [InlineData("queue set jobs --max-failure=5", "(did you mean \"--max-failures\"?)")]
    [InlineData("purge jobs", "(did you mean `raftmq queue purge`?)")]
    [InlineData("help queeu", "(did you mean \"queue\"?)")]
    [InlineData("peek jobs --state gone", "--state must be ready, unacked, delayed, blocked, blocking or parked, not \"gone\"")]
    [InlineData("completion csh", "SHELL must be bash, zsh, fish or powershell, not \"csh\"")]
    [InlineData("publish", "QUEUE is missing; name a queue, or use --exchange")]
    [InlineData("publish jobs x --routing-key a", "--routing-key needs --exchange")]
    [InlineData("publish jobs x --exchange a", "a message goes to a queue or to --exchange, not to both: \"jobs\" and \"a\"")]
    [InlineData("publish jobs x --file a", "the message is given twice, as BODY and with --file; omit one")]
    [InlineData("publish jobs --file missing.txt", "--file: there is no file")]
    [InlineData("publish jobs x --header a", "--header: \"a\" is not a header; write it as format=pdf")]
    [InlineData("publish jobs x --header a=1 --header a=2", "--header names a twice")]
    [InlineData(
        "receive jobs --follow --keep",
        "with --keep, --follow would receive the same messages again and again; omit one of them")]
    public async Task An_invalid_command_line_prints_one_line_and_ends_with_code_2(string arguments, string word)
    {
        (int code, string output, string error) = await Commands.RunAsync(
            arguments.Split(' ', StringSplitOptions.RemoveEmptyEntries));

        (code, output).ShouldBe((2, ""));
        error.ShouldStartWith("raftmq: ");
        error.ShouldContain(word);
        error.TrimEnd('\n').ShouldNotContain("\n");
    }

    /// <summary>A script passes an empty text when a variable is not set.</summary>
    [Theory]
    [InlineData("--url", "backup", "--url", "", "x")]
    [InlineData("FILE", "backup", "--url", "http://127.0.0.1:1", "")]
    [InlineData("FILE", "restore", "", "--data", "x")]
    [InlineData("DIR", "recover", "", "--data", "x")]
    [InlineData("--data", "recover", "x", "--data", "")]
    [InlineData("DIR", "inspect", "")]
    [InlineData("--config", "serve", "--config", "")]
    [InlineData("CONFIG", "classroom", "", "0")]
    [InlineData("--data", "dev", "--data", "")]
    [InlineData("--data", "dev", "add", "--data", "")]
    [InlineData("--url", "cluster", "status", "--url", "")]
    public async Task An_empty_argument_is_named(string what, params string[] arguments)
    {
        (int code, string output, string error) = await Commands.RunAsync(arguments);

        (code, output).ShouldBe((2, ""));
        error.ShouldStartWith($"raftmq: {what} is empty; if you used a shell variable, check that it is set; "
            + $"see `raftmq {arguments[0]}");
        error.TrimEnd('\n').ShouldNotContain("\n");
    }

    [Theory, Slow]
    [InlineData("-1")]
    [InlineData("2")]
    public async Task An_index_outside_the_list_is_refused(string index)
    {
        using var file = new ConfigurationFile("""{"addresses":[{"ip":"127.0.0.1","port":1},{"ip":"127.0.0.1","port":2}]}""");

        (int code, _, string error) = await Shell.RunAsync("classroom", file.Path, index);

        code.ShouldBe(2);
        error.ShouldContain($"INDEX {index}");
    }

    [Theory, Slow]
    [InlineData("0.0.0.0:8080", "127.0.0.1:7001", "0.0.0.0:8080")]
    [InlineData("127.0.0.1:8080", "[::]:7001", "[::]:7001")]
    public async Task A_public_address_is_used_only_on_request(string client, string peer, string refused)
    {
        using var file = new ConfigurationFile(
            $$"""
            {"nodeId": 1, "dataFolder": "data", "clientListen": "{{client}}", "peerListen": "{{peer}}",
             "members": [{"node": 1, "client": "127.0.0.1:8080", "peer": "127.0.0.1:7001"}]}
            """);

        (int code, _, string error) = await Shell.RunAsync("serve", "--config", file.Path);

        code.ShouldBe(2);
        error.ShouldContain(refused);
        error.ShouldContain("raftmq secure init");
        error.ShouldContain("raftmq serve --allow-insecure");
        Directory.Exists(Path.Combine(file.Folder, "data")).ShouldBeFalse();
    }

    [Theory, Slow]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_supervised_node_ends_at_a_port_in_use_before_it_opens_its_folder(bool client)
    {
        using var taken = new TcpListener(IPAddress.Loopback, 0);
        taken.Start();
        int port = ((IPEndPoint)taken.LocalEndpoint).Port;
        string addresses = client
            ? $"\"client\": \"127.0.0.1:{port}\", \"peer\": \"127.0.0.1:1025\""
            : $"\"client\": \"127.0.0.1:1025\", \"peer\": \"127.0.0.1:{port}\"";
        using var file = new ConfigurationFile(
            $$"""{"nodeId": 1, "dataFolder": "data", "members": [{"node": 1, {{addresses}}}]}""");

        (int code, _, string error) = await Shell.RunAsync("serve", "--config", file.Path, "--supervised");

        code.ShouldBe(4);
        error.ShouldContain($"{port}");
        Directory.Exists(Path.Combine(file.Folder, "data")).ShouldBeFalse();
    }

    [Fact, Slow]
    public async Task A_development_cluster_creates_no_folder_when_its_port_is_in_use()
    {
        using var taken = new TcpListener(IPAddress.Loopback, 0);
        taken.Start();
        using var file = new ConfigurationFile("");
        string data = Path.Combine(file.Folder, "data");

        (int code, _, string error) = await Shell.RunAsync(
            "dev", "--nodes", "1", "--port", $"{((IPEndPoint)taken.LocalEndpoint).Port}", "--data", data);

        code.ShouldBe(4, error);
        Directory.Exists(data).ShouldBeFalse();
    }
}
