using System.Diagnostics;
using System.Net;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;
using RaftMQ.Contracts;
using RaftMQ.Server;
using RaftMQ.Testing.Http;
using RaftMQ.Testing.Processes;

namespace RaftMQ.Integration.Tests.Server.Hosting;

/// <summary>One real node in a separate process: its start, its data and its end.</summary>
public sealed class NodeLifecycleTests : NodeProcessTestBase
{
    [Fact, Slow]
    public async Task A_single_node_keeps_its_messages_after_a_regular_stop()
    {
        ConfigurationFile file = ServeFile();
        Process node = Start("serve", "--config", file.Path);
        await UntilLeader();
        await Put("/topic", """{"topic":"orders"}""");
        await Put("/message", """{"topic":"orders","message":"one"}""");

        await Stop(node);
        (await EndOf(node)).ShouldBe(0);
        Start("serve", "--config", file.Path);
        await UntilLeader();

        (await Client.GetStringAsync("/message/orders", Cancelled)).ShouldBe("""{"success":true,"message":"one"}""");
        using HttpResponseMessage reference = await Client.GetAsync("/reference", Cancelled);
        reference.StatusCode.ShouldBe(System.Net.HttpStatusCode.NotFound, "only raftmq dev has this page");
    }

    [Fact, Slow]
    public async Task A_node_waits_while_another_process_uses_its_folder()
    {
        ConfigurationFile file = ServeFile();
        Process first = Start("serve", "--config", file.Path);
        await UntilLeader();
        using var elsewhere = new ConfigurationFile($$"""
            {"nodeId": 1, "dataFolder": "{{Path.Combine(file.Folder, "data")}}",
             "members": [{"node": 1, "client": "127.0.0.1:{{FreePorts.Take()}}", "peer": "127.0.0.1:{{FreePorts.Take()}}"}]}
            """);

        Process second = Start("serve", "--config", elsewhere.Path);

        await UntilLogged(second, LogEvent.WaitingForFolder);
        (await Client.GetAsync("/topic", Cancelled)).StatusCode.ShouldBe(HttpStatusCode.OK);
        await Stop(first);
        await UntilLogged(second, LogEvent.LeadershipGained);
    }

    /// <summary>A lease on a file makes another process wait in <c>open</c>, like a disk that hangs. See fcntl(2).</summary>
    [Fact, Slow]
    public async Task A_stop_ends_a_node_whose_first_read_of_its_folder_hangs()
    {
        const int SetSignal = 10;
        const int SetLease = 1024;
        const int GetLease = 1025;
        const int WriteLease = 1;
        const int IgnoredSignal = 23;
        ConfigurationFile file = ServeFile();
        string folder = Directory.CreateDirectory(Path.Combine(file.Folder, "data")).FullName;
        string snapshot = Path.Combine(folder, $"{1:D20}.snapshot");
        using SafeFileHandle leased = File.OpenHandle(snapshot, FileMode.Create, FileAccess.Write);
        (Control(leased, SetSignal, IgnoredSignal), Control(leased, SetLease, WriteLease)).ShouldBe((0, 0));
        Process node = Start("serve", "--config", file.Path);
        await Eventually.TrueAsync(() => Control(leased, GetLease, 0) != WriteLease, () => "the node has not opened the file");

        await Stop(node);

        await UntilSaid(node, Wording.Of("the node did not stop within"));
        (await EndOf(node)).ShouldBe(ExitCode.InternalError.Value);

        [DllImport("libc", EntryPoint = "fcntl")]
        static extern int Control(SafeFileHandle file, int command, int argument);
    }

    [Fact, Slow]
    public async Task A_folder_of_another_cluster_is_refused_and_both_clusters_are_named()
    {
        ConfigurationFile file = ServeFile();
        Process node = Start("serve", "--config", file.Path);
        await UntilLeader();
        string? mine = (await Client.GetStringAsync("/v1/cluster", Cancelled)).As<ClusterReport>().Cluster;
        await Stop(node);
        (await EndOf(node)).ShouldBe(0);
        await using Service other = await Service.StartAsync();

        node = Start("serve", "--config", file.Path, "--join", $"http://{other.Address}");

        string said = await node.StandardError.ReadToEndAsync(Cancelled).WaitAsync(Eventually.Patience, Cancelled);
        (await EndOf(node)).ShouldBe(3);
        string[] named = [Path.Combine(file.Folder, "data"), mine!, $"http://{other.Address}"];
        string error = said.TrimEnd().Split('\n')[^1];
        named.ShouldAllBe(name => error.Contains(name), error);
    }

