using RaftMQ.Replica.Events;

namespace RaftMQ.Replica.Tests.Disk;

/// <summary>The folder of a node stays near the size of its waiting messages.</summary>
public sealed class SnapshotUpkeepTests
{
    private const int BodyBytes = 2_500;

    /// <summary>Each message has its own page, so segments are more than half full, and are first kept whole.</summary>
    [Theory, Slow]
    [InlineData(1, 2)]
    [InlineData(3, 1)]
    public void An_idle_node_returns_to_its_live_bytes_and_a_fixed_overhead(int nodes, int keptSnapshots)
    {
        const int Messages = 1_000;
        var cluster = new TestCluster(seed: 1, nodes, options => options with { SnapshotLogBytes = 400_000 });
        cluster.StartAndElect();
        TestNode node = cluster[1];
        cluster.Do(1, Ask.Create("waiting"));
        cluster.Do(1, Ask.Create("passing"));
        for (int i = 0; i < Messages; i++)
        {
            cluster.Do(1, Ask.Publish("waiting", new byte[BodyBytes]));
        }

        for (int i = 0; i < 100; i++)
        {
            cluster.Do(1, Ask.Publish("passing", new byte[15_000]));
            cluster.Do(1, Ask.Pop("passing"));
        }

        // The header page is a tenth of these small files.
        long goal = (Messages * BodyBytes * 12 / 10) + (7 * TestNode.WalOptions.SegmentBytes);
        node.Disk.UsedBytes.ShouldBeGreaterThan(goal * 3 / 2);
        cluster.Until(() =>
        {
            node.RestDisk();
            return node.Disk.UsedBytes < goal;
        });

        int snapshots = node.SnapshotsAsked;
        cluster.Pass(ticks: 2_000);
        node.SnapshotsAsked.ShouldBe(snapshots);
        node.Disk.List().Count(name => name.EndsWith(".snapshot", StringComparison.Ordinal)).ShouldBe(keptSnapshots);
        node.Kill();
        node.Start();
        cluster.Do(1, Ask.Pop("waiting")).Body().Length.ShouldBe(BodyBytes);
    }

    [Fact]
    public void An_idle_leader_keeps_its_log_for_a_follower_that_is_away()
    {
        var cluster = new TestCluster(seed: 3, nodes: 3, options => options with { SnapshotLogBytes = 400_000 });
        TestNode leader = cluster.StartAndElect();
        cluster.Do(leader.Id, Ask.Create("passing"));
        for (int i = 0; i < 30; i++)
        {
            cluster.Do(leader.Id, Ask.Publish("passing", new byte[15_000]));
            cluster.Do(leader.Id, Ask.Pop("passing"));
        }

        TestNode away = cluster.Follower;
        away.Kill();
        cluster.Do(leader.Id, Ask.Publish("passing", "missed"u8));
        int snapshots = leader.SnapshotsAsked;
        cluster.Pass(ticks: 6_000);
        leader.SnapshotsAsked.ShouldBe(snapshots);
        away.Start();
        cluster.Until(() => away.Replica.Machine.MessageCount == 1 && away.Replica.IsCaughtUp);

        away.Reports.OfType<SnapshotInstalled>().ShouldBeEmpty();
        cluster.Until(() => leader.SnapshotsAsked > snapshots);
    }

    /// <summary>The disk gets only a few steps for each message, so that one snapshot follows the other.</summary>
    [Theory, Slow]
    [InlineData(null)]
    [InlineData(8)]
    public void Snapshots_and_compaction_keep_pace_with_the_log_on_a_slow_disk(int? stepBytes)
    {
        var cluster = new TestCluster(seed: 2, nodes: 1, options => options with { SnapshotLogBytes = 1 });
        cluster[1].SnapshotStepBytes = stepBytes;
        TestNode node = cluster.StartAndElect();
        cluster.Do(1, Ask.Create("passing"));
        cluster.Do(1, Ask.Create("waiting"));
        for (int i = 0; i < 200; i++)
        {
            cluster.Do(1, Ask.Publish("waiting", "backlog"u8));
        }

        node.UpkeepIsHeld = true;
        int mostSegments = 0;

        for (int i = 0; i < 300; i++)
        {
            cluster.Do(1, Ask.Publish("passing", new byte[15_000]));
            cluster.Do(1, Ask.Pop("passing"));
            node.RestDisk();
            cluster.Settle();
            int segments = node.Disk.List().Count(name => name.EndsWith(".wal", StringComparison.Ordinal));
            mostSegments = Math.Max(mostSegments, segments);
        }

        mostSegments.ShouldBeLessThan(15);
    }
}
