using System.Text;
using RaftMQ.Consensus;
using RaftMQ.Queues;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Exchanges;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Properties;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Settings;
using RaftMQ.Replica.Disk;
using RaftMQ.Replica.Requests;
using RaftMQ.Simulation.Invariants;

namespace RaftMQ.Replica.Tests.Snapshots;

/// <summary>The oracle reads the bytes of all files. Erased messages lie between messages that must stay.</summary>
public sealed class ErasureTests
{
    private const string Secret = "top-secret";

    [Theory]
    [InlineData(1, 1, false)]
    [InlineData(2, 3, false)]
    [InlineData(3, 3, true)]
    [InlineData(4, 1, true)]
    public void After_an_erasure_no_file_has_an_erased_message_and_all_others_are_whole(int seed, int nodes, bool crashes)
    {
        var random = new Random(seed);
        var cluster = new TestCluster(seed, nodes, options => options with { SnapshotLogBytes = 100_000 });
        cluster.StartAndElect();
        cluster.Do(1, Ask.Create("kept"));
        List<string> kept = [];
        for (int round = 0; round < 2; round++)
        {
            cluster.Do(1, Ask.Create("secrets"));
            PublishMixed(cluster, random, kept);
            cluster.Do(1, QueueRequest.Of(new DeleteQueue(QueueName.Of("secrets")) { IsPermanent = true }));
            cluster.Nodes.ShouldAllBe(node => FilesWithSecret(node).Any());

            Erase(cluster, crashes ? random : null);

            cluster.Nodes.SelectMany(FilesWithSecret).ShouldBeEmpty();
        }

        foreach (TestNode node in cluster.Nodes)
        {
            node.Kill();
        }

        cluster.StartAndElect();
        cluster.Nodes.SelectMany(node => node.Damage).ShouldBeEmpty();
        kept.Select(_ => Encoding.UTF8.GetString(cluster.Do((uint)nodes, Ask.Pop("kept")).Body().Span))
            .ShouldBe(kept);
    }

    /// <summary>Each message has its mark in its body, its key, a header, and the notes of a failure.</summary>
    [Theory]
    [InlineData(1, 1)]
    [InlineData(2, 3)]
    [InlineData(3, 1)]
    public void After_an_erasure_no_file_and_no_backup_has_a_mark_of_a_message_that_has_left_a_block(int seed, int nodes)
    {
        var random = new Random(seed);
        var cluster = new TestCluster(seed, nodes, options => options with { SnapshotLogBytes = 20_000 });
        cluster.StartAndElect();
        HashSet<int> kept = PublishMarked(cluster, count: 300);
        for (int round = 0; round < 12; round++)
        {
            TreatSome(cluster, random, random.Next(3) == 0 ? "dead" : "orders", kept);
        }

        // The trash gets the blocks of a deleted queue as they are.
        cluster.Do(1, QueueRequest.Of(new DeleteQueue(QueueName.Of("dead"))));
        cluster[1].Replica.Machine.TrashUse.Messages.ShouldBeGreaterThan(0);

        Erase(cluster, crashes: null);

        foreach (TestNode node in cluster.Nodes)
        {
            node.Disk.List().SelectMany(name => Marks.In(node.Disk.Contents(name).Span)).Except(kept).ShouldBeEmpty();
            node.Kill();
            using ReplicaFolder folder = ReplicaFolder.Open(node.Disk, new(node.Id), TestNode.WalOptions, cluster.DrawId, null);
            byte[] backup = [.. MinorityRecovery.Read(folder, null)!.Pieces.SelectMany(piece => piece.ToArray())];
            Marks.In(backup).Distinct().ShouldBe(kept, ignoreOrder: true);
        }

        cluster.StartAndElect();
        cluster.Nodes.SelectMany(node => node.Damage).ShouldBeEmpty();
    }

