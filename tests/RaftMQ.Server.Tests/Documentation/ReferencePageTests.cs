using System.Text.RegularExpressions;
using RaftMQ.Broker;
using RaftMQ.Contracts;
using RaftMQ.Http.Connections;
using RaftMQ.Http.Queues;
using RaftMQ.Queues;
using RaftMQ.Server.Configuration;
using RaftMQ.Server.Hosting;
using RaftMQ.Testing.Processes;

namespace RaftMQ.Server.Tests.Documentation;

/// <summary>The pages of <c>docs/reference</c> match the program exactly.</summary>
public sealed partial class ReferencePageTests
{
    [Fact]
    public void The_list_of_errors_contains_exactly_the_reasons_and_their_status()
    {
        string[] expected =
        [
            .. Reason.All.Select(reason => $"| `{reason.Token}` | {reason.Status} | {reason.Title} | {reason.Advice} | " +
                $"{(reason.RetryAfterSeconds == 0 ? "–" : reason.RetryAfterSeconds.ToString(null as IFormatProvider))} |"),
        ];

        Page("errors.md").Where(line => line.StartsWith("| `", StringComparison.Ordinal)).ShouldBe(expected);
    }

    [Fact]
    public void The_list_of_reasons_is_complete_and_has_no_duplicates()
    {
        Reason[] declared = [.. typeof(Reason).GetFields().Select(field => field.GetValue(null)).OfType<Reason>()];

        Reason.All.ShouldBe(declared, ignoreOrder: true);
        Reason.All.Select(reason => reason.Token).ShouldBeUnique();
        Reason.All.ShouldAllBe(reason => Kebab().IsMatch(reason.Token));

        // A retry helps for every other reason. A removed node does not return by itself.
        Reason.All.Where(reason => reason.Status is 429 or 503).Where(reason => reason.RetryAfterSeconds == 0)
            .ShouldBe([Reason.NotAMember]);
    }

    [Fact]
    public void Every_exit_code_is_documented()
    {
        string[] rows = [.. Page("exit-codes.md").Where(line => ExitCodeRow().IsMatch(line))];

        rows.Length.ShouldBe(ExitCode.All.Count);
        foreach ((ExitCode code, string row) in ExitCode.All.Zip(rows))
        {
            row.ShouldStartWith($"| {code.Value} | `{code.Name}` | {code.Meaning} |");
            row.Contains("a person", StringComparison.Ordinal).ShouldBe(code.NeedsPerson, row);
        }

        IEnumerable<int> forPeople = ExitCode.All.Where(code => code.NeedsPerson).Select(code => code.Value);
        string setting = "RestartPreventExitStatus=" + string.Join(' ', forPeople);
        Page("exit-codes.md").ShouldContain(setting);
        Page("../../deploy/systemd/raftmq.service").ShouldContain(setting);
    }

    [Fact]
    public void Every_configuration_key_is_documented_with_variable_bounds_and_default()
    {
        string[] rows = [.. Page("configuration.md").Where(line => KeyRow().IsMatch(line))];

        rows.Select(row => KeyRow().Match(row).Groups[1].Value)
            .ShouldBe(
                [.. Settings.All.Select(setting => setting.Key), .. MembersReader.Keys.Select(key => "members[]." + key)],
                ignoreOrder: true);
        foreach (Setting setting in Settings.All)
        {
            string row = rows.Single(each => each.StartsWith($"| `{setting.Key}` |", StringComparison.Ordinal));
            row.ShouldContain($"`{setting.Variable}`");
            if (setting is NumberSetting number && setting.Key != "nodeId")
            {
                row.ShouldContain($" {number.Max}");
                row.ShouldEndWith($"| {DefaultOf(number)} |");
                (row.Contains($"| {number.Min} to", StringComparison.Ordinal) || row.Contains("| `", StringComparison.Ordinal))
                    .ShouldBeTrue(row);
            }
        }
    }

    [Fact]
    public void Every_setting_of_a_queue_is_documented_with_range_and_default()
    {
        string[] page = Page("queues.md");
        foreach (QueueSetting setting
            in Enum.GetValues<QueueSetting>().Where(each => SettingValues.Names.Contains(SettingText.NameOf(each))))
        {
            string row = page.First(line => line.StartsWith($"| `{SettingText.NameOf(setting)}` |", StringComparison.Ordinal));
            ValueRange range = QueueSettings.RangeOf(setting);
            string values =
                SettingTable.Of(setting).Words is [_, ..] words ? string.Join(", ", words.Select(word => $"`{word}`"))
                : SettingTable.Of(setting).IsFlag ? "true or false"
                : $"{range.Min} to {range.Max}{(range.MayBeNull ? ", or null" : "")}";
            row.ShouldEndWith($"| {values} | {SettingText.ValueOf(setting, QueueSettings.Default[setting] ?? -1)} |");
        }
    }

