using RaftMQ.Queues;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Settings;
using RaftMQ.Replica.Peers;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Replica.Tests;

/// <summary>Counts the syncs and round trips in a row of each operation, and compares them with the performance page.</summary>
public sealed class WaitCountTests
{
    /// <summary>A message takes one unit of time, and a sync takes this many. So the total time shows both counts.</summary>
    private const int SyncTime = 100;

    private static readonly QueueName Orders = QueueName.Of("orders");
    private static readonly QueueName Quorum = QueueName.Of("quorum");

    /// <summary>Each entry prepares a client's node, begins the operation, and returns whether it has ended.</summary>
    private static readonly (string Name, Func<TestCluster, TestNode, Func<Func<bool>>> Prepare)[] Operations =
    [
        ("publish, until the confirm", (_, node) => () => Submit(node, Ask.Publish("orders", "m"u8))),
        ("publish, until the delivery at the same node", (cluster, node) => Deliver(cluster, node, node, Orders)),
        ("the same with a quorum queue", (cluster, node) => Deliver(cluster, node, node, Quorum)),
        ("publish at the leader, until the delivery", (cluster, node) => Deliver(cluster, cluster.Leader!, node, Orders)),
        ("acknowledgement with a prefetch of 1, until the next delivery", Acknowledge),
        ("`basic.get`", (cluster, node) => Receive(cluster, node, Get)),
        ("HTTP receive", (cluster, node) => Receive(cluster, node, Ask.Pop("orders"))),
        ("either from an empty queue", (_, node) => () => Submit(node, Ask.Pop("orders"))),
        ("publish, until the response to a long poll at the same node", LongPoll),
        ("declare something new", (_, node) => () => Submit(node, Ask.Create("new"))),
        ("declare something that exists", (_, node) => () => Submit(node, QueueRequest.Of(Declaration))),
        ("passive declaration, or a read over HTTP", (_, node) => () => Await(node, node.AskQueues())),
    ];

    private static DeclareQueue Declaration => new(Orders, QueueSettings.Default);

    private static QueueRequest Get =>
        QueueRequest.Of(new Receive(Orders, 1, LeaseMs: 0) { Consumer = 1, Session = 1 }) with { EarlySession = 1 };

    [Fact]
    public void The_performance_page_has_the_waits_of_each_operation()
    {
        IEnumerable<string> rows = Operations.Select(operation => $"| {operation.Name} "
            + $"| {Count(nodes: 1, atLeader: true, operation.Prepare)} | {Count(nodes: 3, atLeader: true, operation.Prepare)} "
            + $"| {Count(nodes: 3, atLeader: false, operation.Prepare)} "
            + $"| {Count(nodes: 5, atLeader: false, operation.Prepare)} |");

        string table = string.Join('\n', rows);
        File.ReadAllText(PathOfPage()).Contains($"|---|\n{table}\n\n", StringComparison.Ordinal).ShouldBeTrue(table);
    }

    private static string Count(int nodes, bool atLeader, Func<TestCluster, TestNode, Func<Func<bool>>> prepare)
    {
        var cluster = new TestCluster(seed: 1, nodes);
        TestNode leader = cluster.StartAndElect();
        TestNode node = atLeader ? leader : cluster.Follower;
        cluster.Do(leader.Id, QueueRequest.Of(Declaration));
        cluster.Do(node.Id, QueueRequest.Of(new DeclareQueue(Quorum, QueueSettings.Default with { Type = QueueType.Quorum })));
        Func<Func<bool>> begin = prepare(cluster, node);
        cluster.Pass(10);

        (int syncs, int messages) = Math.DivRem(TimeOf(cluster, begin), SyncTime);
        return $"{syncs} + {(messages / 2.0).ToString(System.Globalization.CultureInfo.InvariantCulture)}";
    }

    /// <summary>Runs an operation while no tick passes, so that no heartbeat helps it.</summary>
    private static int TimeOf(TestCluster cluster, Func<Func<bool>> begin)
    {
        List<PeerMessage> sent = [];
        Dictionary<TestNode, int> syncEnds = [];
        cluster.Changes = message =>
        {
            sent.Add(message);
            return [];
        };
        cluster.Nodes.ToList().ForEach(node => node.DiskIsHeld = node.SyncBeginsAtOnce = true);
        Func<bool> hasEnded = begin();
        for (int time = 0; ; time++)
        {
            cluster.Settle();
            if (hasEnded())
            {
                return time;
            }

            time.ShouldBeLessThan(5 * SyncTime);
            PeerMessage[] arriving = [.. sent];
            sent.Clear();
            foreach (TestNode node in cluster.Nodes.Where(node => node.HasDiskWork))
            {
                syncEnds.TryAdd(node, time + SyncTime);
                if (syncEnds[node] == time + 1 && syncEnds.Remove(node))
                {
                    node.DoDiskWork();
                }
            }

            foreach (PeerMessage message in arriving)
            {
                cluster[message.To.Node.Value].Handle(new PeerMessageInput(cluster[1].Replica.Identity.Cluster, message));
            }
        }
    }

    private static Func<bool> Submit(TestNode node, QueueRequest request) => Await(node, node.Submit(request));

    private static Func<bool> Await(TestNode node, PendingRequest request) => () => node.HasCompleted(request);

    private static Func<Func<bool>> Receive(TestCluster cluster, TestNode node, QueueRequest receive)
    {
        cluster.Do(node.Id, Ask.Publish("orders", "m"u8));
        return () => Submit(node, receive);
    }

    private static Func<Func<bool>> LongPoll(TestCluster cluster, TestNode node)
    {
        PendingOperation poll = cluster.Submit(node.Id, Ask.Pop("orders") with { WaitMs = 10_000 });
        return () =>
        {
            node.Submit(Ask.Publish("orders", "m"u8));
            return Await(node, poll);
        };
    }

    private static Func<Func<bool>> Deliver(TestCluster cluster, TestNode publisher, TestNode node, QueueName queue)
    {
        var consumer = new TestConsumer(id: 1, session: 1);
        consumer.Subscribe(node, queue, prefetch: 1);
        return () =>
        {
            publisher.Submit(Ask.Publish($"{queue}", "m"u8));
            return () => consumer.Deliveries.Count == 1;
        };
    }

    private static Func<Func<bool>> Acknowledge(TestCluster cluster, TestNode node)
    {
        var consumer = new TestConsumer(id: 1, session: 1);
        consumer.Subscribe(node, Orders, prefetch: 1);
        cluster.Do(node.Id, Ask.Publish("orders", "first"u8));
        cluster.Do(node.Id, Ask.Publish("orders", "second"u8));
        return () =>
        {
            node.Submit(Ask.Accept(consumer.Deliveries));
            return () => consumer.Deliveries.Count == 2;
        };
    }

    private static string PathOfPage()
    {
        DirectoryInfo folder = new(AppContext.BaseDirectory);
        while (!File.Exists(Path.Combine(folder.FullName, "RaftMQ.slnx")))
        {
            folder = folder.Parent!;
        }

        return Path.Combine(folder.FullName, "docs", "performance.md");
    }
}
