using RaftMQ.Consensus;
using RaftMQ.Replica.Disk;
using RaftMQ.Replica.Requests;
using RaftMQ.Simulation.Disk;
using RaftMQ.Storage.Files;
using RaftMQ.Storage.Wal;

namespace RaftMQ.Replica.Tests.Capacity;

/// <summary>Publishes are refused beyond the disk budget, before they are in a batch. A refusal names the limit.</summary>
public sealed class DiskBudgetTests
{

    private static readonly QueueRequest CreateOrders = Ask.Create("orders");
    private static readonly QueueRequest PopOrders = Ask.Pop("orders");
    private static readonly QueueRequest PublishOrder = Ask.Publish("orders", "an order"u8);

    [Fact]
    public void A_repeated_publish_is_accepted_beyond_the_budget()
    {
        var cluster = new TestCluster(seed: 3, 3);
        TestNode leader = cluster.StartAndElect();
        cluster.Do(1, CreateOrders);
        QueueRequest keyed = Ask.Publish("orders", "an order"u8, "key");
        OperationResult first = cluster.Do(1, keyed);
        foreach (TestNode node in cluster.Running)
        {
            FillDisk(node);
        }

        cluster.Pass(50);
        QueueRequest other = Ask.Publish("orders", "an order"u8, "another key");
        cluster.Do(leader.Id, other).Outcome.ShouldBe(RequestOutcome.DiskFull);
        OperationResult again = cluster.Do(leader.Id, keyed);

        (again.Outcome, again.Reply.Published.Id).ShouldBe((RequestOutcome.Replied, first.Reply.Published.Id));
    }

    [Fact]
    public void If_fewer_than_a_majority_have_space_the_refusal_says_how_many_nodes_need_it()
    {
        var cluster = new TestCluster(seed: 3, 3);
        TestNode leader = cluster.StartAndElect();
        cluster.Do(1, CreateOrders);
        foreach (TestNode follower in cluster.Running.Where(node => node != leader))
        {
            FillDisk(follower);
        }

        cluster.Pass(50);
        OperationResult result = cluster.Do(leader.Id, PublishOrder);

        (result.Outcome, result.Limit).ShouldBe((RequestOutcome.DiskFull, new LimitReached(NodeLimit.NodesWithSpace, 2)));
    }

    [Theory]
    [InlineData(123_456, NodeLimit.DiskBudget, 123_456)]
    [InlineData(null, NodeLimit.Disk, 0)]
    public void A_refusal_says_whether_the_disk_or_its_budget_is_full(int? budget, NodeLimit limit, long value)
    {
        var cluster = new TestCluster(seed: 3, 1);
        TestNode leader = cluster.StartAndElect();
        cluster.Do(1, CreateOrders);
        leader.DiskIsHeld = true;
        leader.Handle(new DiskSpaceInput(WalSpace.Ample, 0, budget));

        OperationResult result = cluster.Do(1, PublishOrder);

        (result.Outcome, result.Limit).ShouldBe((RequestOutcome.DiskFull, new LimitReached(limit, value)));
    }

    [Fact]
    public void The_budget_is_reported_while_it_leaves_less_space_than_the_disk()
    {
        const int Budget = (12 * 16 * 1024) + 100;
        var inputs = new List<ReplicaInput>();
        var disk = new SimulatedDisk(1);
        var files = new BudgetedFileSystem(disk, Budget, reserveBytes: 0);
        ulong lastId = 0;
        var sizes = new WalOptions { SegmentBytes = 32 * 1024, MaxPayloadBytes = 8 * 1024, SpareSegments = 1 };
        ReplicaFolder folder = ReplicaFolder.Open(files, new NodeId(1), sizes, () => ++lastId, null);
        var worker = new DiskWorkers(files, folder);
        for (int i = 0; i < 10; i++)
        {
            worker.WorkInBackground(isTick: true, inputs);
        }

        inputs.OfType<DiskSpaceInput>().Last().BudgetBytes.ShouldBe(Budget);
        long freeBytes = inputs.OfType<DiskSpaceInput>().Last().FreeBytes;
        disk.CapacityBytes = disk.UsedBytes + files.FreeBytes - 1;
        worker.WorkInBackground(isTick: true, inputs);
        inputs.OfType<DiskSpaceInput>()
            .Select(input => input with { UnusedBytes = null, Headroom = default, SegmentBytes = 0 }).Last()
            .ShouldBe(new DiskSpaceInput(WalSpace.Ample, freeBytes, BudgetBytes: null), "free space is counted in segments");
    }