    [Fact]
    public void Every_argument_and_policy_key_is_documented_with_the_defaults_of_the_types()
    {
        string[] page = Page("queues.md");
        foreach (SettingRow row in SettingTable.Rows.Where(row => !row.Keys.IsEmpty))
        {
            string keys = string.Join(", ", row.Keys.Select(key => $"`{key.Argument}`{NotesOf(key)}"));
            string both = !row.Keys.Any(key => key.Use.HasFlag(KeyUse.PolicyKey)) ? "no policy key" : row.Merge switch
            {
                SettingMerge.Queue => "the argument",
                SettingMerge.PolicyInQuorumQueue => "classic: the argument; quorum: the policy",
                _ => "the lower",
            };
            string defaults = $"{DefaultOf(QueueType.Classic)} | {DefaultOf(QueueType.Quorum)}";
            page.ShouldContain($"| {keys} | `{row.Name}` | {defaults} | {both} |");

            string DefaultOf(QueueType type) =>
                SettingText.ValueOf(row.Setting, row.Get(EffectiveSettings.DefaultsOf(type)) ?? -1);
        }

        SettingTable.KeysWithoutEffect.Where(key => key.Use != KeyUse.Removed)
            .ShouldAllBe(key => page.Any(line => line.Contains($"`{key.Name}`", StringComparison.Ordinal)));

        static string NotesOf(RabbitKey key) => key.Use.HasFlag(KeyUse.Extension) ? " (RaftMQ)"
            : key.Types.HasFlag(Targets.Queues) ? "" : $" ({$"{key.Types}".ToLowerInvariant()})";
    }

    [Fact]
    public void The_documented_example_is_a_valid_configuration()
    {
        string page = string.Join('\n', Page("configuration.md"));
        string example = page.Split("```json\n")[1].Split("```")[0];
        using var file = new ConfigurationFile(example);

        file.Load().Configuration.Members.Count.ShouldBe(3);
    }

    [Fact]
    public void The_limits_of_the_client_port_are_documented()
    {
        string page = string.Join('\n', Page("limits.md"));

        foreach (string limit in typeof(HttpLimits).GetFields().Where(field => field.IsPublic).Select(field => field.Name))
        {
            page.ShouldContain($"`HttpLimits.{limit}`");
        }

        foreach (string limit
            in typeof(HttpOptions).GetProperties().Select(property => property.Name).Except(["EqualityContract"]))
        {
            page.ShouldContain($"`HttpOptions.{limit}`");
        }
    }

    [Fact]
    public void The_documented_limits_name_their_configuration_keys()
    {
        string page = string.Join('\n', Page("limits.md"));

        foreach (Setting setting
            in Settings.All.Where(
                setting =>
                    setting.Key.Split('.')[0] is "http" or "budgets" or "wal" or "repair" or "limits"
                    && setting is NumberSetting))
        {
            page.ShouldContain($"`{setting.Key}`");
        }
    }

    /// <summary>Three defaults grow beyond 2 GiB of memory. The page has their values for 2 GiB.</summary>
    private static long DefaultOf(NumberSetting setting)
    {
        Func<long, long>? ofMemory = setting.Key switch
        {
            "wal.tailBytes" => MemoryShares.TailBytesOf,
            "limits.maxKeys" => bytes => MemoryShares.KeysOf(bytes),
            "http.maxConnections" => bytes => MemoryShares.ConnectionsOf(bytes, OpenFileLimit.OfProcess()),
            _ => null,
        };
        long here = setting.Get(new ServeConfiguration());
        here.ShouldBe(ofMemory?.Invoke(MemoryShares.AvailableBytes) ?? here, setting.Key);
        return ofMemory?.Invoke(2L << 30) ?? here;
    }

    private static string[] Page(string name) => File.ReadAllLines(Path.Combine(Root(), "docs", "reference", name));

    internal static string Root()
    {
        DirectoryInfo folder = new(AppContext.BaseDirectory);
        while (!File.Exists(Path.Combine(folder.FullName, "RaftMQ.slnx")))
        {
            folder = folder.Parent.ShouldNotBeNull("the tests run inside the repository");
        }

        return folder.FullName;
    }

    [GeneratedRegex("^[a-z]+(-[a-z]+)*$")]
    private static partial Regex Kebab();

    [GeneratedRegex(@"^\| \d+ \|")]
    private static partial Regex ExitCodeRow();

    [GeneratedRegex(
        @"^\| `((?:nodeId|dataFolder|join|clientListen|peerListen|amqpListen|managementListen|allowInsecure"
        + @"|plainClientListen|plainAmqpListen|container|statusSocket|members|members\[\]\.\w+|\w+\.\w+))` \|")]
    private static partial Regex KeyRow();
}
