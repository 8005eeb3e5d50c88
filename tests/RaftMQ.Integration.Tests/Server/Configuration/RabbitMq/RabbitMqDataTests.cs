using RaftMQ.Server;
using RaftMQ.Server.Configuration;
using RaftMQ.Server.DataFolders;
using RaftMQ.Storage.Files;
using static RaftMQ.Integration.Tests.Server.Configuration.FakeRoot;

namespace RaftMQ.Integration.Tests.Server.Configuration.RabbitMq;

/// <summary>Each container also has the anonymous volume of the image.</summary>
public sealed class RabbitMqDataTests : IDisposable
{
    private const string Usual = "var/lib/rabbitmq/mnesia/raftmq", OfBitnami = "bitnami/rabbitmq/mnesia/raftmq";

    private readonly FakeRoot _root = new();
    private string _mounts = "1 0 0:1 / / rw - overlay overlay rw\n";

    public RabbitMqDataTests() => Mount("var/lib/rabbitmq", source: $"/docker/volumes/{new string('a', 64)}/_data");

    public void Dispose() => _root.Dispose();

    [Theory]
    [InlineData("bitnami", OfBitnami)]
    [InlineData("bitnami/rabbitmq", OfBitnami)]
    [InlineData("bitnami/rabbitmq/mnesia", OfBitnami)]
    [InlineData("bitnami/rabbitmq/mnesia/rabbit@localhost", "bitnami/rabbitmq/mnesia/rabbit@localhost/raftmq")]
    [InlineData("opt/bitnami/rabbitmq/.rabbitmq/mnesia", "opt/bitnami/rabbitmq/.rabbitmq/mnesia/raftmq")]
    [InlineData("var/lib/rabbitmq/mnesia/my rabbit@mq", "var/lib/rabbitmq/mnesia/my rabbit@mq/raftmq")]
    [InlineData("var/lib/rabbitmq/mnesia/rabbit@mq/quorum", "var/lib/rabbitmq/mnesia/rabbit@mq/quorum/raftmq")]
    [InlineData("data/rabbit@mq", "data/rabbit@mq/raftmq", "RABBITMQ_MNESIA_BASE=ROOT/data")]
    [InlineData("bitnami", OfBitnami, "RABBITMQ_MNESIA_BASE=ROOT/data")]
    [InlineData("var/lib/rabbitmq", Usual, "RABBITMQ_MNESIA_BASE=ROOT/data")]
    [InlineData("var/lib/rabbitmq/mnesia", Usual)]
    [InlineData("bitnami/rabbitmq/conf", Usual)]
    [InlineData("var/lib/rabbitmq/mnesia/rabbit@mq-plugins-expand", Usual)]
    public void The_data_is_on_the_volume_and_is_found_there_again(string volume, string folder, params string[] variables)
    {
        Mount(volume);

        FolderOf(variables).ShouldBe((_root.PathOf(folder), null));
        _root.Write($"{folder}/identity", "x");
        FolderOf(variables).ShouldBe((_root.PathOf(folder), null));
    }

    [Fact]
    public void A_read_only_mount_gets_no_data()
    {
        Mount("bitnami", options: "ro");

        FolderOf().ShouldBe((_root.PathOf(Usual), null));
    }

    [Theory]
    [InlineData(false, "/var/lib/kubelet/pods/1/volumes/kubernetes.io~empty-dir/empty-dir/app-erlang-cookie", "ext4")]
    [InlineData(true, "/var/lib/kubelet/pods/1/volumes/kubernetes.io~empty-dir/empty-dir/app-erlang-cookie", "ext4")]
    [InlineData(true, "/", "tmpfs")]
    public void A_temporary_mount_takes_no_data_from_a_volume(bool hasData, string source, string fileSystem)
    {
        Mount("var/lib/rabbitmq");
        Mount("opt/bitnami/rabbitmq/.rabbitmq", source, fileSystem: fileSystem);
        _root.Write(hasData ? $"{Usual}/identity" : "unrelated", "node");

        FolderOf().ShouldBe((_root.PathOf(Usual), null));
    }

