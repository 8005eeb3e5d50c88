using System.Text.RegularExpressions;
using System.Xml.Linq;

namespace RaftMQ.Repository.Tests;

/// <summary>What each project may use, as ARCHITECTURE.md says.</summary>
public sealed partial class ProjectTests
{
    private static readonly Dictionary<string, string[]> MayUse = new()
    {
        ["Consensus"] = [],
        ["Queues"] = [],
        ["Storage"] = ["Consensus"],
        ["Replica"] = ["Consensus", "Queues", "Storage"],
        ["Simulation"] = ["Replica", "Storage", "Queues", "Consensus"],
        ["NodeSimulation"] =
        [
            "Simulation", "Amqp", "Amqp10", "Mqtt", "Connections", "Broker", "Node", "Contracts", "Replica", "Storage", "Queues",
            "Consensus",
        ],
        ["Simulator"] = ["NodeSimulation", "Simulation", "Replica", "Storage", "Queues", "Consensus"],
        ["Playground"] = ["Simulation", "Replica", "Storage", "Queues", "Consensus"],
        ["Playground.Browser"] = ["Playground"],
        ["Node"] = ["Replica", "Storage", "Queues", "Consensus"],
        ["Transport"] = ["Node", "Replica", "Storage", "Consensus"],
        ["Contracts"] = [],
        ["Broker"] = ["Node", "Replica", "Queues", "Contracts", "Consensus"],
        ["Monitoring"] = ["Broker", "Node", "Replica", "Storage", "Queues", "Contracts", "Consensus"],
        ["Http"] = ["Monitoring", "Broker", "Node", "Queues", "Contracts"],
        ["Connections"] = ["Broker", "Node", "Queues", "Contracts"],
        ["Amqp"] = ["Connections", "Broker", "Node", "Queues", "Contracts"],
        ["Amqp10"] = ["Connections", "Broker", "Node", "Queues", "Contracts"],
        ["Mqtt"] = ["Connections", "Broker", "Node", "Queues", "Contracts"],
        ["Client"] = ["Contracts"],
        ["Server"] =
        [
            "Client", "Amqp", "Amqp10", "Mqtt", "Connections", "Http", "Monitoring", "Broker", "Node", "Transport", "Contracts",
            "Replica", "Storage", "Queues", "Consensus",
        ],
        ["Migration"] = ["Server", "Client", "Broker", "Contracts", "Queues"],
        ["Cli"] =
        [
            "Migration", "Embedded", "Server", "Client", "Http", "Monitoring", "Broker", "Node", "Transport", "Contracts",
            "Replica", "Storage", "Queues", "Consensus",
        ],
        ["Embedded"] =
        [
            "Server", "Client", "Monitoring", "Broker", "Node", "Transport", "Contracts", "Replica", "Storage", "Queues",
            "Consensus",
        ],
        ["Bench"] = ["Amqp", "Amqp10", "Connections", "Broker", "Storage", "Queues", "Consensus"],

        // This project only starts the program. With shared code, both sides would have the same encoder bug, and hide it.
        ["Conformance"] = ["Cli"],
    };

    /// <summary>These projects reference the program only to get it built. They start the program as a process.</summary>
    private static readonly string[] StartTheProgram = ["Conformance"];

    private static readonly string[] Deterministic = ["Consensus", "Queues", "Storage", "Replica", "Simulation", "Playground"];

    public static TheoryData<string> All =>
        [
            .. Repository
                .Files.Where(path => ProjectFile().IsMatch(path))
                .Select(path => Path.GetFileNameWithoutExtension(path)["RaftMQ.".Length..]),
        ];

    [Theory]
    [MemberData(nameof(All))]
    public void A_project_uses_only_projects_that_the_architecture_allows(string project)
    {
        MayUse.ShouldContainKey(project, $"a new project is a decision: add {project} to ARCHITECTURE.md and to this table");

        References(project).Except(MayUse[project]).ShouldBeEmpty();
    }

    [Theory]
    [MemberData(nameof(All))]
    public void A_project_refers_to_what_its_code_uses_and_to_nothing_more(string project)
    {
        // "Playground.Browser" is inside the namespace "Playground", and needs no using for it. "Sockets" and "Memory" are no
        // projects, but files that their users compile. So is the raw client of AMQP 1.0, which the differential test takes
        // from "Testing".
        IEnumerable<string> used = Repository.Sources(FolderOf(project))
            .SelectMany(path => Namespace().Matches(Repository.Read(path)))
            .Select(match => match.Groups[1].Value)
            .Append(project.Split('.')[0])
            .Distinct()
            .Except(project == "Conformance" ? [project, "Testing"] : [project, "Sockets", "Memory"]);

        References(project).Except(StartTheProgram.Contains(project) ? ["Cli"] : []).ShouldBe(used, ignoreOrder: true);
    }

