using System.Text.Json;
using RaftMQ.Storage.Files;

namespace RaftMQ.Integration.Tests.Cli.Inspect;

/// <summary>The command <c>raftmq inspect</c>, with its text output and its JSON output.</summary>
public sealed class InspectCommandTests : IDisposable
{
    private readonly NodeFolder _folder = new();

    [Fact]
    public async Task An_intact_folder_ends_with_code_0_and_is_not_changed()
    {
        Dictionary<string, string> before = _folder.Everything();

        (int code, string output, string error) = await NodeFolder.Inspect(_folder.Path);

        (code, error).ShouldBe((0, ""));
        output.ShouldStartWith(_folder.Path + "\n");
        output.ShouldContain(
            "\n  cluster      000000000000000000000000000000c1\n  node         1\n  incarnation  0000000000000007\n");
        output.ShouldContain("\n  entries     4: 1@1 to 4@1\n  written     1 bootstrap, 0 no-ops, 4 commands, 0 memberships; ");
        output.ShouldContain("\n  truncated   1 of the written entries, in 1 truncation\n");
        output.ShouldContain("\n  1     voter     0000000000000007  127.0.0.1:7001  127.0.0.1:8081\n");
        output.ShouldContain("\n  0000000001.wal  1         0000000000000005  ");
        output.ShouldContain("65,536  1 to 4\n");
        output.ShouldEndWith("\nsound: a node starts with this folder\n");
        _folder.Everything().ShouldBe(before);
    }

    [Fact]
    public async Task An_intact_folder_of_a_newer_version_is_reported_as_too_new()
    {
        _folder.Raise();

        (int code, string output, string error) = await NodeFolder.Inspect(_folder.Path);

        (code, error).ShouldBe((0, ""));
        output.ShouldEndWith(
            "\nsound, but this version of raftmq cannot use it: the cluster is at version 65535, and this program understands "
            + $"{Consensus.ClusterVersions.OfThisProgram}: run a newer raftmq on this node\n");
    }

    [Fact]
    public async Task Each_entry_is_listed_on_one_line_with_its_command()
    {
        (int code, string output, _) = await NodeFolder.Inspect(_folder.Path, "--entries", "2..");

        code.ShouldBe(0);
        output.Split('\n')[..7].ShouldBe([
            "     index    term  kind        time                          bytes  what",
            "         2       1  command     2023-11-14 22:13:20.002Z         39  batch 1 of run 1: declare-queue \"orders\"",
            "         3       1  command     2023-11-14 22:13:20.003Z         35  batch 2 of run 1: "
            + "publish \"orders\" with an idempotency key",
            "         4       1  command     2023-11-14 22:13:20.004Z         32  batch 3 of run 1: publish \"orders\"",
            "            entries from 4 on are dropped here: replaced by entries of another leader",
            "         4       1  command     2023-11-14 22:13:20.004Z         30  batch 3 of run 1: receive \"orders\"",
            ""]);
    }

    [Fact]
    public async Task Without_a_range_all_entries_are_listed()
    {
        (_, string output, _) = await NodeFolder.Inspect(_folder.Path, "--entries");

        output.Split('\n')[1]
            .ShouldEndWith(
                "bootstrap   2023-11-14 22:13:20.001Z        113  cluster 000000000000000000000000000000c1 created by node 1; "
                + $"cluster version {Consensus.ClusterVersions.OfThisProgram.Newest}; members 1/7");
    }

