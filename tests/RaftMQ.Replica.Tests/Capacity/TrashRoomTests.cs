using RaftMQ.Queues;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Limits;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Replica.Tests.Capacity;

/// <summary>The trash uses only the disk space that every voter can spare.</summary>
public sealed class TrashRoomTests
{
    private const int DiskSegments = 200;

    private static readonly QueueRequest PublishOrder = Ask.Publish("orders", new byte[4_000]);
    private static readonly QueueRequest PurgeOrders = QueueRequest.Of(new PurgeQueue(QueueName.Of("orders")));

    [Fact]
    public void With_ample_disks_the_log_gets_no_limit_for_the_trash()
    {
        TestCluster cluster = Start(hasSmallDisk: _ => false);

        Publish(cluster, 100);
        Purge(cluster);

        (cluster.Leader!.Replica.Machine.TrashUse.Messages, cluster.Leader.Replica.Machine.Limits.MaxTrashBytes)
            .ShouldBe((100, EngineLimits.Highest));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_trash_is_evicted_while_the_small_disk_of_one_voter_still_has_room(bool isLeader)
    {
        TestCluster cluster = Start(hasSmallDisk: _ => false);
        TestNode small = isLeader ? cluster.Leader! : cluster.Follower;
        small.Disk.CapacityBytes = DiskSegments * TestNode.WalOptions.SegmentBytes;
        Publish(cluster, 200);
        Purge(cluster);
        small.Replica.Machine.TrashUse.Messages.ShouldBe(200);
        long trashBytes = small.Replica.Machine.TrashUse.DiskBytes;

        for (int published = 0; small.Replica.Machine.TrashUse.Messages > 0; published += 10)
        {
            published.ShouldBeLessThan(10_000);
            small.Replica.Core.AcceptsPublishes.ShouldBeTrue();
            Publish(cluster, 10);
        }

        // The trash may use half of the free space.
        small.Disk.FreeBytes.ShouldBeInRange(2 * trashBytes, 3 * trashBytes);
    }

    [Fact, Slow]
    public void A_steady_publisher_fills_the_disks_as_far_with_a_full_trash_as_with_none()
    {
        (TestCluster plain, TestCluster withTrash) = (Start(hasSmallDisk: _ => true), Start(hasSmallDisk: _ => true));
        Publish(withTrash, 300);
        Purge(withTrash);
        withTrash.Leader!.Replica.Machine.TrashUse.Messages.ShouldBe(300);

        (int without, int with) = (Publish(plain, 10_000), Publish(withTrash, 10_000));

        with.ShouldBeInRange(without * 97 / 100, without * 103 / 100);
    }

    [Fact, Slow]
    public void A_purge_frees_a_full_disk()
    {
        TestCluster cluster = Start(hasSmallDisk: _ => true);
        int fitted = Publish(cluster, 10_000);

        Purge(cluster);

        cluster.Leader!.Replica.Machine.TrashUse.Messages.ShouldBe(0);
        Publish(cluster, 10_000).ShouldBeInRange(fitted * 97 / 100, fitted * 103 / 100);
    }

    private static TestCluster Start(Func<TestNode, bool> hasSmallDisk)
    {
        var cluster = new TestCluster(seed: 1, nodes: 3);
        cluster.StartAndElect();
        cluster.Do(1, Ask.Create("orders"));
        foreach (TestNode node in cluster.Running.Where(hasSmallDisk))
        {
            node.Disk.CapacityBytes = DiskSegments * TestNode.WalOptions.SegmentBytes;
        }

        return cluster;
    }

    /// <returns>The number of messages before the first refusal.</returns>
    private static int Publish(TestCluster cluster, int count) => Enumerable.Range(0, count).TakeWhile(i =>
    {
        cluster.Pass(i % 10 == 0 ? 10 : 0);
        return cluster.Do(1, PublishOrder).Outcome == RequestOutcome.Replied;
    }).Count();

    private static void Purge(TestCluster cluster)
    {
        while (cluster.Leader!.Replica.Machine.MessageCount > 0)
        {
            cluster.Do(1, PurgeOrders);
        }

        cluster.Pass(300);
    }
}
