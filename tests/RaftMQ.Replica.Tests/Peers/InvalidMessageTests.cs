using RaftMQ.Consensus;
using RaftMQ.Consensus.Messages;
using RaftMQ.Replica.Events;
using RaftMQ.Replica.Peers;

namespace RaftMQ.Replica.Tests.Peers;

/// <summary>No message of a peer crashes a replica, either at once or at its next start.</summary>
public sealed class InvalidMessageTests
{
    private const int Seeds = 60;
    private const int Steps = 60;

    [Fact, Slow]
    public void No_message_of_a_peer_ends_a_replica()
    {
        long dropped = 0;
        var changed = new HashSet<string>();
        for (int seed = 1; seed <= Seeds; seed++)
        {
            bool sendsSnapshots = seed % 2 == 0;
            var cluster = new TestCluster(seed, nodes: 3, options => sendsSnapshots
                ? options with { SnapshotLogBytes = 500, Raft = options.Raft with { TailBytes = 0, MaxSnapshotPieceBytes = 200 } }
                : options);
            cluster.StartAndElect();
            cluster.Submit(1, Ask.Create("orders"));
            var changes = new FieldChanges(new Random(seed));
            string last = "none";
            try
            {
                for (int step = 0; step < Steps; step++)
                {
                    if (sendsSnapshots && step is 20 or 40)
                    {
                        TestNode empty = cluster[(uint)(1 + (step / 20))];
                        empty.Kill();
                        empty.Wipe();
                        empty.Start();
                    }

                    List<PeerMessage> sent = cluster.SentDuring(() => Work(cluster, step));
                    for (int i = 0; i < 5 && sent.Count > 0; i++)
                    {
                        PeerMessage message = cluster.Random.Next(20) == 0 ? RareMessage(cluster)
                            : sent[cluster.Random.Next(sent.Count)];
                        var wrong = (PeerMessage)changes.To(message);
                        TestNode node = cluster[wrong.To.Node.Value];
                        last = $"{wrong}, made from {message}";
                        changed.Add((wrong as RaftPeerMessage)?.Message.GetType().Name ?? wrong.GetType().Name);
                        node.Handle(new PeerMessageInput(node.Replica.Identity.Cluster, wrong));
                    }

                    cluster.Settle();
                }

                dropped += cluster.Running.Sum(node => node.Replica.InvalidMessages);
                foreach (TestNode node in cluster.Nodes)
                {
                    last = "a restart";
                    node.Kill();
                    node.Start();
                    cluster.Pass(20);
                }
            }
            catch (Exception e) when (e is not ShouldAssertException)
            {
                throw new InvalidOperationException($"seed {seed}, after {last}", e);
            }

            cluster.Running.Count().ShouldBe(3);
        }

        dropped.ShouldBeGreaterThan(Seeds, "many of the messages are invalid");
        changed.Count.ShouldBe(15, "every kind of message is among them");
    }

    [Fact]
    public void An_invalid_message_is_dropped_and_reported()
    {
        var cluster = new TestCluster(seed: 24, nodes: 3);
        TestNode leader = cluster.StartAndElect();
        TestNode follower = cluster.Follower;
        LogPosition before = follower.Replica.Core.Log.Last;
        var entry = new LogEntry(before.Index.Next, before.Term, EntryKind.Membership, new LogTime(long.MaxValue),
            new byte[] { 1 });

        follower.Handle(new PeerMessageInput(
            leader.Replica.Identity.Cluster,
            new RaftPeerMessage(new AppendEntries(
                leader.Replica.Identity.Server, follower.Replica.Identity.Server, leader.Replica.Core.CurrentTerm, before,
                    new[] { entry }, LogIndex.Zero, 0, 200))));
        cluster.Pass(5);

        follower.Replica.Core.Log.Last.ShouldBe(before);
        InvalidMessageDropped dropped = follower.Reports.OfType<InvalidMessageDropped>().ShouldHaveSingleItem();
        dropped.From.Value.ShouldBe(leader.Id);
        dropped.Reason.ShouldContain("cannot be read");
    }

    private static void Work(TestCluster cluster, int step)
    {
        uint node = (uint)(1 + (step % 3));
        cluster.Submit(node, step % 4 == 0 ? Ask.Pop("orders")
            : Ask.Publish("orders", "m"u8, step % 5 == 0 ? $"k{step}" : ""));
        cluster[node].AskQueues();
        cluster.Pass(1 + (step % 5));
    }

    /// <summary>A kind of message that a healthy cluster rarely sends.</summary>
    private static PeerMessage RareMessage(TestCluster cluster)
    {
        (ServerId from, ServerId to) = (cluster[1].Replica.Identity.Server,
            cluster[(uint)cluster.Random.Next(2, 4)].Replica.Identity.Server);
        RaftCore core = cluster[1].Replica.Core;
        return cluster.Random.Next(5) switch
        {
            0 => new RaftPeerMessage(new TimeoutNow(from, to, core.CurrentTerm)),
            1 => new RaftPeerMessage(new TransferRefusal(from, to, core.CurrentTerm)),
            2 => new RaftPeerMessage(new OlderCopyNotice(from, to, core.CurrentTerm)),
            _ => new RaftPeerMessage(new HistoryNotice(from, to, core.CurrentTerm, core.CommitIndex, LogPosition.Zero)),
        };
    }
}