    [Fact]
    public async Task The_JSON_output_contains_the_entries_on_request()
    {
        (int code, string output, string error) = await NodeFolder.Inspect(_folder.Path, "--json", "--entries", "..4");

        (code, error).ShouldBe((0, ""));
        using JsonDocument document = JsonDocument.Parse(output);
        JsonElement root = document.RootElement;
        root.GetProperty("entries")[2].GetRawText().ShouldBe(
            """{"index":3,"term":1,"kind":"command","timeMs":1700000000003,"payloadBytes":35"""
            + ""","batch":{"run":1,"number":2},"requests":[{"kind":"publish","queue":"orders","hasIdempotencyKey":true}]}""");
        root.GetProperty("entries")[4].GetRawText().ShouldBe("""{"truncatedFrom":4}""");
        root.GetProperty("identity").GetRawText().ShouldBe(
            """{"cluster":"000000000000000000000000000000c1","node":1,"incarnation":"0000000000000007"}""");
        root.GetProperty("log").GetProperty("last").GetRawText().ShouldBe("""{"index":4,"term":1}""");
        root.GetProperty("sound").GetBoolean().ShouldBeTrue();
        root.GetProperty("segments").GetArrayLength().ShouldBe(1);
        root.GetProperty("findings").GetArrayLength().ShouldBe(0);

        (_, output, _) = await NodeFolder.Inspect(_folder.Path, "--json");
        using JsonDocument without = JsonDocument.Parse(output);
        without.RootElement.TryGetProperty("entries", out _).ShouldBeFalse();
    }

    [Fact]
    public async Task Every_damaged_location_is_listed_and_the_exit_code_is_3()
    {
        _folder.FlipBit(NodeFolder.Segment, (3 * 4_096) + 60);
        _folder.FlipBit(NodeFolder.Segment, (5 * 4_096) + 20);

        (int code, string output, string error) = await NodeFolder.Inspect(_folder.Path);

        code.ShouldBe(3);
        output.Split('\n').Count(line => line.StartsWith("  damage in 0000000001.wal at offset ", StringComparison.Ordinal))
            .ShouldBe(2);
        output.ShouldEndWith("\ndamaged in 2 places: a node does not start with this folder\n");
        error.ShouldStartWith($"raftmq: {_folder.Path} is damaged in 2 places, the first of them in 0000000001.wal at offset ");
        error.TrimEnd('\n').ShouldNotContain("\n");

        (code, output, _) = await NodeFolder.Inspect(_folder.Path, "--json");
        using JsonDocument document = JsonDocument.Parse(output);
        code.ShouldBe(3);
        document.RootElement.GetProperty("sound").GetBoolean().ShouldBeFalse();
        document.RootElement.GetProperty("findings").EnumerateArray().Select(finding => finding.GetProperty("kind").GetString())
            .ShouldBe(["damage", "damage"]);
    }

    [Fact]
    public async Task A_folder_in_use_is_refused_with_code_3()
    {
        using IDisposable taken = new PhysicalFileSystem(_folder.Path).TryLock().ShouldNotBeNull();

        (await NodeFolder.Inspect(_folder.Path)).ShouldBe(
            (3, "", $"raftmq: the data folder {_folder.Path} is in use by another process; stop that process, "
            + "or inspect a copy of the folder\n"));
        (int code, string output, string error) = await NodeFolder.Inspect(_folder.Path, "--json");
        (code, output).ShouldBe((3, ""));
        error.ShouldContain("\"code\":\"data-refused\"");
    }

    [Fact]
    public async Task A_missing_or_foreign_folder_ends_with_code_2_and_is_not_created()
    {
        string missing = Path.Combine(_folder.Above, "missing");

        (await NodeFolder.Inspect(missing))
            .ShouldBe((2, "", $"raftmq: there is no folder {missing}; DIR is the data folder of a node\n"));
        (await NodeFolder.Inspect(_folder.Above)).ShouldBe(
            (2, "",
                $"raftmq: {_folder.Above} is not a data folder: it holds neither an identity nor a log; try {_folder.Path}\n"));
        Directory.GetFileSystemEntries(_folder.Above).ShouldBe([_folder.Path]);
    }

    [Fact]
    public async Task A_file_is_refused_with_the_advice_how_to_check_a_backup()
    {
        (int code, _, string error) = await NodeFolder.Inspect(Path.Combine(_folder.Path, "identity"));

        code.ShouldBe(2);
        error.ShouldContain("to check a backup, restore it");
    }

    [Theory]
    [InlineData(1, "use the newer program")]
    [InlineData(-1, "use the build that wrote the folder, or an empty folder")]
    public async Task A_folder_of_another_format_is_refused_with_code_3(int newerBy, string advice)
    {
        _folder.ChangeFormat("identity", newerBy);

        (int code, string output, string error) = await NodeFolder.Inspect(_folder.Path);

        (code, output).ShouldBe((3, ""));
        error.ShouldEndWith($"the identity file has format {4 + newerBy}, and this program supports format 4: {advice}\n");
    }

