using RaftMQ.Cluster.Tests.Support;

namespace RaftMQ.Cluster.Tests.Disasters;

/// <summary>
/// Bytes on the disk of a real node are changed. The node reports the damage and sets its folder aside, the others restore it,
/// and no message is lost or delivered twice.
/// </summary>
[Collection(QuietMachine.Name)]
public sealed class RepairTests
{
    private const int MessageBytes = 40_000;

    /// <summary>
    /// More than a segment of 17 MiB and the part of the log in memory. So the first segment is released and becomes a file of
    /// message bodies.
    /// </summary>
    private const int Messages = 900;

    private static readonly object FrequentSnapshots = new { snapshotAfterBytes = 1024 * 1024 };

    [Fact(Explicit = true)]
    public Task A_follower_with_a_damaged_snapshot_is_restored_by_the_others() =>
        A_follower_with_a_damaged_folder_is_restored_by_the_others("*.snapshot");

    [Theory, Slow(Tier.Full)]
    [InlineData("*.wal")]
    public async Task A_follower_with_a_damaged_folder_is_restored_by_the_others(string pattern)
    {
        using var cluster = new ServeCluster(3, wal: FrequentSnapshots, timeouts: ServeCluster.LongTimeouts);
        NodeClient leader = await cluster.StartAllAsync();
        await FillAsync(leader);
        NodeClient damaged = cluster.Nodes.First(node => node != leader);
        string before = (await damaged.ReportAsync())!.Incarnation;
        await cluster.UntilEqualAsync();
        await Eventually.TrueAsync(
            () => FilesOf(cluster, damaged.Id, "*.bodies").Length > 0, () => "no file of bodies\n" + cluster.Outputs());
        cluster.Kill(damaged.Id);
        Array.ForEach(FilesOf(cluster, damaged.Id, pattern), Damage);

        cluster.Start(damaged.Id);

        await RequireHealedAsync(cluster, damaged, before);
        await RequireAllThereAsync(damaged);
    }

    /// <summary>
    /// The configuration file names only the node itself. The log contains the other members, but the log is damaged.
    /// </summary>
    [Theory(Explicit = true)]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_joined_node_with_a_damaged_folder_is_restored_by_the_others(bool isJoinAddressDown)
    {
        using var cluster = new ServeCluster(4, initialMembers: 3, wal: FrequentSnapshots, timeouts: ServeCluster.LongTimeouts);
        for (int id = 1; id <= 3; id++)
        {
            cluster.Start(id);
        }

        NodeClient leader = await cluster.LeaderAsync();
        cluster.Start(4);
        (await cluster.OperateAsync(leader.Id, ["add", "4", .. cluster.AddressesOf(4)])).ExitCode.ShouldBe(0, cluster.Outputs());
        await FillAsync(await cluster.LeaderAsync());
        NodeClient joined = cluster[4];
        string before = (await joined.ReportAsync())!.Incarnation;
        await cluster.UntilEqualAsync();
        cluster.Kill(4);
        Array.ForEach(FilesOf(cluster, 4, "*.snapshot"), Damage);

        if (isJoinAddressDown)
        {
            cluster.Kill(1);
            RaftMqProcess waiting = cluster.Start(4);
            await Eventually.TrueAsync(
                () => waiting.Output.Has(LogEvent.JoinWaiting), cluster.Outputs);
            FilesOf(cluster, 4, "aside.*").ShouldBeEmpty();
        }

        cluster.Start(isJoinAddressDown ? 1 : 4);

        await RequireHealedAsync(cluster, joined, before);
        await RequireAllThereAsync(joined);
    }

    [Fact(Explicit = true)]
    public async Task A_damaged_message_body_of_a_follower_is_found_by_the_scrub()
    {
        using var cluster = new ServeCluster(3, wal: FrequentSnapshots, timeouts: ServeCluster.LongTimeouts);
        NodeClient leader = await cluster.StartAllAsync();
        await FillAsync(leader);
        NodeClient damaged = cluster.Nodes.First(node => node != leader);
        string before = (await damaged.ReportAsync())!.Incarnation;
        await Eventually.TrueAsync(
            () => FilesOf(cluster, damaged.Id, "*.bodies").Length > 0, () => "no file of bodies\n" + cluster.Outputs());
        cluster.Kill(damaged.Id);
        Damage(FilesOf(cluster, damaged.Id, "*.bodies")[0]);

        cluster.Start(damaged.Id);

        await RequireHealedAsync(cluster, damaged, before);
        await RequireAllThereAsync(damaged);
    }

