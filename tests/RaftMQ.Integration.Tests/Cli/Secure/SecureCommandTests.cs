using System.Text.Json.Nodes;
using Microsoft.Extensions.Logging.Abstractions;
using RaftMQ.Broker.Security;
using RaftMQ.Cli.Secure;
using RaftMQ.Server.Configuration;
using RaftMQ.Server.Security;
using RaftMQ.Testing.Processes;

namespace RaftMQ.Integration.Tests.Cli.Secure;

/// <summary><c>raftmq secure</c></summary>
public sealed class SecureCommandTests : IDisposable
{
    private readonly string _root = Directory.CreateTempSubdirectory("raftmq-test-").FullName;

    private string Secrets => Path.Combine(_root, "secrets");

    private string PasswordFile => Path.Combine(Secrets, "password");

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Fact, Slow]
    public async Task Init_creates_private_folders_that_a_node_accepts_and_never_replaces_them()
    {
        (int code, string output, string error) = await RunAsync($"init mq1,10.0.0.1 mq2 --json --password-file {PasswordFile}");

        (code, error).ShouldBe((0, ""));
        string file = (string)JsonNode.Parse(output)![Wording.Of("passwordFile", "InitCommand.cs")]!;
        string password = File.ReadAllText(file).TrimEnd();
        output.ShouldNotContain(password);
        await using var node = new NodeCertificates(Path.Combine(Secrets, "mq1"), null, NullLogger.Instance);
        PasswordHash.Matches(password, node.AdminPasswordHash!).ShouldBeTrue();
        HostsOf("mq1").ShouldBe(["mq1", "10.0.0.1", "localhost", "127.0.0.1", "::1"], ignoreOrder: true);
        foreach (string path in Directory.GetFileSystemEntries(_root, "*", SearchOption.AllDirectories))
        {
            ((int)new FileInfo(path).UnixFileMode).ShouldBe(File.Exists(path) ? 0x180 : 0x1C0, path);
            (File.Exists(path) && path != PasswordFile ? File.ReadAllText(path) : "").ShouldNotContain(password);
        }

        (await RunAsync("init mq3")).Code.ShouldBe(2);
        Directory.GetFileSystemEntries(_root).ShouldBe([Secrets]);
    }

    [Fact, Slow]
    public async Task Init_creates_the_lock_file_so_that_a_later_command_of_root_does_not_own_it()
    {
        await RunAsync($"init mq1 --password-file {PasswordFile}");

        File.Exists(Path.Combine(Secrets, ".lock")).ShouldBeTrue();
    }

    [Fact, Slow]
    public async Task A_renewed_certificate_keeps_its_names_and_the_old_authority_stays_until_all_are_renewed()
    {
        (await RunAsync($"init mq1,10.0.0.1 --password-file {PasswordFile}")).Output.ShouldContain(PasswordFile);
        (await RunAsync("client shop")).Code.ShouldBe(0);
        (await RunAsync("authority add")).Code.ShouldBe(0);
        (await RunAsync("node mq1,*.example.com")).Code.ShouldBe(0);

        (int code, _, string error) = await RunAsync("authority remove-old");

        code.ShouldBe(2);
        error.ShouldContain(Path.Combine(Secrets, "clients", "admin"));
        error.ShouldContain(Path.Combine(Secrets, "clients", "shop"));
        error.ShouldNotContain(Path.Combine(Secrets, "mq1"));
        HostsOf("mq1").ShouldBe(["mq1", "*.example.com", "10.0.0.1", "localhost", "127.0.0.1", "::1"], ignoreOrder: true);
    }

    [Fact, Slow]
    public async Task A_new_node_gets_an_unused_id_and_all_files_name_only_the_nodes_that_are_left()
    {
        await RunAsync($"init mq1 fd00::2,mq2 mq3 --password-file {PasswordFile}");
        ConfigurationOf("mq3").Members.ShouldBe(MembersReader.Parse("1=mq1,2=[fd00::2],3=mq3"));
        string edited = Path.Combine(Secrets, "fd00__2", "node.json");
        File.WriteAllText(edited, File.ReadAllText(edited).Insert(1, " // Zürich"));

        await RunAsync("remove mq3");
        (await RunAsync("node mq4")).Output.ShouldContain("raftmq cluster add 4 --client mq4:8080 --peer mq4:7001");
        await RunAsync("remove mq1");

        (ServeConfiguration old, ServeConfiguration added) = (ConfigurationOf("fd00__2"), ConfigurationOf("mq4"));
        old.Members.ShouldBe(MembersReader.Parse("2=[fd00::2],4=mq4"));
        added.Members.ShouldBe(old.Members);
        File.ReadAllText(edited).ShouldStartWith("{ // Zürich\n");
        (old.Join, added.Join).ShouldBe((null, new Uri("https://[fd00::2]:8080")));
        File.ReadAllLines(Path.Combine(Secrets, "admin.env")).ShouldBe(
        [
            "export RAFTMQ_URL='https://[fd00::2]:8080,https://mq4:8080'",
            $"export RAFTMQ_CERTIFICATE='{Secrets}/clients/admin'",
            $"export RAFTMQ_CA='{Secrets}/authority/ca.crt'",
        ]);

        await RunAsync("remove fd00::2");
        ConfigurationOf("mq4").Join.ShouldBeNull();
    }

    [Fact, Slow]
    public async Task Commands_that_run_at_the_same_time_take_turns_and_give_each_node_its_own_id()
    {
        await RunAsync($"init mq1 --password-file {PasswordFile}");
        string[] nodes = ["mq1", "mq2", "mq3"];
        RaftMqProcess[] commands = [];
        try
        {
            using (await new SecretsFolder(Secrets).LockAsync())
            {
                commands = [.. nodes.Select(node => RaftMqProcess.Start("secure", "node", node, "--secrets", Secrets))];
                await Eventually.TrueAsync(
                    () => commands.All(command => command.HasExited || command.Output.Length > 0), Outputs);
                ConfigurationOf("mq1").Members.Count.ShouldBe(1);
            }

            (await Task.WhenAll(commands.Select(command => command.ExitAsync()))).ShouldBe([0, 0, 0], Outputs());
            nodes.Select(node => ConfigurationOf(node).NodeId).ShouldBe([1, 2, 3], ignoreOrder: true);
            nodes.ShouldAllBe(node => ConfigurationOf(node).Members.Count == 3);
        }
        finally
        {
            Array.ForEach(commands, command => command.Dispose());
        }

        string Outputs() => string.Concat(commands.Select(command => command.Output));
    }

    [Fact]
    public async Task No_other_file_lists_a_standby_until_it_is_a_voter_or_the_last_node()
    {
        await RunAsync($"init mq1 mq2 --password-file {PasswordFile}");

        (await RunAsync("node far --role standby")).Output.ShouldEndWith("--peer far:7001 --standby" + Environment.NewLine);
        await RunAsync("node mq4");
        await RunAsync("node far");
        (IdsIn("mq1"), IdsIn("mq4"), IdsIn("far")).ShouldBe(("1 2 4", "1 2 4", "3"));

        await RunAsync("node far --role voter");
        (IdsIn("mq1"), IdsIn("far")).ShouldBe(("1 2 3 4", "1 2 3 4"));

        await RunAsync("node far --role standby");
        await RunAsync("remove mq1");
        await RunAsync("remove mq2");
        (IdsIn("mq4"), ConfigurationOf("far").Join).ShouldBe(("4", new Uri("https://mq4:8080")));

        await RunAsync("remove mq4");
        (IdsIn("far"), ConfigurationOf("far").Join).ShouldBe(("3", null));
        Should.NotThrow(() => System.Text.Json.JsonElement.Parse(File.ReadAllText(Path.Combine(Secrets, "far", "node.json"))));
        File.ReadAllText(Path.Combine(Secrets, "admin.env")).ShouldContain("'https://far:8080'");

        string IdsIn(string node) => string.Join(' ', ConfigurationOf(node).Members.Select(member => member.Id));
    }

    [Fact]
    public async Task With_several_standbys_the_operator_names_the_recovered_one()
    {
        await RunAsync($"init mq1 --password-file {PasswordFile}");
        await RunAsync("node far --role standby");
        await RunAsync("node near --role standby");

        (await RunAsync("remove mq1")).Error.ShouldContain("--role voter");
        await RunAsync("node near --role voter");
        await RunAsync("remove mq1");

        (ConfigurationOf("near").Join, ConfigurationOf("far").Join).ShouldBe((null, new Uri("https://near:8080")));
    }

    [Theory]
    [InlineData("init mq1:8080", "is not a host name or IP address")]
    [InlineData("init 1 2 3", "is not a host name or IP address")]
    [InlineData("init ../x", "is not a host name or IP address")]
    [InlineData("init mq1 MQ1", "two nodes have mq1 as their first host name")]
    [InlineData("init authority", "has another purpose")]
    [InlineData("init mq1", "is shown only on a terminal")]
    [InlineData("init mq1 --json", "is shown only on a terminal")]
    [InlineData("init mq1 --password-file /dev/stdout", "/dev/stdout exists")]
    [InlineData("init mq1 --password-file /no/such/folder", "/no/such/folder cannot be written")]
    [InlineData("remove mq1,mq2", "name one node")]
    [InlineData("node mq1", "authority/ca.key is missing")]
    [InlineData("client raftmq-node", "is reserved for the certificates of nodes")]
    [InlineData("client ../x", "must begin with a letter or digit")]
    public async Task A_wrong_command_writes_nothing(string arguments, string problem)
    {
        Assert.SkipWhen(OperatingSystem.IsWindows() && arguments.Contains("/dev/"), "Windows has no /dev");
        (int code, string output, string error) = await RunAsync(arguments);

        (code, output).ShouldBe((2, ""));
        error.ShouldContain(problem);
        Directory.GetFileSystemEntries(_root).ShouldBeEmpty();
    }

    private ServeConfiguration ConfigurationOf(string node) => NodeFile.Find(Path.Combine(Secrets, node))!.Configuration;

    private IEnumerable<string> HostsOf(string node) =>
        CertificateAuthority.HostsOf(SecretsFolder.CertificateIn(Path.Combine(Secrets, node))!);

    private Task<(int Code, string Output, string Error)> RunAsync(string arguments) =>
        Commands.RunAsync(["secure", .. arguments.Split(' '), "--secrets", Secrets]);
}
