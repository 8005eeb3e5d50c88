using RaftMQ.Queues;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Exchanges;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.VirtualHosts;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Replica.Tests.Capacity;

/// <summary>One virtual host cannot fill the disks for the others.</summary>
public sealed class DiskShareTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void A_virtual_host_that_has_its_share_of_the_disks_is_refused_and_another_one_publishes(int nodes)
    {
        var cluster = new TestCluster(seed: 3, nodes);
        cluster.StartAndElect();
        uint asked = nodes == 1 ? 1 : cluster.Follower.Id;
        uint other = cluster.Do(asked, QueueRequest.Of(new CreateVirtualHost(Utf8Text.Of("other")))).Reply.Declared.Id;
        var queue = QueueName.Of("orders", other);
        cluster.Do(asked, Ask.Create("orders"));
        cluster.Do(asked, QueueRequest.Of(new DeclareQueue(queue, QueueSettings.Default)));
        foreach (TestNode node in cluster.Running)
        {
            node.Disk.CapacityBytes = node.Disk.UsedBytes + (2 * 1024 * 1024);
        }

        OperationResult refused = Enumerable.Range(0, 1_000).Select(_ =>
        {
            cluster.Pass();
            return cluster.Do(asked, Ask.Publish("orders", new byte[4_000]));
        }).First(result => result.Outcome != RequestOutcome.Replied);

        (refused.Outcome, refused.Limit.Limit).ShouldBe((RequestOutcome.DiskFull, NodeLimit.DiskShare));
        cluster.Leader!.Replica.Machine.MessageBytes.ShouldBeGreaterThan(1024 * 1024);
        var publish = new Publish(MessageContent.For(queue, new byte[4_000])) { VirtualHost = other };
        for (int i = 0; i < 10; i++)
        {
            cluster.Do(asked, QueueRequest.Of(publish)).Reply.Published.QueueCount.ShouldBe(1);
        }
    }

    [Fact]
    public void A_virtual_host_pays_for_the_space_that_its_snapshots_need()
    {
        var cluster = new TestCluster(seed: 3, nodes: 1);
        TestNode node = cluster.StartAndElect();
        uint other = cluster.Do(1, QueueRequest.Of(new CreateVirtualHost(Utf8Text.Of("other")))).Reply.Declared.Id;
        var queue = QueueName.Of("orders", other);
        cluster.Do(1, QueueRequest.Of(new DeclareQueue(queue, QueueSettings.Default)));
        for (int i = 0; i < 20; i++)
        {
            cluster.Do(1, Ask.Create($"copy-{i}"));
            cluster.Do(1, QueueRequest.Of(new Bind(0, Utf8Text.Of("amq.fanout"), Utf8Text.Of($"copy-{i}"), default)));
        }

        node.Disk.CapacityBytes = node.Disk.UsedBytes + (4 * 1024 * 1024);

        // The log has each routing key once, and a snapshot has it once for each queue.
        OperationResult refused = Enumerable.Range(0, 1_000).Select(i =>
        {
            cluster.Pass();
            var content = new MessageContent("amq.fanout"u8.ToArray(), Utf8Text.Of($"{i}".PadRight(255)).Bytes, default);
            return cluster.Do(1, QueueRequest.Of(new Publish(content)));
        }).First(result => result.Outcome != RequestOutcome.Replied);

        refused.Limit.Limit.ShouldBe(NodeLimit.DiskShare);
        var publish = new Publish(MessageContent.For(queue, new byte[4_000])) { VirtualHost = other };
        for (int i = 0; i < 25; i++)
        {
            cluster.Pass();
            cluster.Do(1, QueueRequest.Of(publish)).Reply.Published.QueueCount.ShouldBe(1);
        }
    }
}
