using RaftMQ.Queues;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Exchanges;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Results;
using RaftMQ.Replica.Capacity;
using RaftMQ.Replica.Requests;
using RaftMQ.Storage;

namespace RaftMQ.Replica.Tests.Capacity;

/// <summary>The leader sets the memory limit of the cluster, and a node that is too small for the state says so.</summary>
public sealed class MemoryLimitTests
{
    private const long SmallBytes = 60_000;
    private const long LargeBytes = 1_000_000;

    private static readonly QueueRequest PublishOrder = Ask.Publish("orders", "an order"u8);

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void All_nodes_refuse_publishes_at_the_budget_of_the_smallest_voter_until_messages_are_consumed(uint nodes)
    {
        TestCluster cluster = Start(nodes, smallest: nodes);
        cluster.Do(1, Ask.Create("orders"));

        RequestResult refused = Enumerable.Range(0, 1_000).Select(_ => cluster.Do(1, PublishOrder).Reply)
            .First(reply => reply.Refusal != Refusal.None);
        (refused.Resource, refused.Limit).ShouldBe((Resource.MemoryBytes, SmallBytes));

        cluster.Do(1, Ask.Accept([cluster.Do(1, Ask.Pop("orders")).Messages[0].Delivery]));
        cluster.Do(1, PublishOrder).Reply.Refusal.ShouldBe(Refusal.None);
    }

    [Fact]
    public void The_limit_rises_only_when_the_smallest_voter_is_back_with_more_memory()
    {
        TestCluster cluster = Start(3, smallest: 3);
        cluster[3].Kill();
        cluster[1].Kill();
        cluster[2].Kill();
        cluster[1].Start();
        cluster[2].Start();
        cluster.Until(() => cluster.Leader is not null);
        cluster.Pass(300);
        LimitOf(cluster).ShouldBe(SmallBytes);

        cluster[3].MemoryBudgetBytes = 2 * LargeBytes;
        cluster[3].Start();

        cluster.Until(() => LimitOf(cluster) == LargeBytes);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(long.MaxValue)]
    public void A_node_that_is_too_small_for_its_snapshot_or_its_log_says_how_much_memory_it_needs(long snapshotLogBytes)
    {
        var cluster = new TestCluster(seed: 5, 1, options => options with { SnapshotLogBytes = snapshotLogBytes });
        TestNode node = cluster.StartAndElect();
        for (int i = 0; i < 100; i++)
        {
            cluster.Do(1, Ask.Create($"q{i}"));
            cluster.Do(1, QueueRequest.Of(new Bind(0, Utf8Text.Of("amq.fanout"), Utf8Text.Of($"q{i}"), default)));
        }

        var broadcast = new Publish(new MessageContent("amq.fanout"u8.ToArray(), default, default));
        cluster.Do(1, QueueRequest.Of(new Transaction([], [.. Enumerable.Repeat(broadcast, 600)])));
        int snapshots = snapshotLogBytes == 1 ? node.SnapshotsAsked + 2 : 0;
        for (int published = 0; node.SnapshotsAsked < snapshots; published++)
        {
            published.ShouldBeLessThan(10_000, "the node takes no snapshot");
            cluster.Do(1, Ask.Publish("nowhere", new byte[10_000]));
        }

        cluster.Pass(100);
        node.RestDisk();
        node.Kill();
        node.Heap = new Heap(64 * 1024 * 1024);

        StorageRefusedException refused = Should.Throw<StorageRefusedException>(() =>
        {
            node.Start();
            cluster.Pass(snapshotLogBytes == 1 ? 0 : 100);
        });

        refused.Message.ShouldContain("a heap of 64 MiB: the queues take 11 MiB, which needs a heap of 117 MiB");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void The_queues_stop_growing_while_the_heap_of_a_voter_is_nearly_full(bool isLeader)
    {
        TestCluster cluster = Start(3, smallest: 3);
        cluster.Do(1, Ask.Create("orders"));
        TestNode pressed = isLeader ? cluster.Leader! : cluster.Follower;
        cluster.Pass(100);
        long ceiling = pressed.Replica.Machine.MemoryBytes + 10_000;

        // Later measurements do not raise the ceiling.
        RequestResult refused = Enumerable.Range(0, 1_000).Select(_ =>
        {
            pressed.Handle(new HeapPressureInput(HeadroomBytes: 10_000));
            cluster.Until(() => CeilingOf(cluster) == ceiling);
            return cluster.Do(1, PublishOrder).Reply;
        }).First(reply => reply.Refusal != Refusal.None);

        (refused.Resource, refused.Limit).ShouldBe((Resource.MemoryBytes, ceiling));
        pressed.Handle(new HeapPressureInput(HeadroomBytes: null));
        cluster.Until(() => CeilingOf(cluster) == EngineLimits.Highest);
        cluster.Do(1, PublishOrder).Reply.Refusal.ShouldBe(Refusal.None);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void The_ceiling_of_a_voter_ends_when_the_voter_is_lost_and_not_earlier(bool isLeader)
    {
        TestCluster cluster = Start(3, smallest: 3);
        TestNode pressed = isLeader ? cluster.Leader! : cluster.Follower;
        pressed.Handle(new HeapPressureInput(HeadroomBytes: 0));
        cluster.Until(() => CeilingOf(cluster) < EngineLimits.Highest);

        pressed.Kill();

        cluster.Until(() => cluster.Leader is not null);
        cluster.Pass(100);
        CeilingOf(cluster).ShouldNotBe(EngineLimits.Highest);
        cluster.Until(() => CeilingOf(cluster) == EngineLimits.Highest);
    }

    [Fact]
    public void A_learner_sets_no_ceiling_until_it_votes()
    {
        var cluster = new TestCluster(seed: 77, nodes: 2, initialMembers: 1);
        TestNode learner = cluster[2];
        cluster[1].Start();
        cluster.Until(() => cluster.Leader is not null);
        learner.Start();
        learner.Handle(new HeapPressureInput(HeadroomBytes: 0));
        cluster.Change(new MemberAddition(TestCluster.MemberOf(2)));
        cluster.Until(() => learner.Replica.Identity.Cluster.IsSet);

        learner.DiskIsHeld = true;
        cluster.Pass(100);
        CeilingOf(cluster).ShouldBe(EngineLimits.Highest);

        learner.DiskIsHeld = false;
        cluster.Until(() => CeilingOf(cluster) < EngineLimits.Highest);
    }

    private static long? CeilingOf(TestCluster cluster) => cluster.Leader?.Replica.Machine.Limits.MemoryCeilingBytes;

    private static long? LimitOf(TestCluster cluster) => cluster.Leader?.Replica.Machine.Limits.MaxMemoryBytes;

    private static TestCluster Start(uint nodes, uint smallest)
    {
        var cluster = new TestCluster(seed: 3, (int)nodes);
        foreach (TestNode node in cluster.Nodes)
        {
            node.MemoryBudgetBytes = node.Id == smallest ? SmallBytes : LargeBytes;
        }

        cluster.StartAndElect();
        cluster.Until(() => LimitOf(cluster) == SmallBytes);
        return cluster;
    }
}
