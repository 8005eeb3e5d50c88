using System.Globalization;
using RaftMQ.Consensus;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Replica.Tests.Peers;

/// <summary>
/// Clusters work, crash and change their members, while fields of their messages are changed. No node may fail, either at once or
/// at its next start. The queues may be damaged, because Raft trusts any plausible message.
/// </summary>
public sealed class ChangedMessageTests
{
    private const int Steps = 80;
    private const uint Newcomer = 4;

    /// <summary>In this cluster a snapshot once changed the time of its configuration.</summary>
    private const int FailedSeed = 5618;

    [Fact, Slow]
    public void No_changed_message_ends_a_node() => Run([.. Enumerable.Range(1, 40), FailedSeed]);

    [Fact(Explicit = true)]
    public void No_changed_message_ends_a_node_in_many_clusters()
    {
        int count = int.Parse(Environment.GetEnvironmentVariable("RAFTMQ_SEEDS") ?? "20000", CultureInfo.InvariantCulture);
        Run([.. Enumerable.Range(1, count)]);
    }

    private static void Run(int[] seeds)
    {
        HashSet<(Type Kind, Role? Receiver)> changed = [];
        Dictionary<string, string> failures = [];
        long count = 0;
        foreach (int seed in seeds)
        {
            TestCluster cluster = ClusterOf(seed);
            var network = new LyingNetwork(cluster, oneIn: 2 << (seed % 5));
            try
            {
                Run(cluster, network, liesFromTheStart: seed % 7 == 0);
            }
            catch (Exception failure)
            {
                failures.TryAdd(failure.StackTrace!, $"seed {seed}: {failure}");
            }

            changed.UnionWith(network.Changed);
            count += network.Count;
        }

        TestContext.Current.TestOutputHelper?.WriteLine($"{count} changed messages in {seeds.Length} clusters");
        Assert.True(failures.Count == 0, string.Join("\n\n", failures.Values.Take(10)));
        changed.Select(pair => pair.Kind).Distinct().Count().ShouldBe(15, "every kind of message was changed");
        changed.Select(pair => pair.Receiver).Distinct().Count().ShouldBe(4, "three roles and uninitialised nodes got them");
    }

    /// <summary>Two of three clusters take snapshots, and send them whole or in pieces.</summary>
    private static TestCluster ClusterOf(int seed) => new(
        seed,
        nodes: 4,
        options => seed % 3 == 0 ? options : options with
        {
            SnapshotLogBytes = 500,
            Raft = options.Raft with { TailBytes = 0, MaxSnapshotPieceBytes = seed % 3 == 1 ? 200 : 60_000 },
        },
        initialMembers: 3);

    private static void Run(TestCluster cluster, LyingNetwork network, bool liesFromTheStart)
    {
        // A changed entry can have the index and the term of the real one. A node that installs a snapshot keeps its own files,
        // so it then lacks a body of the real entry. The node notices that only when it reads the files.
        cluster.RepairsDamage = true;
        cluster.Changes = liesFromTheStart ? network.Change : null;
        cluster.StartAll();
        cluster.Pass(10);
        cluster.Submit(1, Ask.Create("orders"));
        int firstLie = cluster.Random.Next(Steps / 2);
        for (int step = 0; step < Steps; step++)
        {
            cluster.Changes = step == firstLie ? network.Change : cluster.Changes;
            TestNode node = cluster[(uint)cluster.Random.Next(1, 5)];
            node.Submit(step % 4 == 0 ? Ask.Pop("orders") : Ask.Publish("orders", "m"u8, step % 5 == 0 ? $"k{step}" : ""));
            node.AskQueues();
            Disturb(cluster, node);
            cluster.Pass(1 + (step % 5));
        }

        cluster.Changes = null;
        cluster.Heal();
        foreach (TestNode node in cluster.Nodes)
        {
            node.DiskIsHeld = false;
            node.Kill();
            node.Start();
            cluster.Pass(30);
        }

        cluster.Running.Count().ShouldBe(4);
    }

    private static void Disturb(TestCluster cluster, TestNode node)
    {
        node.DiskIsHeld = false;
        switch (cluster.Random.Next(40))
        {
            case 0 or 1:
                node.Kill();
                node.Start();
                break;
            case 2 when node != cluster.Leader:
                node.Kill();
                node.Wipe();
                node.Start();
                break;
            case 3:
                cluster.Isolate(node.Id);
                break;
            case 4 or 5 or 6:
                cluster.Heal();
                break;
            case 7:
                node.DiskIsHeld = true;
                break;
            case 8 or 9:
                cluster.Leader?.Change(new MemberAddition(TestCluster.MemberOf(Newcomer)));
                break;
            case 10:
                cluster.Leader?.Change(new MemberRemoval(new NodeId(Newcomer)));
                break;
            case 11:
                cluster.Leader?.Change(new LeadershipTransfer(null));
                break;
        }
    }
}