    [Fact]
    public async Task A_compacted_log_is_shown_with_message_bodies_and_remaining_entries()
    {
        _folder.Compact();

        (int code, string output, string error) = await NodeFolder.Inspect(_folder.Path);

        (code, error).ShouldBe((0, ""));
        output.ShouldContain(
            "\n  entries     24: 37@1 to 60@1\n  written     0 bootstraps, 0 no-ops, 24 commands, 0 memberships; ");
        output.ShouldContain(
            "\nmembers, by entry 1\n  node  suffrage  incarnation       peer            client\n  1     voter     "
            + "0000000000000007  ");
        output.ShouldContain(
            "\nbodies\n"
            + "  file                                              of entries  holds  bytes   kind            state\n"
            + $"  {NodeFolder.Copy}  1 to 15     4      24,696  copy            sound\n"
            + $"  {NodeFolder.FormerSegment}  16 to 22    7      65,536  former segment  sound\n");
        output.ShouldEndWith("\nsound: a node starts with this folder\n");

        (_, output, _) = await NodeFolder.Inspect(_folder.Path, "--json");
        using JsonDocument document = JsonDocument.Parse(output);
        document.RootElement.GetProperty("bodyFiles")[0].GetRawText().ShouldBe(
            $$"""{"file":"{{NodeFolder.Copy}}","bytes":24696,"first":1,"last":15"""
            + ""","kind":"copy","entries":4,"sound":true,"within":null}""");
        document.RootElement.GetProperty("bodyFiles")[1].GetProperty("kind").GetString().ShouldBe("segment");
        document.RootElement.GetProperty("log").GetProperty("beginsAfter").GetUInt64().ShouldBe(36UL);
    }

    [Fact]
    public async Task An_empty_log_shows_the_index_it_continues_after()
    {
        _folder.ReleaseAllEntries();

        (int code, string output, _) = await NodeFolder.Inspect(_folder.Path);

        code.ShouldBe(0);
        output.ShouldContain(
            "\n  entries     none; the next one follows entry 4, the last in the oldest snapshot\n  written     0 bootstraps, ");
        output.ShouldContain("\n  last stamp  2023-11-14 22:13:20.004Z\n");
        output.ShouldContain("\nmembers, by entry 1\n");
    }

    [Fact]
    public async Task A_damaged_message_body_is_reported_as_not_preventing_a_start()
    {
        _folder.Compact();
        _folder.FlipBit(NodeFolder.FormerSegment, (2 * 4_096) + 76);

        (int code, string output, string error) = await NodeFolder.Inspect(_folder.Path);

        code.ShouldBe(3);
        output.ShouldContain($"\n  damage in {NodeFolder.FormerSegment} at offset ");
        output.ShouldEndWith(
            "\ndamaged in one place: a node starts with this folder, and needs a repair when it reads a damaged body\n");
        error.ShouldStartWith($"raftmq: {_folder.Path} is damaged in {NodeFolder.FormerSegment} at offset ");
    }

    [Fact]
    public async Task A_file_of_a_newer_format_is_refused_without_a_write()
    {
        _folder.Compact();
        _folder.WriteLongLog();
        _folder.ChangeFormat(NodeFolder.FormerSegment, by: 1);
        foreach (string[] options in new string[][] { ["--json", "--entries"], ["--entries"], ["--json"] })
        {
            (int code, string output, string error) = await NodeFolder.Inspect([_folder.Path, .. options]);

            (code, output).ShouldBe((3, ""));
            string end = options.Contains("--json") ? "\",\"exitCode\":3}\n" : "\n";
            error.ShouldEndWith($"has format 2, and this program supports format 1: use the newer program{end}");
        }
    }

    [Fact]
    public async Task Damage_is_listed_between_the_entries()
    {
        _folder.FlipBit(NodeFolder.Segment, (3 * 4_096) + 60);

        (_, string output, _) = await NodeFolder.Inspect(_folder.Path, "--entries");

        output.ShouldMatch(@"\n +\d +1  .*\n +damage in 0000000001.wal at offset .*\n +\d +1  command");
    }

    public void Dispose() => _folder.Dispose();
}