    [Fact, Slow(Tier.Full)]
    public void A_folder_above_a_lowered_budget_is_freed_by_consuming()
    {
        const int Messages = 24_000;
        var cluster = new TestCluster(seed: 12, nodes: 1);
        TestNode node = cluster.StartAndElect();
        cluster.Do(1, CreateOrders);
        for (int i = 0; i < Messages; i++)
        {
            cluster.Do(1, PublishOrder);
        }

        long snapshotBytes = node.Replica.Machine.MaxSnapshotBytes;
        snapshotBytes.ShouldBeGreaterThan(
            3 * TestNode.WalOptions.SegmentBytes, "a snapshot needs more space than the reserve has");
        node.Kill();
        node.DiskBudgetBytes = 8 * TestNode.WalOptions.SegmentBytes;
        node.Disk.UsedBytes.ShouldBeGreaterThan(node.DiskBudgetBytes.Value);
        node.Start();
        cluster.Until(() => cluster.Leader is not null);
        cluster.Do(1, PublishOrder).Outcome.ShouldBe(RequestOutcome.DiskFull);

        for (int i = 0; i < Messages; i++)
        {
            cluster.Until(() => IsDone(PopOrders));
        }

        cluster.Until(() => IsDone(PublishOrder));
        node.Disk.UsedBytes.ShouldBeLessThanOrEqualTo(node.DiskBudgetBytes.Value);

        bool IsDone(QueueRequest request)
        {
            node.RestDisk();
            return cluster.Do(1, request).Outcome == RequestOutcome.Replied;
        }
    }

    [Theory, Slow]
    [InlineData(12, false)]
    [InlineData(12, true)]
    [InlineData(20, false)]
    [InlineData(30, true)]
    public void A_disk_full_of_small_messages_is_freed_by_consuming_them_one_by_one(int segments, bool restarts)
    {
        // A pop that is synced alone needs more log than the message that it frees. The snapshot is larger than a segment.
        var cluster = new TestCluster(seed: 12, nodes: 1);
        TestNode node = cluster[1];
        node.Disk.CapacityBytes = segments * TestNode.WalOptions.SegmentBytes;
        cluster.StartAndElect();
        cluster.Do(1, CreateOrders);
        int accepted = 0;
        for (int refused = 0; refused < 20; refused++)
        {
            while (IsDone(cluster, PublishOrder))
            {
                accepted++;
            }

            cluster.Pass(100);
        }

        accepted.ShouldBeGreaterThan(segments * 30);
        PopOneByOne(cluster, accepted, restarts);
        cluster.Until(() => IsDone(cluster, PublishOrder));
    }

    [Theory, Slow]
    [InlineData(100, false)]
    [InlineData(1_500, false)]
    [InlineData(1_500, true)]
    public void A_disk_without_any_free_space_is_freed_by_consuming_small_messages_one_by_one(int messages, bool restarts)
    {
        int segmentBytes = TestNode.WalOptions.SegmentBytes;
        var cluster = new TestCluster(seed: 13, nodes: 1, options => options with { SnapshotLogBytes = 4 * segmentBytes });
        TestNode node = cluster.StartAndElect();
        cluster.Do(1, CreateOrders);
        for (int i = 0; i < messages; i++)
        {
            cluster.Do(1, PublishOrder).Outcome.ShouldBe(RequestOutcome.Replied);
        }

        // Another program uses all free space.
        node.Disk.CapacityBytes = node.Disk.UsedBytes;
        PopOneByOne(cluster, messages, restarts);
        cluster.Until(() => IsDone(cluster, PublishOrder));
    }

    /// <summary>Consumes all messages of node 1. The node may restart four times meanwhile.</summary>
    private static void PopOneByOne(TestCluster cluster, int messages, bool restarts)
    {
        for (int popped = 0; popped < messages; popped++)
        {
            if (restarts && popped % (messages / 4) == messages / 8)
            {
                cluster[1].Kill();
                cluster[1].Start();
                cluster.Until(() => cluster.Leader is not null);
            }

            cluster.Until(() => IsDone(cluster, PopOrders));
        }
    }

    private static bool IsDone(TestCluster cluster, QueueRequest request)
    {
        cluster[1].RestDisk();
        return cluster.Do(1, request).Outcome == RequestOutcome.Replied;
    }

    private static void FillDisk(TestNode node)
    {
        node.Disk.CapacityBytes = node.Disk.UsedBytes;
        node.RestDisk();
        node.Handle(new DiskSpaceInput(WalSpace.ReserveOnly, 0));
    }
}
