using RaftMQ.Queues;
using RaftMQ.Queues.Operations;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Settings;
using RaftMQ.Replica.Consumers;
using RaftMQ.Replica.Peers;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Replica.Tests;

/// <summary>Counts the syncs and round trips in a row of each operation, and compares them with the performance page.</summary>
public sealed class WaitCountTests
{
    /// <summary>A message takes one unit of time, and a sync takes this many. So the total time shows both counts.</summary>
    private const int SyncTime = 100;

    private static readonly QueueName Orders = QueueName.Of("orders");

    /// <summary>Each entry prepares a client's node, begins the operation, and returns whether it has ended.</summary>
    private static readonly (string Name, Func<TestCluster, TestNode, Func<Func<bool>>> Prepare)[] Operations =
    [
        ("publish, until the confirm", (_, node) => () => Submit(node, Ask.Publish("orders", "m"u8))),
        ("publish, until the delivery at the same node", (cluster, node) => Deliver(cluster, publisher: node, consumer: node)),
        ("publish at the leader, until the delivery", (cluster, node) => Deliver(cluster, cluster.Leader!, consumer: node)),
        ("`basic.get` or HTTP receive", Receive),
        ("the same from an empty queue", (_, node) => () => Submit(node, Ask.Pop("orders"))),
        ("publish, until the response to a long poll at the same node", LongPoll),
        ("declare something new", (_, node) => () => Submit(node, Ask.Create("new"))),
        ("declare something that exists", (_, node) => () => Submit(node, QueueRequest.Of(Declaration))),
        ("passive declaration, or a read over HTTP", (_, node) => () => Await(node.AskQueues())),
    ];

    private static DeclareQueue Declaration => new(Orders, QueueSettings.Default);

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
        cluster.Do(node.Id, Ask.Create("opens the run"));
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
        cluster.Nodes.ToList().ForEach(node => node.DiskIsHeld = true);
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

    private static Func<bool> Submit(TestNode node, QueueRequest request) => Await(node.Submit(request));

    private static Func<bool> Await(PendingRequest request) => () => request.HasEnded;

    private static Func<Func<bool>> Receive(TestCluster cluster, TestNode node)
    {
        cluster.Do(node.Id, Ask.Publish("orders", "m"u8));
        return () => Submit(node, Ask.Pop("orders"));
    }

    private static Func<Func<bool>> LongPoll(TestCluster cluster, TestNode node)
    {
        PendingOperation poll = cluster.Submit(node.Id, Ask.Pop("orders") with { WaitMs = 10_000 });
        return () =>
        {
            node.Submit(Ask.Publish("orders", "m"u8));
            return Await(poll);
        };
    }

    private static Func<Func<bool>> Deliver(TestCluster cluster, TestNode publisher, TestNode consumer)
    {
        var target = new Target();
        var request = QueueRequest.Of(new Subscribe(Orders, target.Id, target.Session, Prefetch: 1));
        var subscribe = new PendingOperation(request) { Consumer = target };
        consumer.Handle(new RequestInput(subscribe));
        cluster.Until(() => subscribe.HasEnded);
        return () =>
        {
            publisher.Submit(Ask.Publish("orders", "m"u8));
            return () => target.HasMessage;
        };
    }

    private static string PathOfPage()
    {
        DirectoryInfo folder = new(AppContext.BaseDirectory);
        while (!File.Exists(Path.Combine(folder.FullName, "RaftMQ.slnx")))
        {
            folder = folder.Parent!;
        }

        return Path.Combine(folder.FullName, "docs", "internals", "performance.md");
    }

    private sealed class Target : IDeliveryTarget
    {
        public uint Id => 1;

        public uint Session => 1;

        public bool HasMessage { get; private set; }

        public void OnSubscribed(in RequestResult result)
        {
        }

        public void Deliver(in Delivery delivery, ReadOnlyMemory<byte> content) => HasMessage = true;

        public void OnEnded(SubscriptionEnd end) => Assert.Fail($"the consumer has ended: {end}");
    }
}
