using RaftMQ.Queues;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Exchanges;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Trash;
using RaftMQ.Replica.Capacity;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Replica.Tests.Capacity;

/// <summary>A trash that does not fit into the memory of a node keeps that node neither from starting nor from joining.</summary>
public sealed class UnloadedTrashTests
{
    private const int Queues = 100;

    [Theory, Slow]
    [InlineData(1, false)]
    [InlineData(3, false)]
    [InlineData(3, true)]
    public void A_node_with_less_memory_runs_and_the_small_entries_survive(int nodes, bool isWiped)
    {
        var cluster = new TestCluster(seed: 5, nodes, options => options with { SnapshotLogBytes = 1 });
        cluster.StartAndElect();
        TestNode small = nodes == 1 ? cluster[1] : cluster.Follower;
        FillTrash(cluster);
        cluster.Do(1, Ask.Create("orders"));
        cluster.Do(1, Ask.Publish("orders", "purged"u8));
        cluster.Do(1, QueueRequest.Of(new PurgeQueue(QueueName.Of("orders"))));
        cluster.Do(1, Ask.Publish("orders", "live"u8));
        TakeSnapshots(cluster);
        small.Heap = new Heap(64 * 1024 * 1024);
        small.Replica.Machine.TrashUse.MemoryBytes.ShouldBeGreaterThan(small.Heap.MaxStateBytes);

        small.Kill();
        if (isWiped)
        {
            small.Wipe();
        }

        small.Start();
        cluster.Until(() => cluster.Leader?.Replica.Machine.TrashCounters.Evicted > 0);
        cluster.Until(() => small.Replica.Machine is { HasUnloadedTrash: false, MessageCount: 1 });
        TakeSnapshots(cluster);

        cluster.Nodes.Select(node => node.Replica.Machine.StateHash).Distinct().ShouldHaveSingleItem();
        small.Replica.Machine.TrashOf(0).ShouldContain(entry => entry.State == TrashState.Kept && entry.Messages == 1);
        cluster.Do(small.Id, Ask.Pop("orders")).Body().ToArray().ShouldBe("live"u8.ToArray());
    }

    /// <summary>Shared bodies are not packed, so few messages take much memory.</summary>
    private static void FillTrash(TestCluster cluster)
    {
        for (int i = 0; i < Queues; i++)
        {
            cluster.Do(1, Ask.Create($"q{i}"));
            cluster.Do(1, QueueRequest.Of(new Bind(0, Utf8Text.Of("amq.fanout"), Utf8Text.Of($"q{i}"), default)));
        }

        var broadcast = new Publish(new MessageContent("amq.fanout"u8.ToArray(), default, default));
        cluster.Do(1, QueueRequest.Of(new Transaction([], [.. Enumerable.Repeat(broadcast, 700)])));
        for (int i = 0; i < Queues; i++)
        {
            cluster.Do(1, QueueRequest.Of(new DeleteQueue(QueueName.Of($"q{i}"))));
        }

        cluster.Pass(100);
    }

    private static void TakeSnapshots(TestCluster cluster)
    {
        Dictionary<TestNode, int> before = cluster.Nodes.ToDictionary(node => node, node => node.SnapshotsAsked);
        for (int published = 0; cluster.Nodes.Any(node => node.SnapshotsAsked < before[node] + 2); published++)
        {
            published.ShouldBeLessThan(10_000, "a node takes no snapshot");
            cluster.Do(1, Ask.Publish("nowhere", new byte[10_000]));
        }

        cluster.Pass(100);
    }
}
