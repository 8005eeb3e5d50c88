using RaftMQ.Queues;
using RaftMQ.Queues.Administration;
using RaftMQ.Replica.Requests;
using RaftMQ.Storage.Snapshots;

namespace RaftMQ.Replica.Tests.Capacity;

/// <summary>A follower applies what a majority has stored, even if its own disk has no space for it.</summary>
public sealed class FullFollowerTests
{
    private const int Messages = 100;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void It_catches_up_when_its_disk_has_space_again(bool restarts)
    {
        (TestCluster cluster, TestNode follower) = WithFollowerAheadOfItsDisk(restarts);

        follower.Disk.CapacityBytes = long.MaxValue;

        UntilCaughtUp(cluster, follower);
        cluster.Do(follower.Id, Ask.Pop("orders")).Body().Length.ShouldBe(10_000);
    }

    [Theory]
    [InlineData(false, 4)]
    [InlineData(true, 4)]
    [InlineData(false, 30)]
    [InlineData(false, 1_000)]
    public void Consuming_frees_its_disk(bool restarts, int segmentsBetweenSnapshots)
    {
        (TestCluster cluster, TestNode follower) = WithFollowerAheadOfItsDisk(restarts, segmentsBetweenSnapshots);

        for (int i = 0; i < Messages; i++)
        {
            cluster.Do(cluster.Leader!.Id, Ask.Pop("orders")).Outcome.ShouldBe(RequestOutcome.Replied);
        }

        UntilCaughtUp(cluster, follower);
        cluster.Until(() => follower.Replica.Core.AcceptsPublishes);
    }

    [Fact]
    public void The_leader_takes_no_snapshots_for_it_while_request_keys_make_them_large()
    {
        (TestCluster cluster, _) = WithFollowerAheadOfItsDisk(restarts: false, segmentsBetweenSnapshots: 8);
        TestNode leader = cluster.Leader!;
        for (int i = 0; i < 5_000; i++)
        {
            cluster.Submit(leader.Id, Ask.Publish("orders", [], $"key {i}"));
        }

        cluster.Pass(100);
        while (leader.Replica.Machine.MessageCount > 0)
        {
            cluster.Do(leader.Id, QueueRequest.Of(new PurgeQueue(QueueName.Of("orders"))));
        }

        cluster.Pass(1_000);
        int before = leader.SnapshotsAsked;
        for (int second = 0; second < 10; second++)
        {
            cluster.Do(leader.Id, Ask.Publish("orders", "small"u8));
            cluster.Pass(100);
        }

        leader.SnapshotsAsked.ShouldBeLessThanOrEqualTo(before + 1);
    }

    private static (TestCluster Cluster, TestNode Follower) WithFollowerAheadOfItsDisk(
        bool restarts, int segmentsBetweenSnapshots = 4)
    {
        int segmentBytes = TestNode.WalOptions.SegmentBytes;
        var cluster = new TestCluster(
            seed: 1, nodes: 3, options => options with { SnapshotLogBytes = segmentsBetweenSnapshots * segmentBytes });
        TestNode leader = cluster.StartAndElect();
        TestNode follower = cluster.Follower;
        cluster.Do(leader.Id, Ask.Create("orders"));

        // Space for an empty folder and a small snapshot.
        follower.Disk.CapacityBytes = follower.Disk.UsedBytes + SnapshotStore.FileBytesOf(segmentBytes / 2);
        follower.DiskIsHeld = true;
        for (int i = 0; i < Messages; i++)
        {
            cluster.Submit(leader.Id, Ask.Publish("orders", new byte[10_000]));
            if (i % 10 == 9)
            {
                cluster.Settle();
            }
        }

        follower.DiskIsHeld = false;
        cluster.Pass(10);
        follower.Replica.AppliedIndex.ShouldBeGreaterThan(follower.Replica.Core.DurableIndex);
        if (restarts)
        {
            follower.Kill();
            follower.Start();
        }

        return (cluster, follower);
    }

    private static void UntilCaughtUp(TestCluster cluster, TestNode follower) => cluster.Until(
        () =>
        {
            follower.RestDisk();
            return follower.Replica.Core.DurableIndex == cluster.Leader!.Replica.AppliedIndex
                && follower.Replica.Machine.StateHash == cluster.Leader.Replica.Machine.StateHash;
        },
        atMostTicks: 20_000);
}
