using RaftMQ.Consensus;
using RaftMQ.Queues;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Exchanges;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Settings;
using RaftMQ.Replica.Capacity;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Replica.Tests.Capacity;

/// <summary>The packing of cluster version 4 could take the state beyond the heap, again at each start.</summary>
public sealed class CostlyBlocksTests
{
    private const long BudgetBytes = 8 * 1024 * 1024;
    private const int Queues = 24;
    private const int Messages = 2_048;

    /// <param name="snapshotLogBytes">With 1, a snapshot has the large state. Otherwise the log leads to it.</param>
    [Theory, Slow]
    [InlineData(1, 100_000_000)]
    [InlineData(1, 1)]
    [FullData(3, 100_000_000)]
    public void A_node_with_such_a_state_starts_and_has_all_its_messages(int nodes, int snapshotLogBytes)
    {
        var cluster = new TestCluster(seed: 1, nodes, options => options with { SnapshotLogBytes = snapshotLogBytes });
        foreach (TestNode node in cluster.Nodes)
        {
            node.Understands = ClusterVersions.OfThisProgram.UpTo(4);
            node.MemoryBudgetBytes = BudgetBytes;
        }

        cluster.StartAndElect();
        Fill(cluster);
        var heap = new Heap(76 * 1024 * 1024);
        cluster[1].Replica.Machine.MemoryBytes.ShouldBeGreaterThan(heap.MaxStateBytes);
        foreach (TestNode node in cluster.Nodes)
        {
            node.Kill();
            node.Understands = ClusterVersions.OfThisProgram;
            node.Heap = heap;
        }

        cluster.StartAndElect();

        cluster.Until(() => cluster.Nodes.All(node => node.Replica.Machine.Features.PacksOnlyWithGain));
        cluster.Nodes.ShouldAllBe(node => node.Replica.Machine.MemoryBytes < BudgetBytes);
        cluster.Nodes.ShouldAllBe(node => node.Replica.Machine.MessageCount == Queues * Messages);
        cluster.Do(1, Ask.Publish("q0", "new"u8)).IsDone().ShouldBeTrue();
    }

    /// <summary>With so many priorities, each message gets a block of its own.</summary>
    private static void Fill(TestCluster cluster)
    {
        foreach (string name in Enumerable.Range(0, Queues).Select(number => $"q{number}"))
        {
            QueueSettings settings = QueueSettings.Default with { MaxPriority = 255 };
            cluster.Do(1, QueueRequest.Of(new DeclareQueue(QueueName.Of(name), settings)));
            cluster.Do(1, QueueRequest.Of(new Bind(0, Utf8Text.Of("amq.fanout"), Utf8Text.Of(name), default)));
        }

        foreach (string name in Enumerable.Range(0, Queues).Select(number => $"q{number}"))
        {
            var publish = new Publish(MessageContent.For(QueueName.Of(name), default));
            foreach (int[] numbers in Enumerable.Range(0, Messages - 1).Chunk(512))
            {
                Publish[] all = [.. numbers.Select(number => publish with { Priority = (byte)number })];
                cluster.Do(1, QueueRequest.Of(new Transaction([], all))).IsDone().ShouldBeTrue();
            }
        }

        cluster.Do(1, QueueRequest.Of(new Publish(new MessageContent("amq.fanout"u8.ToArray(), default, default))));

        // Each request continues the packing, as the timer of release 0.4.0 did.
        for (int request = 0; request < 3 * Queues; request++)
        {
            cluster.Do(1, QueueRequest.Of(new PauseQueue(QueueName.Of("q0"), IsPaused: false)));
        }

        cluster.Pass(100);
    }
}
