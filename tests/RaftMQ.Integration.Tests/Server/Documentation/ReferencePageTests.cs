using System.CommandLine;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using RaftMQ.Broker.Definitions;
using RaftMQ.Broker.Input;
using RaftMQ.Broker.Problems;
using RaftMQ.Broker.Queues;
using RaftMQ.Cli;
using RaftMQ.Cli.Image;
using RaftMQ.Contracts;
using RaftMQ.Http.Connections;
using RaftMQ.Http.OpenApi;
using RaftMQ.Integration.Tests.Cli;
using RaftMQ.Queues.Settings;
using RaftMQ.Server;
using RaftMQ.Server.Configuration;
using RaftMQ.Server.Processes;
using RaftMQ.Testing.Processes;
using static RaftMQ.Testing.ReferencePages;

namespace RaftMQ.Integration.Tests.Server.Documentation;

/// <summary>The pages of <c>docs/reference</c> match the program. <c>scripts/regenerate</c> updates their tables.</summary>
public sealed partial class ReferencePageTests
{
    private static readonly string[] CommonBlocks =
        ["node", "ports", "tls", "logins", "proxyProtocol", "mqtt", "limits", "budgets"];

    private static readonly string[] TuningBlocks = ["requests", "clients", "timeouts", "storage"];

    [Fact]
    [Trait("Category", "Generated")]
    public void The_table_of_errors_is_generated() => ShouldHaveTable(
        "errors.md", "errors", ["status and code", "what happened", "what to do"],
        Reason.All.Select(reason => new[]
        {
            $"{reason.Status} `{reason.Token}`", reason.Title,
            reason.AdviceFor() + (reason.RetryAfterSeconds == 0 ? "" : $" ({reason.RetryAfterSeconds} s)"),
        }));

    [Fact]
    [Trait("Category", "Generated")]
    public void The_table_of_commands_is_generated()
    {
        ShouldHaveTable("commands.md", "commands", ["`raftmq …`", "what it does"], RowsBelow(CommandLine.Build(), ""));

        static IEnumerable<string[]> RowsBelow(Command parent, string prefix) =>
            parent.Subcommands.Where(command => !command.Hidden).SelectMany(command =>
            {
                IEnumerable<string[]> below = RowsBelow(command, $"{prefix}{command.Name} ");
                return command.Action is null
                    ? below
                    : below.Prepend([$"`{prefix}{command.Name}`", FirstSentence(command.Description!)]);
            });
    }

    [Fact]
    [Trait("Category", "Generated")]
    public void The_table_of_replacements_for_rabbitmqctl_is_generated() => ShouldHaveTable(
        "commands.md", "replacements", ["in RabbitMQ", "`raftmq …`"],
        RabbitTools.Replacements.Select(each => new[] { $"`{each.Theirs.Replace(" ", "`, `")}`", $"`{each.Ours}`" }));

    [Fact]
    [Trait("Category", "Generated")]
    public async Task The_tables_of_routes_are_generated()
    {
        JsonElement paths = JsonElement.Parse(await DocumentGenerator.GenerateAsync(ProgramVersion.Number)).GetProperty("paths");

        ILookup<string, (string Method, string Path, string Summary)> topics = (
            from path in paths.EnumerateObject()
            where path.Name.StartsWith("/v1/", StringComparison.Ordinal)
            from method in path.Value.EnumerateObject()
            select (Path: path.Name, Method: method))
            .ToLookup(
                route => $"{route.Method.Value.GetProperty("tags")[0]}".ToLowerInvariant(),
                route => (route.Method.Name.ToUpperInvariant(), route.Path, $"{route.Method.Value.GetProperty("summary")}"));

        string[] common = ["queues", "messages"];
        foreach (string topic in common)
        {
            topics[topic].ShouldNotBeEmpty();
            ShouldHaveTable(
                "http-api.md", topic, ["request", "what it does"],
                topics[topic].Select(route => new[] { $"`{route.Method} {route.Path}`", FirstSentence(route.Summary) }));
        }

        ShouldHaveTable(
            "http-api.md", "paths", ["topic", "paths"],
            topics.Where(topic => !common.Contains(topic.Key))
                .Select(topic => new[] { topic.Key, string.Join(", ", topic.Select(route => $"`{route.Path}`").Distinct()) }));
    }

    [Fact]
    [Trait("Category", "Generated")]
    public async Task The_OpenAPI_document_is_generated()
    {
        var indented = new JsonSerializerOptions
        {
            WriteIndented = true,
            NewLine = "\n",
            Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
        };

        string document = JsonNode.Parse(await DocumentGenerator.GenerateAsync(ProgramVersion.Number))!.ToJsonString(indented);

        // The descriptions come from XML comments, which have the line ends of the system that has built the program.
        GeneratedFile.ShouldHave(PathOf("openapi.json"), document.Replace(@"\r\n", @"\n", StringComparison.Ordinal) + '\n');
    }

