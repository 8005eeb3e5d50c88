using RaftMQ.Contracts;

namespace RaftMQ.Cluster.Tests.Disasters;

/// <summary>Faults that a single node must notice without the help of other nodes.</summary>
public sealed class LatentFaultTests
{
    [Fact, Slow]
    public async Task An_idle_node_whose_folder_is_deleted_reports_it_and_survives_a_crash()
    {
        using var cluster = new ServeCluster(1);
        NodeClient node = await cluster.StartAllAsync();
        await node.CreateAsync("orders");
        (await node.PublishAsync("orders", "kept")).IsDone.ShouldBeTrue();
        string reserve = Path.Combine(cluster.DataOf(1), "reserve.spare");
        await Eventually.TrueAsync(() => File.Exists(reserve), cluster.Outputs);

        Directory.Move(cluster.DataOf(1), cluster.DataOf(1) + ".gone");
        Directory.Delete(cluster.DataOf(1) + ".gone", recursive: true);

        await UntilProblemAsync(cluster, "files-rewritten");
        new FileInfo(reserve).Length.ShouldBeGreaterThan(0);
        Directory.Exists(Path.Combine(cluster.DataOf(1), "journal")).ShouldBeTrue();
        cluster.Kill(1);
        cluster.Start(1);
        (await (await cluster.LeaderAsync()).PopAsync("orders")).Message.ShouldBe("kept");
    }

    [Fact, Slow(Tier.Full)]
    public async Task A_node_that_cannot_write_its_deleted_files_again_still_makes_a_backup()
    {
        using var cluster = new ServeCluster(1);
        NodeClient node = await cluster.StartAllAsync();
        await node.CreateAsync("orders");
        (await node.PublishAsync("orders", "kept")).IsDone.ShouldBeTrue();
        string foreignLock = Path.Combine(cluster.Folder, "lock");
        await using var obstacle = new FileStream(foreignLock, FileMode.Create, FileAccess.Write, FileShare.None);
        File.Move(foreignLock, Path.Combine(cluster.DataOf(1), "lock"), overwrite: true);
        Array.ForEach(Directory.GetFiles(cluster.DataOf(1), "*.wal"), File.Delete);
        await Eventually.TrueAsync(() => cluster.Outputs().Contains("cannot write", StringComparison.Ordinal), cluster.Outputs);
        (await node.PublishAsync("orders", "waits")).IsDone.ShouldBeFalse();

        string backup = Path.Combine(cluster.Folder, "backup");
        await SucceedAsync("backup", "--url", node.Url.ToString(), backup);

        cluster.Kill(1);
        using var restored = new ServeCluster(1);
        await SucceedAsync(["restore", backup, "--data", restored.DataOf(1), .. restored.AddressesOf(1)]);
        (await (await restored.StartAllAsync()).PopAsync("orders")).Message.ShouldBe("kept");
    }

    [Fact, Slow(Tier.Full)]
    public async Task A_single_node_reports_three_crashes_but_no_orderly_restarts()
    {
        using var cluster = new ServeCluster(1);
        await cluster.StartAllAsync();
        foreach (bool crashes in new[] { false, true, false, true })
        {
            await RestartAsync(crashes);
        }

        (await ProblemsAsync(cluster)).ShouldNotContain("unstable");
        await RestartAsync(crashes: true);
        await UntilProblemAsync(cluster, "unstable");

        async Task RestartAsync(bool crashes)
        {
            string record = Path.Combine(cluster.DataOf(1), "crashes");
            await Eventually.TrueAsync(
                () => File.Exists(record) && File.ReadAllLines(record).Contains("running") && HasWrittenSinceStart(record),
                cluster.Outputs);
            if (crashes)
            {
                cluster.Kill(1);
            }
            else
            {
                await cluster.StopAsync(1);
            }

            File.SetLastWriteTimeUtc(record, DateTime.UnixEpoch);
            await cluster.StartAllAsync();
        }

        static bool HasWrittenSinceStart(string record) => File.GetLastWriteTimeUtc(record) > DateTime.UnixEpoch;
    }

    private static async Task SucceedAsync(params string[] arguments)
    {
        using RaftMqProcess process = RaftMqProcess.Start(arguments);
        (await process.ExitAsync()).ShouldBe(0, process.Output);
    }

    private static Task UntilProblemAsync(ServeCluster cluster, string code) =>
        Eventually.TrueAsync(async () => (await ProblemsAsync(cluster)).Contains(code), cluster.Outputs);

    private static async Task<string[]> ProblemsAsync(ServeCluster cluster)
    {
        using var http = new HttpClient { BaseAddress = cluster[1].Url };
        return [.. (await http.GetStringAsync("/v1/overview")).As<Overview>().Problems.Select(problem => problem.Code)];
    }
}