    [Fact]
    public void Every_project_of_the_table_exists() => MayUse.Keys.ShouldBe(All.Select(row => row.Data), ignoreOrder: true);

    /// <summary>The page of the playground and samples/testing need special packages, so their scripts build them.</summary>
    [Fact]
    public void The_solution_of_the_gate_has_every_project() =>
        XDocument.Parse(Repository.Read(".ci/all.slnx")).Descendants("Project").Select(each => each.Attribute("Path")!.Value[3..])
            .ShouldBe(
                Repository.Files.Where(path => path.EndsWith(".csproj", StringComparison.Ordinal)
                    && !path.StartsWith("samples/testing/", StringComparison.Ordinal)
                    && !path.EndsWith("Playground.Browser.csproj", StringComparison.Ordinal)),
                ignoreOrder: true);

    [Theory]
    [MemberData(nameof(All))]
    public void Deterministic_projects_ban_clocks_threads_files_and_randomness_at_compile_time(string project)
    {
        string file = Repository.Read($"{FolderOf(project)}/RaftMQ.{project}.csproj");

        file.Contains("<IsDeterministic>true</IsDeterministic>", StringComparison.Ordinal)
            .ShouldBe(Deterministic.Contains(project));
    }

    [Fact]
    public void The_ban_is_lifted_only_in_the_files_that_touch_the_machine()
    {
        string[] lifted =
        [
            .. Deterministic.Select(FolderOf).SelectMany(Repository.Sources)
                .Where(path => Repository.Read(path).Contains("RS0030", StringComparison.Ordinal)),
        ];

        lifted.ShouldBe(
            [
                "src/RaftMQ.Storage/Files/NativeFiles.cs", "src/RaftMQ.Storage/Files/PhysicalFileSystem.cs",
                "src/RaftMQ.Storage/Files/WindowsAccess.cs",
            ],
            ignoreOrder: true);
    }

    /// <summary>The analyzer ignores a symbol that does not exist, so a move would lift its ban.</summary>
    [Fact]
    public void Every_banned_symbol_of_the_product_exists()
    {
        string[] symbols = [.. Repository.Lines("src/BannedSymbols.Protocols.txt").Select(line => line.Split(';')[0][2..])];

        symbols.ShouldNotBeEmpty();
        symbols.Select(symbol => $"src/RaftMQ.{symbol["RaftMQ.".Length..].Replace('.', '/')}")
            .Where(path => !Repository.Files.Contains($"{path}.cs") && !Repository.Sources(path).Any())
            .ShouldBeEmpty();
    }

    [Fact]
    public void Every_package_says_why_it_is_there()
    {
        XElement[] packages = [.. XDocument.Parse(Repository.Read("Directory.Packages.props")).Descendants("PackageVersion")];

        packages.ShouldNotBeEmpty();
        XNode? Before(XElement package) =>
            package.ElementsBeforeSelf("PackageVersion").Any() || package.PreviousNode is not null ? package.PreviousNode : null;
        foreach (XElement package in packages)
        {
            XNode? node = Before(package);
            while (node is XElement or XText)
            {
                node = node.PreviousNode;
            }

            node.ShouldBeOfType<XComment>($"{package.Attribute("Include")!.Value} has no comment above it");
        }
    }

    private static string FolderOf(string project) =>
        $"{(Directory.Exists(Path.Combine(Repository.Root, "src", $"RaftMQ.{project}")) ? "src" : "tools")}/RaftMQ.{project}";

    private static IEnumerable<string> References(string project) =>
        XDocument.Parse(Repository.Read($"{FolderOf(project)}/RaftMQ.{project}.csproj")).Descendants("ProjectReference")
            .Select(reference => Path.GetFileNameWithoutExtension(reference.Attribute("Include")!.Value)["RaftMQ.".Length..]);

    [GeneratedRegex("^(src|tools)/.*csproj$")]
    private static partial Regex ProjectFile();

    [GeneratedRegex(@"^(?:global )?using (?:static )?RaftMQ\.(\w+)", RegexOptions.Multiline)]
    private static partial Regex Namespace();
}
