using RaftMQ.Cluster.Tests.Support;

namespace RaftMQ.Cluster.Tests.Capacity;

/// <summary>Nodes take snapshots and compact their logs. A node that was stopped for a long time receives a snapshot.</summary>
[Collection(QuietMachine.Name)]
public sealed class CompactionTests
{
    private const int MessageBytes = 40_000;

    /// <summary>A snapshot after each megabyte of log.</summary>
    private static readonly object FrequentSnapshots = new { snapshotAfterBytes = 1024 * 1024 };

    [Fact(Explicit = true)]
    public async Task A_node_behind_the_compacted_log_receives_a_snapshot_with_message_bodies()
    {
        using var cluster = new ServeCluster(3, wal: FrequentSnapshots);
        NodeClient leader = await cluster.StartAllAsync();
        await leader.CreateAsync("orders");
        NodeClient away = cluster.Nodes.First(node => node != leader);
        await PublishAsync(leader, 0, 20);
        await cluster.UntilEqualAsync();
        cluster.Kill(away.Id);
        await PublishAsync(leader, 20, 200);
        for (int i = 0; i < 100; i++)
        {
            (await leader.PopAsync("orders")).Message.ShouldBe(MessageOf(i));
        }

        // The log is kept, and no other snapshot is taken, until the node has been stopped for a while.
        string[] before = SnapshotsOf(cluster, leader.Id);
        await Eventually.TrueAsync(() => SnapshotsOf(cluster, leader.Id).Except(before).Any(), cluster.Outputs);
        cluster.Start(away.Id);
        await cluster.UntilPhaseAsync(away.Id, "member");
        await cluster.UntilEqualAsync();
        cluster.Process(away.Id).Output.LinesOf(LogEvent.SnapshotInstalled).ShouldNotBeEmpty();

        // The node reads the messages from its own disk, also after a restart.
        (await away.PopAsync("orders")).Message.ShouldBe(MessageOf(100));
        cluster.Kill(away.Id);
        cluster.Start(away.Id);
        await cluster.UntilPhaseAsync(away.Id, "member");
        for (int i = 101; i < 220; i++)
        {
            (await away.PopAsync("orders")).Message.ShouldBe(MessageOf(i));
        }

        await cluster.UntilEqualAsync();
    }

    [Fact, Slow(Tier.Full)]
    public async Task A_node_that_lost_its_disk_receives_a_snapshot_and_is_promoted()
    {
        using var cluster = new ServeCluster(3, wal: FrequentSnapshots, timeouts: ServeCluster.LongTimeouts);
        NodeClient leader = await cluster.StartAllAsync();
        await leader.CreateAsync("orders");
        await PublishAsync(leader, 0, 150);
        NodeClient wiped = cluster.Nodes.First(node => node != leader);
        cluster.Kill(wiped.Id);
        cluster.Wipe(wiped.Id);

        cluster.Start(wiped.Id);
        await cluster.UntilCaughtUpAsync(wiped.Id);
        await cluster.UntilEqualAsync();

        cluster.Process(wiped.Id).Output.LinesOf(LogEvent.SnapshotInstalled).ShouldNotBeEmpty();
        cluster.Kill(leader.Id);
        await cluster.LeaderAsync();
        for (int i = 0; i < 150; i++)
        {
            (await wiped.PopAsync("orders")).Message.ShouldBe(MessageOf(i));
        }
    }

    [Fact(Explicit = true)]
    public async Task A_queue_that_is_consumed_as_fast_as_it_fills_uses_few_segments()
    {
        using var cluster = new ServeCluster(1, wal: FrequentSnapshots);
        NodeClient node = await cluster.StartAllAsync();
        await node.CreateAsync("orders");
        await node.CreateAsync("kept");
        (await node.PublishAsync("kept", "an old message")).IsDone.ShouldBeTrue();
        for (int round = 0; round < 20; round++)
        {
            await PublishAsync(node, round * 200, 200);
            await Task.WhenAll(Enumerable.Range(0, 200).Select(_ => node.PopAsync("orders")));
        }

        // The test writes 160 MB, which fill nine segments of 17 MiB. A node needs four segments to run.
        await Eventually.TrueAsync(
            () => LogBytesOf(cluster, 1) <= 6 * 17 * 1024 * 1024, () => $"{LogBytesOf(cluster, 1)} bytes of log");
        cluster.Kill(1);
        cluster.Start(1);
        await cluster.LeaderAsync();
        (await node.PopAsync("kept")).Message.ShouldBe("an old message");
        (await node.PopAsync("orders")).Reason.ShouldBe("empty");
    }

    private static async Task PublishAsync(NodeClient node, int first, int count)
    {
        for (int i = first; i < first + count; i++)
        {
            (await node.PublishAsync("orders", MessageOf(i))).IsDone.ShouldBeTrue();
        }
    }

    private static string MessageOf(int number) => $"message {number} ".PadRight(MessageBytes, 'x');

    private static string[] SnapshotsOf(ServeCluster cluster, int id) => Directory.GetFiles(cluster.DataOf(id), "*.snapshot");

    private static long LogBytesOf(ServeCluster cluster, int id) =>
        new DirectoryInfo(cluster.DataOf(id)).EnumerateFiles().Sum(file => file.Length);
}
