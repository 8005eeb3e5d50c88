using System.CommandLine;
using System.Text.Json.Nodes;
using RaftMQ.Cli;
using RaftMQ.Cli.Image;
using RaftMQ.Cli.Secure;
using RaftMQ.Server;
using RaftMQ.Server.Configuration;
using RaftMQ.Testing.Processes;
using YamlDotNet.Core;
using YamlDotNet.Serialization;

namespace RaftMQ.Integration.Tests.Server.Documentation;

/// <summary>
/// The program accepts the commands and configurations in <c>deploy/</c>, and they match the folders, names and ports there.
/// </summary>
public sealed class DeployFileTests
{
    private const string ConfigurationPath = "/etc/raftmq/node.json";

    /// <summary>Helm reads only files inside the chart.</summary>
    [Fact]
    [Trait("Category", "Generated")]
    public void The_chart_has_a_copy_of_the_alert_rules() => GeneratedFile.ShouldHave(
        Path.Combine(ReferencePages.Root(), "deploy/helm/raftmq/alerts.yml"), Read("monitoring/alerts.yml"));

    [Fact]
    public void The_systemd_unit_starts_a_node_that_writes_to_its_state_directory()
    {
        ILookup<string, string> unit = Read("systemd/raftmq.service").Split('\n').Select(line => line.Split('=', 2))
            .ToLookup(parts => parts[0], parts => parts[^1]);

        string file = NodeFile.TextOf(1, MembersReader.Parse("1=10.0.0.11"), join: null);
        ServeConfiguration node = Serve(unit["ExecStart"].Single().Split(' ')[1..], file);

        node.DataFolder.ShouldBe("/var/lib/" + unit["StateDirectory"].Single());
        Path.GetFileName(node.TlsFolder).ShouldBe("tls");
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void A_service_of_the_compose_file_starts_its_own_node(int id)
    {
        JsonNode service = Yaml("compose/compose.yaml")["services"]![$"raftmq-{id}"]!;
        (string, string)[] environment = [.. service["environment"]!.AsObject().Select(each => (each.Key, $"{each.Value}"))];

        ServeConfiguration node = Serve(Texts(service["command"]), Read("compose/node.json"), environment);

        node.Self.Peer.Host.ShouldBe($"raftmq-{id}");
        JsonNode volumes = service["volumes"]!;
        $"{volumes[0]}".ShouldBe($"data-{id}:{Path.GetDirectoryName(node.DataFolder)}");
        $"{volumes[1]}".ShouldBe($"./node.json:{ConfigurationPath}:ro");
        $"{volumes[2]!["source"]}:{volumes[2]!["target"]}".ShouldBe($"./secrets/raftmq-{id}:{node.TlsFolder}");
        Texts(service["ports"]).Select(port => port.Split(':')[^1]).ShouldBe(ClientPorts(node));
        HealthChecks.Names.ShouldContain(ToolCall.Parse(Texts(service["healthcheck"]!["test"])[1..]).Command);
        $"{service["image"]}".ShouldBe($"raftmq:{ProgramVersion.Number}");
    }

    [Fact]
    public void The_entry_point_gives_each_of_our_commands_to_raftmq()
    {
        IEnumerable<string> named = Read("image/docker-entrypoint.sh").Split('\n').Where(line => line.EndsWith(") ;;"))
            .SelectMany(line => line.Split([' ', '|', ')', ';'], StringSplitOptions.RemoveEmptyEntries));

        CommandLine.Build().Subcommands.Where(command => !command.Hidden).Select(command => command.Name)
            .Except(named).ShouldBe(["serve"]);
    }

    /// <summary>The templates need Helm, so <c>scripts/client-tests helm</c> checks them.</summary>
    [Fact]
    public void The_chart_has_the_version_of_the_program()
    {
        JsonNode chart = Yaml("helm/raftmq/Chart.yaml");

        $"{chart["version"]}".ShouldBe(ProgramVersion.Number);
        $"{chart["appVersion"]}".ShouldBe(ProgramVersion.Number);
    }

    /// <summary>Reads a command line and a configuration as <c>raftmq serve</c> does.</summary>
    private static ServeConfiguration Serve(string[] arguments, string content, params (string, string)[] environment)
    {
        ParseResult command = Parse(arguments);
        command.CommandResult.Command.Name.ShouldBe("serve");
        command.GetValue<string>("--config").ShouldBe(ConfigurationPath);

        using var file = new ConfigurationFile(content);
        LoadedConfiguration loaded = file.Load(environment);
        loaded.Warnings.ShouldBeEmpty();
        ServeConfiguration node = loaded.Configuration;
        node.AllowInsecure.ShouldNotBe(true);
        node.ClientListen.Port.ShouldBe(node.Self.Client.Port);
        (node.PeerListen ?? node.Self.Peer).Port.ShouldBe(node.Self.Peer.Port);
        return node;
    }

    private static ParseResult Parse(string[] arguments)
    {
        ParseResult command = CommandLine.Build().Parse(arguments);
        command.Errors.ShouldBeEmpty();
        return command;
    }

    private static string[] ClientPorts(ServeConfiguration node) =>
        [.. ListenerKind.Optional.Prepend(ListenerKind.Client).Where(node.Listeners.ContainsKey)
            .Select(kind => $"{node.Listeners[kind].Port}")];

    private static string[] Texts(JsonNode? list) => [.. list!.AsArray().Select(item => $"{item}")];

    private static string Read(string path) => File.ReadAllText(Path.Combine(ReferencePages.Root(), "deploy", path));

    private static JsonNode Yaml(string path)
    {
        var parser = new MergingParser(new Parser(new StringReader(Read(path))));
        object? document = new DeserializerBuilder().Build().Deserialize(parser);
        return JsonNode.Parse(new SerializerBuilder().JsonCompatible().Build().Serialize(document))!;
    }
}