    private static HashSet<int> PublishMarked(TestCluster cluster, int count)
    {
        QueueSettings settings = QueueSettings.Default with { DeadLetters = new(default, Utf8Text.Of("dead")) };
        cluster.Do(1, QueueRequest.Of(new ChangeLimits(new LimitChanges().Set(EngineLimit.BlockPositions, 4))));
        cluster.Do(1, Ask.Create("dead"));
        cluster.Do(1, QueueRequest.Of(new DeclareQueue(QueueName.Of("orders"), settings)));
        cluster.Do(1, QueueRequest.Of(new Bind(0, Utf8Text.Of("amq.fanout"), Utf8Text.Of("orders"), default)));
        foreach (string mark in Enumerable.Range(0, count).Select(Marks.Of))
        {
            var content = new MessageContent(Ask.Bytes("amq.fanout"), Ask.Bytes(mark), Ask.Bytes(mark))
            {
                Properties = new MessageProperties { Headers = FieldTable.Of([new("who", mark)]) }.Encode(),
            };
            cluster.Submit(1, QueueRequest.Of(new Publish(content)));
        }

        cluster.Until(() => cluster[1].Replica.Machine.MessageCount == count);
        return [.. Enumerable.Range(0, count)];
    }

    /// <summary>Receives some messages, and accepts, fails or rejects each one.</summary>
    private static void TreatSome(TestCluster cluster, Random random, string queue, HashSet<int> kept)
    {
        var receive = new Receive(QueueName.Of(queue), random.Next(1, 30), LeaseMs: 60_000);

        // Without a key, the test node would accept the messages by itself.
        OperationResult result = cluster.Do(1, QueueRequest.Of(receive, Ask.Bytes($"{random.Next()}")));
        Delivery[] all = [.. result.Messages.Select(message => message.Delivery)];
        foreach (Delivery delivery in all)
        {
            int number = Marks.In(delivery.Origin!.Encoded.Span).First();
            SettleOutcome outcome = random.GetItems([SettleOutcome.Accept, SettleOutcome.Release, SettleOutcome.Reject], 1)[0];
            var receipts = ReceiptList.Of(new Receipt(delivery.Position, delivery.Message.DeliveryCount));
            FieldTable notes = outcome == SettleOutcome.Reject ? FieldTable.Of([new("x-why", Marks.Of(number))]) : default;
            cluster.Do(1, QueueRequest.Of(new Settle(delivery.Queue, outcome, receipts) { Notes = notes }));
            kept.RemoveWhere(each => each == number && outcome == SettleOutcome.Accept);
        }
    }

    private static void PublishMixed(TestCluster cluster, Random random, List<string> kept)
    {
        for (int entry = 0; entry < 60; entry++)
        {
            for (int i = random.Next(1, 8); i > 0; i--)
            {
                bool isSecret = random.Next(2) == 0;
                string body = (isSecret ? Secret : $"kept {kept.Count}") + new string('.', random.Next(2) * random.Next(2_000));
                kept.AddRange(isSecret ? [] : [body]);
                cluster.Submit(1, Ask.Publish(isSecret ? "secrets" : "kept", Ask.Bytes(body)));
            }

            cluster.Pass();
        }
    }

    /// <summary>Repeats the request, as <c>raftmq cluster compact</c> does.</summary>
    /// <param name="crashes">Chooses the nodes that crash meanwhile; null for none.</param>
    private static void Erase(TestCluster cluster, Random? crashes)
    {
        LogIndex upTo = cluster.Leader!.Replica.Core.CommitIndex;
        for (int round = 0; cluster.Nodes.Any(node => node.Replica.ErasedUpTo < upTo); round++)
        {
            round.ShouldBeLessThan(100, "the erasure does not end");
            foreach (TestNode node in cluster.Nodes)
            {
                node.Handle(new ErasureInput(upTo));
            }

            if (crashes is not null && round < 5)
            {
                TestNode victim = cluster[(uint)crashes.Next(cluster.Nodes.Count()) + 1];
                for (int steps = crashes.Next(12); steps > 0; steps--)
                {
                    cluster.Step();
                }

                victim.Kill();
                victim.Start();
            }

            cluster.Pass(20);
        }
    }

    private static IEnumerable<string> FilesWithSecret(TestNode node) =>
        node.Disk.List().Where(name => node.Disk.Contents(name).Span.IndexOf(Ask.Bytes(Secret)) >= 0);
}
