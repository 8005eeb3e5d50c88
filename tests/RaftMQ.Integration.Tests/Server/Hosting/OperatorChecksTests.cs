using System.Diagnostics;
using System.Net.Sockets;
using System.Text;
using System.Text.Json.Nodes;
using RaftMQ.Testing.Processes;

namespace RaftMQ.Integration.Tests.Server.Hosting;

/// <summary>What an operator relies on around the restart of a real node.</summary>
public sealed class OperatorChecksTests : NodeProcessTestBase
{
    [Theory, Slow]
    [InlineData("\"nodeId\": 1", "\"nodeId\": 1", 0)]
    [InlineData("\"nodeId\": 1", "\"nodeId\": 1, \"nodeid2\": 1", 2)]
    [InlineData(": 1,", ": 2,", 3)]
    [InlineData("\"nodeId\": 1", "\"nodeId\": 1, \"maxClusterVersion\": 4", 3)]
    public async Task The_check_beside_a_running_node_ends_as_the_next_start_does(string old, string text, int code)
    {
        ConfigurationFile file = ServeFile();
        Process node = Start("serve", "--config", file.Path);
        await UntilLeader();
        File.WriteAllText(file.Path, File.ReadAllText(file.Path).Replace(old, text, StringComparison.Ordinal));

        (await EndOf(Start("serve", "--check", "--config", file.Path))).ShouldBe(code);

        await Stop(node);
        await EndOf(node);
        Process next = Start("serve", "--config", file.Path);
        if (code == 0)
        {
            await UntilLeader();
            await Stop(next);
        }

        (await EndOf(next)).ShouldBe(code);
    }

    [Fact, Slow]
    public async Task The_check_refuses_a_folder_without_data_only_beside_a_running_node()
    {
        ConfigurationFile file = ServeFile();
        string mistyped = $"RAFTMQ_DATA_FOLDER={file.Path}.typo";
        Process node = Start("serve", "--config", file.Path);
        await UntilLeader();

        (await CheckAsync()).ShouldBe(3);

        await Stop(node);
        await EndOf(node);
        (await CheckAsync()).ShouldBe(0);

        Task<int> CheckAsync() => EndOf(StartProgram("env", mistyped, ProgramPath, "serve", "--check", "--config", file.Path));
    }

    [Fact, Slow]
    public async Task The_cluster_version_rises_only_when_the_operator_stops_holding_it_back()
    {
        ConfigurationFile file = ServeFile();
        Process node = StartProgram("env", "RAFTMQ_MAX_CLUSTER_VERSION=4", ProgramPath, "serve", "--config", file.Path);
        await UntilLeader();
        await Put("/topic", """{"topic":"orders"}""");
        (await VersionAsync()).ShouldBe(4);
        await Stop(node);
        await EndOf(node);

        Start("serve", "--config", file.Path);
        await UntilLeader();

        await Eventually.TrueAsync(async () => await VersionAsync() > 4, () => "the version has not risen");
    }

    [Fact, Slow]
    public async Task The_node_tells_systemd_that_it_has_started()
    {
        ConfigurationFile file = ServeFile();
        string path = Path.Combine(file.Folder, "notify");
        using var manager = new Socket(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified);
        manager.Bind(new UnixDomainSocketEndPoint(path));
        byte[] buffer = new byte[100];

        StartProgram("env", $"NOTIFY_SOCKET={path}", ProgramPath, "serve", "--config", file.Path);

        string told;
        do
        {
            int length = await manager.ReceiveAsync(buffer, Cancelled).AsTask().WaitAsync(TimeSpan.FromMinutes(1), Cancelled);
            told = Encoding.ASCII.GetString(buffer, 0, length);
        }
        while (told.StartsWith("EXTEND_TIMEOUT_USEC=", StringComparison.Ordinal));

        told.ShouldBe("READY=1");
        await Put("/topic", """{"topic":"orders"}""");
    }

    [Fact, Slow]
    public async Task The_time_of_the_last_backup_is_a_metric_that_survives_a_restart()
    {
        const string Metric = "\nraftmq_last_backup_timestamp_seconds";
        ConfigurationFile file = ServeFile();
        Process node = Start("serve", "--config", file.Path);
        await UntilLeader();
        (await Client.GetStringAsync("/metrics", Cancelled)).ShouldNotContain(Metric);

        string backup = Path.Combine(file.Folder, "backup");
        (await EndOf(Start("backup", backup, "--url", $"{Client.BaseAddress}"))).ShouldBe(0);
        await Stop(node);
        await EndOf(node);
        Start("serve", "--config", file.Path);
        await UntilLeader();

        (await Client.GetStringAsync("/metrics", Cancelled)).ShouldContain(Metric);
    }

    [Fact, Slow]
    public async Task After_the_command_compact_no_file_has_a_permanently_deleted_message()
    {
        ConfigurationFile file = ServeFile();
        Process node = Start("serve", "--config", file.Path);
        await UntilLeader();
        await Put("/topic", """{"topic":"orders"}""");
        await Put("/message", """{"topic":"orders","message":"top-secret"}""");
        (await Client.DeleteAsync("/v1/queues/orders?permanent=true", Cancelled)).EnsureSuccessStatusCode();
        (await EndOf(StartProgram("grep", "-r", "top-secret", file.Folder))).ShouldBe(0);

        (await EndOf(Start("cluster", "compact", "--url", $"{Client.BaseAddress}"))).ShouldBe(0);

        await Signal(node, "KILL");
        await EndOf(node);
        (await EndOf(StartProgram("grep", "-r", "top-secret", file.Folder))).ShouldBe(1);
    }

    private async Task<int?> VersionAsync() =>
        (int?)JsonNode.Parse(await Client.GetStringAsync("/v1/cluster", Cancelled))!["clusterVersion"];
}