    [Fact]
    public void The_list_of_reasons_is_complete_and_has_no_duplicates()
    {
        Reason[] declared = [.. typeof(Reason).GetFields().Select(field => field.GetValue(null)).OfType<Reason>()];

        Reason.All.ShouldBe(declared, ignoreOrder: true);
        Reason.All.Select(reason => reason.Token).ShouldBeUnique();
        Reason.All.ShouldAllBe(reason => Kebab().IsMatch(reason.Token));

        // A retry helps for every other reason. A standby or a removed node does not become a voter by itself.
        Reason.All.Where(reason => reason.Status is 429 or 503).Where(reason => reason.RetryAfterSeconds == 0)
            .ShouldBe([Reason.Standby, Reason.NotAMember]);
    }

    [Fact]
    [Trait("Category", "Generated")]
    public void The_table_of_exit_codes_is_generated() => ShouldHaveTable(
        "commands.md", "exit codes", ["code", "what happened", "does starting again help?"],
        ExitCode.All.Select(code => new[] { $"{code.Value} `{code.Name}`", code.Meaning, code.NeedsPerson ? "no" : ByHand }));

    [Fact]
    public void Systemd_does_not_restart_a_node_that_needs_a_person()
    {
        IEnumerable<int> forPeople = ExitCode.All.Where(code => code.NeedsPerson).Select(code => code.Value);
        string setting = "RestartPreventExitStatus=" + string.Join(' ', forPeople);
        string.Join('\n', Read("commands.md")).ShouldContain($"`{setting}`");
        Read("../../deploy/systemd/raftmq.service").ShouldContain(setting);
    }

    /// <summary>The page decides in which table a key stands, so a new setting needs a row there.</summary>
    [Fact]
    [Trait("Category", "Generated")]
    public void The_tables_of_configuration_keys_are_generated()
    {
        string[] blocks = [.. CommonBlocks, .. TuningBlocks];
        blocks.SelectMany(KeysIn).ShouldBe(Settings.All.Select(setting => setting.Key), ignoreOrder: true);
        foreach (string block in blocks)
        {
            ShouldHaveTable(
                "configuration.md", block, ["key and variable", "meaning", "default"],
                KeysIn(block).Select(key => RowOf(Settings.All.Single(setting => setting.Key == key))));
        }

        ShouldHaveTable(
            "configuration.md", "members", ["key", "meaning"],
            MembersReader.Keys.Select(key => new[] { $"`members[].{key}`", ByHand }));

        static string[] RowOf(Setting setting) =>
        [
            $"`{setting.Key}`<br>`{setting.Variable}`", ByHand,
            setting is NumberSetting { Key: not "nodeId" } number ? $"{DefaultOf(number)}" : ByHand,
        ];
    }

    [Fact]
    public void The_common_settings_stand_before_those_for_tuning()
    {
        string[] parts = string.Join('\n', Read("configuration.md")).Split("\n## Tuning\n");

        CommonBlocks.ShouldAllBe(block => parts[0].Contains($"<!-- end {block} -->", StringComparison.Ordinal));
        TuningBlocks.ShouldAllBe(block => parts[1].Contains($"<!-- begin {block} -->", StringComparison.Ordinal));
    }

    [Fact]
    public async Task The_help_of_serve_names_only_variables_of_common_settings()
    {
        string help = (await Commands.RunAsync("serve", "--help")).Output;
        IEnumerable<string> common = CommonBlocks.SelectMany(KeysIn)
            .Select(key => Settings.All.Single(setting => setting.Key == key).Variable);

        string[] named = [.. Variable().Matches(help).Select(match => match.Value)];

        named.ShouldContain("RAFTMQ_DATA_FOLDER");
        named.ShouldBeSubsetOf(common);
    }

    [Fact]
    [Trait("Category", "Generated")]
    public void The_table_of_queue_settings_is_generated()
    {
        QueueType[] types = [QueueType.Classic, QueueType.Quorum];
        ShouldHaveTable(
            "queues.md", "settings", ["field", "meaning", "default: classic / quorum", "preset", "values"],
            SettingTable.Rows.Where(row => SettingValues.Names.Contains(row.Name))
                .Select(row => new[]
                {
                    $"`{row.Name}`", row.Help,
                    string.Join(" / ", types.Select(type => TextOf(row, EffectiveSettings.DefaultsOf(type))).Distinct()),
                    SettingTable.Presets.Names(row.Setting) ? TextOf(row, QueueSettings.Default) : "", ValuesOf(row),
                }));

        static string ValuesOf(SettingRow row) =>
            row.IsFlag ? ""
            : row.Words.IsEmpty ? $"{row.Range.Min}–{row.Range.Max}{(row.Range.MayBeNull ? ", null" : "")}"
            : string.Join(", ", row.Words.Select(word => $"`{word}`"));
    }