    [Fact, Slow]
    public async Task A_supervised_node_ignores_interrupts_and_ends_with_its_supervisor()
    {
        Process node = Start("serve", "--config", ServeFile().Path, "--supervised");
        await UntilLeader();

        await Signal(node, "INT");
        (await Client.GetAsync("/topic", Cancelled)).StatusCode.ShouldBe(HttpStatusCode.OK);
        node.HasExited.ShouldBeFalse();
        node.StandardInput.Close();

        (await EndOf(node)).ShouldBe(0);
    }

    [Fact, Slow]
    public async Task A_node_ends_when_nobody_reads_its_output()
    {
        // Standard error is a pipe that is already full.
        const string Script = "cat /dev/zero >&2 & sleep 0.3; kill $!; exec \"$0\" serve --config missing.json";
        Process node = StartProgram("sh", "-c", Script, ProgramPath);

        (await EndOf(node)).ShouldBe(2);
    }

    /// <summary>Without the library, logins would only be slower, and no other test would notice that.</summary>
    [Fact, Slow]
    public async Task A_node_hashes_a_chosen_password_with_libsodium()
    {
        Process node = Start("serve", "--config", ServeFile().Path);
        await UntilLeader();

        using var user = new StringContent("""{"password":"correct horse"}""", null, "application/json");
        (await Client.PutAsync("/v1/users/anna", user, Cancelled)).EnsureSuccessStatusCode();

        (await File.ReadAllTextAsync($"/proc/{node.Id}/maps", Cancelled)).ShouldContain("libsodium");
    }

    [Fact, Slow]
    public async Task A_crashing_node_ends_when_nobody_reads_its_output()
    {
        ConfigurationFile file = ServeFile();
        string now = Path.Combine(file.Folder, "now");
        string script = $"""
            cat /dev/zero >&2 & sleep 0.3; kill $!
            export DOTNET_STARTUP_HOOKS='{typeof(StartupHook).Assembly.Location}' {StartupHook.CrashFile}='{now}'
            exec "$0" serve --config '{file.Path}'
            """;
        Process node = StartProgram("sh", "-c", script, ProgramUnderTest.Managed);
        await UntilLeader();

        await File.WriteAllTextAsync(now, "", Cancelled);

        (await EndOf(node)).ShouldBe(1);
    }

    [Fact, Slow(Tier.Full)]
    public async Task Only_the_owner_can_read_the_files_of_a_node()
    {
        ConfigurationFile file = ServeFile();
        string data = Directory.CreateDirectory(Path.Combine(file.Folder, "data")).FullName;
        string backup = Path.Combine(file.Folder, "backup");
        Start("serve", "--config", file.Path);
        await UntilLeader();
        await Put("/topic", """{"topic":"orders"}""");

        (int code, _, string error) = await Shell.RunAsync("backup", "--url", $"http://127.0.0.1:{ClientPort}", backup);

        code.ShouldBe(0, error);
        string[] written = [backup, .. Directory.GetFiles(data)];
        written.Length.ShouldBeGreaterThan(3);
        const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        written.ShouldAllBe(path => OperatingSystem.IsWindows() || File.GetUnixFileMode(path) == OwnerOnly);
    }

    [Fact, Slow(Tier.Full)]
    public async Task A_classroom_node_keeps_its_state_after_a_kill_and_deletes_it_at_a_regular_stop()
    {
        ConfigurationFile file = FileOf($$"""{"addresses":[{"ip":"http://127.0.0.1/","port":{{ClientPort}}}]}""");
        Process node = Start("classroom", file.Path, "0");
        await UntilLeader();
        await Put("/topic", """{"topic":"orders"}""");

        node.Kill();
        await EndOf(node);
        node = Start("classroom", file.Path, "0");
        await UntilLeader();
        (await Client.GetStringAsync("/topic", Cancelled)).ShouldBe("""{"success":true,"topics":["orders"]}""");
        await Stop(node);
        (await EndOf(node)).ShouldBe(0);
        node = Start("classroom", file.Path, "0");
        await UntilLeader();

        (await Client.GetStringAsync("/topic", Cancelled)).ShouldBe("""{"success":true,"topics":[]}""");
        await Stop(node);
        (await EndOf(node)).ShouldBe(0);
    }
}
