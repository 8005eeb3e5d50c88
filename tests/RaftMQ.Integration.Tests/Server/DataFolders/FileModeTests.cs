using System.Diagnostics;
using System.Runtime.Versioning;
using RaftMQ.Contracts;
using RaftMQ.Testing.Processes;

namespace RaftMQ.Integration.Tests.Server.DataFolders;

/// <summary>Only the owner can read what the program writes.</summary>
[UnsupportedOSPlatform("windows")]
public sealed class FileModeTests : NodeProcessTestBase
{
    private const UnixFileMode OfFiles = UnixFileMode.UserRead | UnixFileMode.UserWrite;
    private const UnixFileMode OfFolders = OfFiles | UnixFileMode.UserExecute;

    [Fact, Slow]
    public async Task Every_file_and_folder_is_for_its_owner_only_even_with_umask_000()
    {
        ConfigurationFile classroom = FileOf($$"""{"addresses":[{"ip":"http://127.0.0.1/","port":{{ClientPort}}}]}""");
        string root = Directory.CreateDirectory(Path.Combine(classroom.Folder, "root")).FullName;
        string url = $"http://127.0.0.1:{ClientPort}";

        Process dev = StartIn(
            root, $"dev --nodes 1 --port {ClientPort} --amqp-port {FreePorts.Take()} --management-port {FreePorts.Take()} "
                + $"--mqtt-port {FreePorts.Take()} --web-mqtt-port {FreePorts.Take()}");
        await UntilLeader();
        await Put("/topic", """{"topic":"orders"}""");
        string cluster = (await Client.GetStringAsync("/v1/cluster", Cancelled)).As<ClusterReport>().Cluster!;
        await RunInAsync(root, $"backup --url {url} backup");
        RequireOwnerOnly(root, "dev.json", "pid", "log", "backup");
        await Stop(dev);
        await EndOf(dev);
        await RunInAsync(root, "restore backup --data above/restored");
        await RunInAsync(root, $"recover .raftmq/node-1/data --data recovered --confirm {cluster[..8]}");
        StartIn(root, $"classroom '{classroom.Path}' 0");
        await UntilLeader();

        RequireOwnerOnly(root, "reserve.spare", "restored", "recovered");
        Directory.GetDirectories(root, "raftmq-classroom-*").ShouldHaveSingleItem();
    }

    [Theory, Slow(Tier.Full)]
    [InlineData(OfFolders, false)]
    [InlineData(OfFolders | UnixFileMode.GroupRead, true)]
    [InlineData(OfFolders | UnixFileMode.OtherExecute, true)]
    public async Task A_node_warns_if_other_users_have_access_to_its_folder(UnixFileMode mode, bool warns)
    {
        ConfigurationFile file = ServeFile();
        string data = Directory.CreateDirectory(Path.Combine(file.Folder, "data")).FullName;
        File.SetUnixFileMode(data, mode);
        Process node = Start("serve", "--config", file.Path);
        await UntilLeader();
        await Stop(node);

        string log = await node.StandardError.ReadToEndAsync(Cancelled);

        log.Has(LogEvent.DataFolderShared).ShouldBe(warns, log);
        File.GetUnixFileMode(data).ShouldBe(mode);
    }

    private static void RequireOwnerOnly(string root, params string[] expected)
    {
        FileSystemInfo[] entries = new DirectoryInfo(root).GetFileSystemInfos("*", SearchOption.AllDirectories);
        expected.ShouldBeSubsetOf(entries.Select(entry => entry.Name));
        entries.Where(entry => entry.Exists && entry.UnixFileMode != (entry is DirectoryInfo ? OfFolders : OfFiles))
            .Select(entry => $"{entry.FullName}: {entry.UnixFileMode}").ShouldBeEmpty();
    }

    /// <summary>The folder is also TMPDIR. The diagnostics of .NET are off, because they would create sockets there.</summary>
    private Process StartIn(string folder, string arguments) => StartProgram(
        "sh", "-c", $"umask 000; cd \"$1\"; export TMPDIR=\"$1\" DOTNET_EnableDiagnostics=0; exec \"$0\" {arguments} >/dev/null",
        ProgramPath, folder);

    private async Task RunInAsync(string folder, string arguments)
    {
        Process command = StartIn(folder, arguments);
        (await EndOf(command)).ShouldBe(0, await command.StandardError.ReadToEndAsync(Cancelled));
    }
}
