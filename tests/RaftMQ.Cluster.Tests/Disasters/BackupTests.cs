using System.Text.Json;
using RaftMQ.Cluster.Tests.Support;

namespace RaftMQ.Cluster.Tests.Disasters;

/// <summary>A backup of a running cluster, and a new cluster that is restored from it.</summary>
[Collection(QuietMachine.Name)]
public sealed class BackupTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("raftmq-backup-").FullName;

    private string BackupPath => Path.Combine(_folder, "orders.backup");

    [Fact, Slow(Tier.Full)]
    public async Task A_backup_under_load_restores_every_waiting_message()
    {
        using var cluster = new ServeCluster(
            3, wal: new { snapshotAfterBytes = 1024 * 1024 }, timeouts: ServeCluster.LongTimeouts);
        NodeClient leader = await cluster.StartAllAsync();
        string mixed = await MixedState.CreateAsync(leader);
        await leader.CreateAsync("orders");
        await leader.CreateAsync("load");
        for (int i = 0; i < 100; i++)
        {
            (await leader.PublishAsync("orders", MessageOf(i))).IsDone.ShouldBeTrue();
        }

        for (int i = 0; i < 30; i++)
        {
            (await leader.PopAsync("orders")).Message.ShouldBe(MessageOf(i));
        }

        using var stop = new CancellationTokenSource();
        Task load = Task.Run(
            async () =>
            {
                while (!stop.IsCancellationRequested)
                {
                    (await leader.PublishAsync("load", "something")).IsDone.ShouldBeTrue();
                }
            },
            TestContext.Current.CancellationToken);
        NodeClient follower = cluster.Nodes.First(node => node != leader);
        await cluster.UntilAppliedAsync(follower, (await leader.ReportAsync())!.AppliedIndex);
        (await RunAsync("backup", "--url", follower.Url.ToString(), BackupPath)).ShouldBe(0);
        await stop.CancelAsync();
        await load;

        using var restored = new ServeCluster(2, initialMembers: 1, timeouts: ServeCluster.LongTimeouts);
        (await RunAsync(["restore", BackupPath, "--data", restored.DataOf(1), .. restored.AddressesOf(1)])).ShouldBe(0);
        restored.Start(1);
        NodeClient node = await restored.LeaderAsync();
        (await node.ReportAsync())!.Cluster.ShouldNotBe((await leader.ReportAsync())!.Cluster);
        await MixedState.ShouldBeRestoredAsync(node, mixed);
        for (int i = 30; i < 100; i++)
        {
            (await node.PopAsync("orders")).Message.ShouldBe(MessageOf(i));
        }

        (await node.PopAsync("orders")).Reason.ShouldBe("empty");
        (await node.PublishAsync("orders", "more")).IsDone.ShouldBeTrue();
        using var offset = new StringContent("""{"offset":3}""", null, "application/json");
        (await node.SendAsync(HttpMethod.Put, "/v1/queues/log/offsets/audit?vhost=mixed", offset, null)).IsDone.ShouldBeTrue();
        restored.Kill(1);
        using RaftMqProcess inspect = RaftMqProcess.Start("inspect", restored.DataOf(1), "--entries");
        (await inspect.ExitAsync()).ShouldBe(0);
        inspect.Output.ShouldContain("store-offset");
        restored.Start(1);
        await restored.LeaderAsync();
        (await node.PublishAsync("orders", "even more")).IsDone.ShouldBeTrue();
        (await node.PopAsync("orders")).Message.ShouldBe("more");

        // The restored cluster can grow, and the new node has the restored messages.
        restored.Start(2);
        (int exitCode, string output) = await restored.OperateAsync(1, ["add", "2", .. restored.AddressesOf(2)]);
        exitCode.ShouldBe(0, $"{output}\n{restored.Outputs()}");
        await restored.UntilCaughtUpAsync(2);
        await restored.UntilEqualAsync();
        (await restored[2].PopAsync("orders")).Message.ShouldBe("even more");
    }

    [Fact(Explicit = true)]
    public async Task A_restore_to_a_full_disk_fails_and_leaves_no_files()
    {
        using var cluster = new ServeCluster(1);
        NodeClient node = await cluster.StartAllAsync();
        await node.CreateAsync("orders");
        for (int i = 0; i < 100; i++)
        {
            (await node.PublishAsync("orders", MessageOf(i))).IsDone.ShouldBeTrue();
        }

        (await RunAsync("backup", "--url", node.Url.ToString(), BackupPath)).ShouldBe(0);
        string digits = (await node.ReportAsync())!.Cluster![..8];
        using MountedDisk disk = MountedDisk.InMemory(1024 * 1024);
        string data = Path.Combine(disk.Path, "data");

        (await RunAsync("backup", "--url", node.Url.ToString(), Path.Combine(disk.Path, "backup"))).ShouldBe(5);
        cluster.Kill(1);
        (await RunAsync("restore", BackupPath, "--data", data)).ShouldBe(5);
        (await RunAsync("recover", cluster.DataOf(1), "--data", data, "--confirm", digits)).ShouldBe(5);

        Directory.GetFileSystemEntries(disk.Path).ShouldBeEmpty();
    }

    [Fact(Explicit = true)]
    public async Task A_refused_backup_is_not_reported_as_damaged_data()
    {
        using var cluster = new ServeCluster(3);
        cluster.Start(1);
        await cluster.UntilPhaseAsync(1, "uninitialised");

        using RaftMqProcess process = RaftMqProcess.Start("backup", "--url", cluster[1].Url.ToString(), BackupPath);

        (await process.ExitAsync()).ShouldBe(6, process.Output);
        process.Output.ShouldContain("503");
        File.Exists(BackupPath).ShouldBeFalse();
    }

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    private static async Task<int> RunAsync(params string[] arguments)
    {
        using RaftMqProcess process = RaftMqProcess.Start(arguments);
        return await process.ExitAsync();
    }

    private static string MessageOf(int number) => JsonSerializer.Serialize(new { number, text = new string('x', 20_000) });
}
