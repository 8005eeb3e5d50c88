using System.Runtime.Versioning;
using RaftMQ.Cli.Secure;
using RaftMQ.Server;
using RaftMQ.Server.Configuration;
using RaftMQ.Server.Security;

namespace RaftMQ.Integration.Tests.Cli.Secure;

/// <summary><c>raftmq install</c> in a temporary root folder. The programs of the system are only recorded.</summary>
[SupportedOSPlatform("linux")]
public sealed class NodeInstallationTests : IDisposable
{
    private readonly string _root = Directory.CreateTempSubdirectory("raftmq-test-").FullName;
    private readonly CertificateAuthority _authority = CertificateAuthority.Create([]);
    private readonly List<string> _commands = [];
    private readonly SecretsFolder _secrets;

    public NodeInstallationTests()
    {
        Needs.Linux("systemd");
        Directory.CreateDirectory(At("usr/local/bin"));
        Directory.CreateDirectory(At("etc/systemd/system"));
        File.WriteAllText(At("raftmq"), "the program");
        _secrets = new SecretsFolder(At("secrets"));
        ClusterFiles.Create(_secrets, _secrets, ["mq1", "mq2"]);
        Issue("mq1");
        Issue("mq2");
    }

    private ServeConfiguration Installed => NodeFile.Find(At("etc/raftmq"))!.Configuration;

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Fact]
    public async Task A_node_is_installed_where_its_unit_expects_it_and_no_copy_of_the_key_stays()
    {
        string key = Read("secrets/mq2/tls.key");

        await InstallAsync("mq2", moves: true);

        Read("etc/systemd/system/raftmq.service").ShouldContain("=/usr/local/bin/raftmq serve --config /etc/raftmq/node.json\n");
        (Installed.NodeId, Installed.TlsFolder).ShouldBe((2, At("etc/raftmq/tls")));
        (Read("usr/local/bin/raftmq"), ModeOf("usr/local/bin/raftmq")).ShouldBe(("the program", "755"));
        (Read("etc/raftmq/tls/tls.key"), ModeOf("etc/raftmq/tls/tls.key")).ShouldBe((key, "640"));
        ModeOf("etc/raftmq/tls").ShouldBe("2750");
        _commands[^1].ShouldBe("systemctl enable --now --quiet raftmq.service");
        Directory.Exists(At("secrets/mq2")).ShouldBeFalse();
    }

    [Fact]
    public async Task A_second_installation_updates_certificates_and_members_and_keeps_other_settings()
    {
        await InstallAsync("mq1");
        Replace("etc/raftmq/node.json", "/var/lib/raftmq", "/srv/raftmq");
        _secrets.WriteAuthority(_authority);
        ClusterFiles.Remove(_secrets, "mq2");
        Replace("raftmq", "the", "an older");
        Issue("mq1");

        await InstallAsync("mq1");

        (Installed.DataFolder, Installed.Members.Count).ShouldBe(("/srv/raftmq", 1));
        Read("etc/raftmq/tls/tls.crt").ShouldBe(Read("secrets/mq1/tls.crt"));
        Read("usr/local/bin/raftmq").ShouldBe("the program");
    }

    [Fact]
    public async Task The_folder_of_another_machine_is_refused()
    {
        Replace("secrets/mq1/node.json", "mq1:", "192.0.2.77:");

        (await Should.ThrowAsync<CommandFailedException>(() => InstallAsync("mq1"))).Message.ShouldContain("address 192.0.2.77");
    }

    [Fact]
    public async Task The_folder_of_another_cluster_is_refused()
    {
        await InstallAsync("mq1");
        var other = CertificateAuthority.Create([]);
        SecretsFolder.WriteCertificate(_secrets.NodeFolder("mq1"), other.IssueNode(["mq1"], 100), other);

        (await Should.ThrowAsync<CommandFailedException>(() => InstallAsync("mq1"))).Message.ShouldContain("another cluster");
    }

    [Theory]
    [InlineData("mq1", "is the original")]
    [InlineData("link", "symbolic links")]
    public async Task The_original_folder_is_never_deleted(string name, string problem)
    {
        _secrets.WriteAuthority(_authority);
        Directory.CreateSymbolicLink(At("secrets/link"), "mq1");

        (await Should.ThrowAsync<CommandFailedException>(() => InstallAsync(name, moves: true))).Message.ShouldContain(problem);
    }

    [Fact]
    public void The_second_name_of_a_node_does_not_become_a_new_member()
    {
        _secrets.WriteAuthority(_authority);
        SecretsFolder.WriteCertificate(_secrets.NodeFolder("mq1"), _authority.IssueNode(["mq1", "alias"], 100), _authority);

        Should.Throw<TlsFolderException>(() => ClusterFiles.Add(_secrets, "alias")).Message.ShouldContain("mq1");
    }

    [Theory]
    [InlineData("etc/raftmq/node.json", "\"nodeId\": 1", "\"nodeId\": 2", "this machine is node 2")]
    [InlineData("etc/raftmq/node.json", ": \"tls\"", ": \"other\"", "would not use the certificates")]
    [InlineData("secrets/mq1/node.json", "amqpListen", "amqpLisen", "amqpLisen")]
    [InlineData("secrets/mq1/tls.key", "PRIVATE", "PUBLIC", "tls.key is not the key")]
    public async Task A_folder_that_would_break_the_node_changes_nothing(string file, string from, string to, string problem)
    {
        await InstallAsync("mq1");
        string key = Read("etc/raftmq/tls/tls.key");
        Issue("mq1");
        Replace(file, from, to);

        (await Should.ThrowAsync<CommandFailedException>(() => InstallAsync("mq1", moves: true))).Message.ShouldContain(problem);

        Read("etc/raftmq/tls/tls.key").ShouldBe(key);
        File.Exists(At("secrets/mq1/tls.key")).ShouldBeTrue();
    }

    private Task<string> InstallAsync(string node, bool moves = false) =>
        new NodeInstallation(_root, At("raftmq"), command => _commands.Add(string.Join(' ', command)))
            .InstallAsync(_secrets.NodeFolder(node), moves);

    private void Issue(string node) =>
        SecretsFolder.WriteCertificate(_secrets.NodeFolder(node), _authority.IssueNode([node], 100), _authority);

    private void Replace(string file, string from, string to) =>
        File.WriteAllText(At(file), Read(file).Replace(from, to, StringComparison.Ordinal));

    private string ModeOf(string path) => Convert.ToString((int)File.GetUnixFileMode(At(path)), 8);

    private string Read(string path) => File.ReadAllText(At(path));

    private string At(string path) => Path.Combine(_root, path);
}
