using System.Text;
using RaftMQ.Consensus;
using RaftMQ.Queues;
using RaftMQ.Queues.Operations;
using RaftMQ.Replica.Requests;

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
