using System.Net;
using System.Net.Sockets;
using RaftMQ.Cli.Dev;
using RaftMQ.Server;

namespace RaftMQ.Integration.Tests.Cli.Dev;

/// <summary>What <c>raftmq dev</c> stores between starts, and which ports it uses.</summary>
public sealed class DevFolderTests : IDisposable
{
    private readonly string _path = Directory.CreateTempSubdirectory("raftmq-dev-folder-").FullName;

    [Fact]
    public void The_plan_is_stored_and_defines_the_configuration_of_every_node()
    {
        var plan = new DevPlan(8080, [new DevNode(1, 7001, Joins: false), new DevNode(4, 7004, Joins: true)]);
        using (DevFolder first = DevFolder.Open(_path))
        {
            first.ReadPlan().ShouldBeNull();
            first.Save(plan);
        }

        using DevFolder second = DevFolder.Open(_path);
        DevPlan read = second.ReadPlan()!;
        read.FirstClientPort.ShouldBe(8080);
        read.Nodes.ShouldBe(plan.Nodes);
        string firstNode = File.ReadAllText(second.ConfigurationOf(1));
        firstNode.ShouldNotContain("join");
        firstNode.ShouldContain("127.0.0.1:8083");
        firstNode.ShouldContain("127.0.0.1:7004");
        File.ReadAllText(second.ConfigurationOf(4)).ShouldContain("\"join\": \"http://127.0.0.1:8080/\"");
    }

    [Fact]
    public void A_plan_changes_only_under_a_running_supervisor_and_by_one_command_at_a_time()
    {
        Should.Throw<CommandFailedException>(
            () => DevFolder.OpenRunning(_path)).Message.ShouldContain("no `raftmq dev` runs on the folder");
        using (DevFolder supervisor = DevFolder.Open(_path))
        {
            using DevFolder first = DevFolder.OpenRunning(_path);
            Should.Throw<CommandFailedException>(
                () => DevFolder.OpenRunning(_path)).Message.ShouldContain("is in progress on the folder");
        }

        var none = Should.Throw<CommandFailedException>(() => DevFolder.OpenRunning(_path));
        none.ExitCode.ShouldBe(ExitCode.ClusterRefused);
        none.Message.ShouldNotContain('\n');
    }

    [Fact]
    public void An_added_node_gets_its_own_number_port_and_folder()
    {
        int first = FreePorts.Take();
        var plan = new DevPlan(first, [new DevNode(2, 7002, Joins: false)]);

        plan.FreeId(_ => false).ShouldBe(1);
        plan.FreeId(number => number <= 3).ShouldNotBe(3);
        using Socket taken = Listen(first);
        plan.FreeId(_ => false).ShouldNotBe(1);
        (plan with { Nodes = [new DevNode(2, first + 2, Joins: false)] }).FreeId(_ => false)
            .ShouldNotBe(3, "that is where node 2's peers reach it");
        new DevPlan(65_535, [new DevNode(1, 7001, Joins: false)]).FreeId(_ => false).ShouldBeNull();
    }

    [Fact]
    public void A_folder_is_locked_until_its_supervisor_ends()
    {
        using (DevFolder.Open(_path))
        {
            Should.Throw<CommandFailedException>(
                () => DevFolder.Open(_path)).Message.ShouldContain("another `raftmq dev` runs on the folder");
        }

        DevFolder.Open(_path).Dispose();
    }

    [Fact]
    public void A_read_only_folder_is_not_reported_as_in_use()
    {
        string lockName = Path.Combine(_path, "dev.lock");
        Directory.CreateDirectory(lockName);

        Should.Throw<CommandFailedException>(() => DevFolder.Open(_path)).Message.ShouldContain("cannot be written to");
    }