    [Fact]
    [Trait("Category", "Generated")]
    public void The_table_of_queue_arguments_is_generated()
    {
        ShouldHaveTable(
            "queues.md", "arguments", ["argument", "setting", "against a policy, this wins"],
            SettingTable.Rows.Where(row => !row.Keys.IsEmpty).Select(row => new[]
            {
                string.Join(", ", row.Keys.Select(key => $"`{key.Argument}`{NotesOf(key)}")), $"`{row.Name}`",
                WinnerOf(row),
            }));

        static string NotesOf(RabbitKey key) => key.Use.HasFlag(KeyUse.Extension) ? " (RaftMQ)"
            : key.Types.HasFlag(Targets.Queues) ? "" : $" ({$"{key.Types}".ToLowerInvariant()})";

        static string WinnerOf(SettingRow row) =>
            !row.Keys.Any(key => key.Use.HasFlag(KeyUse.PolicyKey)) ? "no policy key" : row.Merge switch
            {
                SettingMerge.Argument => "argument",
                SettingMerge.PolicyInQuorumQueue when row.Keys[0].Types == Targets.Quorum => "policy",
                SettingMerge.PolicyInQuorumQueue => "classic: argument; quorum: policy",
                _ => "lower",
            };
    }

    [Fact]
    public void Every_key_without_effect_is_documented()
    {
        string[] page = Read("queues.md");

        SettingTable.KeysWithoutEffect.Where(key => key.Use != KeyUse.Removed)
            .ShouldAllBe(key => page.Any(line => line.Contains($"`{key.Name}`", StringComparison.Ordinal)));
    }

    [Fact]
    public void The_documented_example_is_a_valid_configuration()
    {
        string page = string.Join('\n', Read("configuration.md"));
        string example = page.Split("```json\n")[1].Split("```")[0];
        using var file = new ConfigurationFile(example);

        file.Load().Configuration.Members.Count.ShouldBe(3);
    }

    [Fact]
    public void The_documented_limits_of_a_request_are_those_of_the_program()
    {
        string page = string.Join('\n', Read("http-api.md"));

        page.ShouldContain($"a request line of {HttpLimits.MaxRequestLineBytes >> 10} KiB");
        page.ShouldContain($"{HttpLimits.MaxHeaderCount} headers and {HttpLimits.MaxQueryParameters} query parameters");
        page.ShouldContain($"A JSON body: {HttpLimits.LargestBodyBytes >> 20} MiB");
        page.ShouldContain($"and {BoundedJson.MaxDepth} levels of nesting");
        page.ShouldContain(FormattableString.Invariant(
            $"brackets): {HttpLimits.MaxJsonTokens:N0}, or {DefinitionImport.MaxTokens:N0} in an import of definitions"));
    }

    /// <summary>The keys in a table of the configuration page, in its order.</summary>
    private static IEnumerable<string> KeysIn(string block) => Read("configuration.md")
        .SkipWhile(line => line != $"<!-- begin {block} -->").TakeWhile(line => line != $"<!-- end {block} -->")
        .Where(line => line.StartsWith("| `", StringComparison.Ordinal)).Select(line => line.Split('`')[1]);

    /// <summary>Four defaults grow beyond 2 GiB of memory. The page has their values for 2 GiB.</summary>
    private static long DefaultOf(NumberSetting setting)
    {
        Func<long, long>? ofMemory = setting.Key switch
        {
            "budgets.clientBytes" => MemoryShares.ClientBytesOf,
            "wal.tailBytes" => MemoryShares.TailBytesOf,
            "limits.maxKeys" => bytes => MemoryShares.KeysOf(bytes),
            "budgets.maxConnections" => bytes => MemoryShares.ConnectionsOf(bytes, OpenFileLimit.OfProcess()),
            _ => null,
        };
        long here = setting.Get(new ServeConfiguration());
        here.ShouldBe(ofMemory?.Invoke(MemoryShares.AvailableBytes) ?? here, setting.Key);

        // The page assumes enough open files.
        return setting.Key == "budgets.maxConnections"
            ? MemoryShares.ConnectionsOf(2L << 30) : ofMemory?.Invoke(2L << 30) ?? here;
    }

    private static string TextOf(SettingRow row, QueueSettings settings) =>
        SettingText.ValueOf(row.Setting, row.Get(settings) ?? -1);

    private static string FirstSentence(string text) => text.ReplaceLineEndings(" ").Split(". ")[0].TrimEnd('.');

    [GeneratedRegex("^[a-z]+(-[a-z]+)*$")]
    private static partial Regex Kebab();

    [GeneratedRegex("RAFTMQ_[A-Z_]+")]
    private static partial Regex Variable();
}