    [Fact(Explicit = true)]
    public async Task A_leader_that_finds_damage_resigns_and_is_restored_without_message_loss()
    {
        using var cluster = new ServeCluster(
            3, wal: FrequentSnapshots, repair: new { scrubPauseMs = 0 }, timeouts: ServeCluster.LongTimeouts);
        NodeClient leader = await cluster.StartAllAsync();
        await FillAsync(leader);
        string before = (await leader.ReportAsync())!.Incarnation;
        await leader.CreateAsync("traffic");
        var accounting = new Accounting(cluster, "traffic");
        using var stop = new CancellationTokenSource();
        Task traffic = accounting.RunAsync(2, stop.Token);
        await Eventually.TrueAsync(
            () => accounting.Acknowledged > 20 && FilesOf(cluster, leader.Id, "*.bodies").Length > 0, () =>
                "no file of bodies\n" + cluster.Outputs());

        Damage(FilesOf(cluster, leader.Id, "*.bodies")[0]);
        int acknowledged = accounting.Acknowledged;
        await Eventually.TrueAsync(() => accounting.Acknowledged > acknowledged + 20, cluster.Outputs);
        await stop.CancelAsync();
        await traffic;

        await RequireHealedAsync(cluster, leader, before);
        await accounting.VerifyAsync();
        await RequireAllThereAsync(leader);
    }

    [Fact(Explicit = true)]
    public async Task A_damaged_folder_is_unchanged_when_automatic_repair_is_off()
    {
        using var cluster = new ServeCluster(3, repair: new { automatic = false });
        NodeClient leader = await cluster.StartAllAsync();
        await leader.CreateAsync("orders");
        for (int i = 0; i < 20; i++)
        {
            await leader.PublishAsync("orders", $"m{i}");
        }

        NodeClient damaged = cluster.Nodes.First(node => node != leader);
        await cluster.UntilEqualAsync();
        cluster.Kill(damaged.Id);
        string segment = FilesOf(cluster, damaged.Id, "*.wal").Single();
        byte[] bytes = await File.ReadAllBytesAsync(segment, TestContext.Current.CancellationToken);
        bytes[4096 + 8] ^= 1;
        await File.WriteAllBytesAsync(segment, bytes, TestContext.Current.CancellationToken);

        RaftMqProcess ended = cluster.Start(damaged.Id);

        (await ended.ExitAsync()).ShouldBe(3);
        ended.Output.ShouldContain("repair.automatic");
        FilesOf(cluster, damaged.Id, "aside.*").ShouldBeEmpty();
    }

    private static async Task FillAsync(NodeClient leader)
    {
        await leader.CreateAsync("orders");
        for (int i = 0; i < Messages; i++)
        {
            (await leader.PublishAsync("orders", MessageOf(i))).IsDone.ShouldBeTrue();
        }
    }

    private static async Task RequireHealedAsync(ServeCluster cluster, NodeClient damaged, string before)
    {
        await Eventually.TrueAsync(
            async () =>
                await damaged.ReportAsync() is { Phase: "member" } report && report.Incarnation != before
                && FilesOf(cluster, damaged.Id, "aside.*").Length == 0
                && cluster.Process(damaged.Id).Output.Has(LogEvent.SetAsideFilesDeleted),
            () => "not repaired\n" + cluster.Outputs());
        await cluster.UntilEqualAsync();
        cluster.Process(damaged.Id).Output.LinesOf(LogEvent.SetAside).ShouldNotBeEmpty();
    }

    private static async Task RequireAllThereAsync(NodeClient node)
    {
        for (int i = 0; i < Messages; i++)
        {
            (await node.PopAsync("orders")).Message.ShouldBe(MessageOf(i));
        }

        (await node.PopAsync("orders")).Reason.ShouldBe("empty");
    }

    private static string MessageOf(int number) => $"message {number} ".PadRight(MessageBytes, 'x');

    private static string[] FilesOf(ServeCluster cluster, int id, string pattern) =>
        [.. Directory.GetFiles(cluster.DataOf(id), pattern).Where(path => IsAside(path) == IsAside(pattern))
        .Order(StringComparer.Ordinal)];

    private static bool IsAside(string path) => Path.GetFileName(path).StartsWith("aside", StringComparison.Ordinal);

    /// <summary>
    /// Changes a byte in the middle of the written part of a file. The zeros between two write units are not checked, so they are
    /// skipped.
    /// </summary>
    internal static void Damage(string path)
    {
        using FileStream file = File.Open(path, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite);
        byte[] bytes = new byte[file.Length];
        file.ReadExactly(bytes);
        int middle = (bytes.AsSpan().LastIndexOfAnyExcept((byte)0) / 2) + 1;
        middle += bytes.AsSpan(middle).IndexOfAnyExcept((byte)0);
        file.Position = middle;
        file.WriteByte((byte)(bytes[middle] ^ 1));
    }
}