    [Theory]
    [InlineData("")]
    [InlineData("[]")]
    [InlineData("""{"clientPort":8080}""")]
    [InlineData("""{"clientPort":8080,"nodes":[]}""")]
    [InlineData("""{"clientPort":65535,"nodes":[{"node":2,"peerPort":1,"joins":false}]}""")]
    [InlineData("""{"clientPort":8080,"nodes":[{"node":0,"peerPort":1,"joins":false}]}""")]
    [InlineData("""{"clientPort":8080,"nodes":[{"node":1,"peerPort":70000,"joins":false}]}""")]
    [InlineData("""{"clientPort":8080,"nodes":[{"node":1,"peerPort":"a","joins":false}]}""")]
    [InlineData("""{"clientPort":8080,"nodes":[{"node":1,"peerPort":1,"joins":false},{"node":1,"peerPort":2,"joins":false}]}""")]
    public void An_invalid_plan_is_refused_with_advice(string plan)
    {
        File.WriteAllText(Path.Combine(_path, "dev.json"), plan);

        using DevFolder folder = DevFolder.Open(_path);
        Should.Throw<CommandFailedException>(folder.ReadPlan).Message.ShouldContain("is not what `raftmq dev` wrote");
    }

    [Fact]
    public void Data_without_a_plan_is_refused_with_advice()
    {
        string data = Path.Combine(_path, "node-2", "data");
        Directory.CreateDirectory(Path.Combine(_path, "node-1"));
        using DevFolder folder = DevFolder.Open(_path);
        folder.ReadPlanOrBegin().ShouldBeNull("a first start that was killed early leaves folders without data");

        Directory.CreateDirectory(data);

        var refused = Should.Throw<CommandFailedException>(folder.ReadPlanOrBegin);
        refused.ExitCode.ShouldBe(ExitCode.DataRefused);
        refused.Message.ShouldStartWith($"{_path} holds the data of node-2, but no plan (dev.json)");
    }

    [Fact]
    public void A_folder_is_unchanged_when_no_cluster_was_started_in_it()
    {
        string made = Path.Combine(_path, "above", "made");
        DevFolder.Open(made).Dispose();
        Directory.GetFileSystemEntries(_path).ShouldBeEmpty();

        DevFolder.Open(_path).Dispose();
        Directory.GetFileSystemEntries(_path).ShouldBeEmpty();

        using (DevFolder begun = DevFolder.Open(made))
        {
            begun.Save(new DevPlan(8080, [new DevNode(1, 7001, Joins: false)]));
        }

        Directory.Exists(made).ShouldBeTrue();
    }

    [Fact]
    public void A_port_in_use_is_named()
    {
        using Socket taken = Listen(0);
        int port = ((IPEndPoint)taken.LocalEndPoint!).Port;

        var failure = Should.Throw<CommandFailedException>(() => DevPlan.Create(port, 1));
        failure.ExitCode.ShouldBe(ExitCode.AddressUnavailable);
        failure.Message.ShouldStartWith($"port {port} is in use by another process");

        int free = FreePorts.Take();
        Should.Throw<CommandFailedException>(
            () => new DevPlan(free, [new DevNode(1, port, Joins: false)]).RequireFreePorts("")).Message.ShouldStartWith(
                $"port {port} ");
        DevPlan.Create(free, 1).Nodes[0].PeerPort.ShouldNotBe(free);
    }

    [Fact]
    public void The_log_file_is_rotated_at_four_mebibytes()
    {
        string path = Path.Combine(_path, "log");
        string line = new('x', 1023);
        using (var log = new BoundedLog(path))
        {
            for (int i = 0; i < 4097; i++)
            {
                log.Write(line);
            }
        }

        new FileInfo(path).Length.ShouldBe(1024);
        new FileInfo(path + ".1").Length.ShouldBe(4096 * 1024);
    }

    [Fact]
    public void A_full_disk_loses_only_log_lines()
    {
        // A device that is always full (Linux).
        Assert.SkipUnless(File.Exists("/dev/full"), "there is no /dev/full here");
        using var log = new BoundedLog("/dev/full");

        log.Write("lost");
        log.Write("lost too");
    }

    public void Dispose() => Directory.Delete(_path, recursive: true);

    private static Socket Listen(int port)
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        socket.Bind(new IPEndPoint(IPAddress.Loopback, port));
        socket.Listen(1);
        return socket;
    }
}