    [Fact]
    public void Data_outside_the_volume_moves_there_once_also_after_an_interrupted_move()
    {
        Assert.SkipWhen(OperatingSystem.IsWindows(), "The image runs on Linux.");
        Mount("bitnami");
        _root.Write($"{Usual}/identity", "node");
        _root.Write($"{Usual}/journal/1", "events");
        _root.Write($"{OfBitnami}.moving/identity", "half");
        (string from, string to) = (_root.PathOf(Usual), _root.PathOf(OfBitnami));
        FolderOf().ShouldBe((from, to));
        using (new PhysicalFileSystem(from).TryLock())
        {
            Should.Throw<CommandFailedException>(() => DataFolderMove.Run(from, to)).Message.ShouldContain("another node");
        }

        DataFolderMove.Run(from, to);

        FolderOf().ShouldBe((to, null));
        (File.ReadAllText($"{to}/identity"), File.ReadAllText($"{to}/journal/1")).ShouldBe(("node", "events"));
        new DirectoryInfo(from).LinkTarget.ShouldBe(to);
    }

    [Theory]
    [InlineData("raftmq migrate", "bitnami/rabbitmq/mnesia/rabbit@localhost/schema.DAT")]
    [InlineData("name the right folder", $"{Usual}/identity", $"{OfBitnami}/identity")]
    public void A_start_that_would_hide_messages_is_refused(string advice, params string[] files)
    {
        Mount("bitnami");
        Array.ForEach(files, file => _root.Write(file, "x"));

        Should.Throw<CommandFailedException>(() => FolderOf()).Message.ShouldContain(advice);
    }

    [Fact]
    public void A_new_node_refuses_a_chosen_folder_only_if_it_misses_the_volume_of_the_user()
    {
        const string Chosen = "RAFTMQ_DATA_FOLDER=ROOT/data";
        FolderOf(Chosen).ShouldBe((_root.PathOf("data"), null));

        Mount("bitnami");
        Should.Throw<CommandFailedException>(() => FolderOf(Chosen)).ExitCode.ShouldBe(ExitCode.DataRefused);

        Mount("data");
        FolderOf(Chosen).ShouldBe((_root.PathOf("data"), null));
    }

    [Theory]
    [InlineData("bitnami/rabbitmq/conf/rabbitmq.conf")]
    [InlineData("bitnami/rabbitmq/conf/custom.conf")]
    [InlineData("bitnami/rabbitmq/conf/conf.d/10-tls.conf")]
    [InlineData("opt/bitnami/rabbitmq/etc/rabbitmq/rabbitmq.conf")]
    [InlineData("my.conf", "RABBITMQ_CONF_FILE=ROOT/my.conf")]
    [InlineData("bitnami/rabbitmq/conf/my.conf", "RABBITMQ_CONF_FILE=ROOT/opt/bitnami/rabbitmq/etc/rabbitmq/my.conf")]
    public void The_files_of_Bitnami_are_obeyed_or_refused(string file, params string[] variables)
    {
        _root.Write(file, "default_vhost = shop");
        _root.Load([Container, .. variables]).Configuration.Access.FirstVirtualHost.ShouldBe("shop");

        _root.Write(file, "ssl_options.keyfile = /key.pem");
        Should.Throw<ConfigurationException>(() => _root.Load([Container, .. variables])).Message.ShouldContain("ssl_options");
    }

    [Fact]
    public void The_plugins_and_the_older_variables_of_Bitnami_are_obeyed()
    {
        _root.Write("bitnami/rabbitmq/conf/enabled_plugins", "[rabbitmq_management,rabbitmq_mqtt].");

        ServeConfiguration configuration =
            _root.Load(Container, "RABBITMQ_MANAGER_BIND_IP=127.0.0.1", "RABBITMQ_MANAGER_PORT_NUMBER=1234").Configuration;

        $"{configuration.Listeners[ListenerKind.Management]}".ShouldBe("127.0.0.1:1234");
        configuration.ServesDevices.ShouldBeTrue();
    }

    private void Mount(
        string folder, string source = "/docker/volumes/shop/_data", string options = "rw,relatime", string fileSystem = "ext4")
    {
        Directory.CreateDirectory(_root.PathOf(folder));
        string point = folder.Replace(" ", @"\040", StringComparison.Ordinal);
        _mounts += $"2 1 8:1 {source} /{point} {options} - {fileSystem} /dev/sda1 rw\n";
        _root.Write("proc/self/mountinfo", _mounts);
    }

    private (string Folder, string? MovesTo) FolderOf(params string[] variables)
    {
        LoadedConfiguration loaded = _root.Load([Container, .. variables]);
        return (loaded.Configuration.DataFolder, loaded.DataMovesTo);
    }
}
