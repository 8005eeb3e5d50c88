using RaftMQ.Consensus;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Entries;
using RaftMQ.Replica.Events;
using RaftMQ.Replica.Peers;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Replica.Tests.Batches;

/// <summary>
/// A node sends its batches until it has applied them. So each request takes effect once, whatever happens to messages, leaders
/// and processes.
/// </summary>
public sealed class LostBatchTests
{
    private static readonly QueueRequest PublishOrder = Ask.Publish("orders", "an order"u8);

    [Fact]
    public void A_lost_batch_is_sent_again_over_a_new_link()
    {
        TestCluster cluster = WithQueue(seed: 21);
        TestNode follower = cluster.Follower;
        PendingOperation request = LoseBatch(cluster, follower);

        follower.Handle(new LinkUpInput(cluster.Leader!.Replica.Identity.Server, ClusterVersions.OfThisProgram));
        cluster.Settle();

        request.Result.IsDone().ShouldBeTrue("no tick was needed");
    }

    [Fact]
    public void A_lost_batch_is_sent_again_after_an_election_timeout_without_progress()
    {
        TestCluster cluster = WithQueue(seed: 22);
        TestNode follower = cluster.Follower;
        PendingOperation request = LoseBatch(cluster, follower);

        cluster.Pass(follower.Replica.Core.ElectionTimeoutTicks - 1);
        request.HasEnded.ShouldBeFalse();
        cluster.Pass();

        request.Result.IsDone().ShouldBeTrue();
    }

    [Fact]
    public void A_batch_that_arrives_again_is_not_appended_again()
    {
        TestCluster cluster = WithQueue(seed: 23);
        TestNode leader = cluster.Leader!;
        BatchMessage batch = cluster.SentDuring(() => cluster.Follower.Submit(PublishOrder)).OfType<BatchMessage>()
            .ShouldHaveSingleItem();
        LogIndex last = leader.Replica.Core.Log.Last.Index;

        leader.Handle(new PeerMessageInput(leader.Replica.Identity.Cluster, batch));
        cluster.Settle();

        leader.Replica.Core.Log.Last.Index.ShouldBe(last);
        leader.Replica.Machine.MessageCount.ShouldBe(1);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Requests_under_way_go_to_the_next_leader_as_soon_as_there_is_one(bool isKilled)
    {
        TestCluster cluster = WithQueue(seed: 24);

        // The followers learn log time with the second status report.
        cluster.Pass(2);
        TestNode former = cluster.Leader!;
        TestNode[] others = [.. cluster.Nodes.Where(node => node != former)];
        cluster.Isolate(former.Id);
        PendingOperation[] requests = [.. others.Select(node => node.Submit(PublishOrder))];
        cluster.Settle();
        if (isKilled)
        {
            former.Kill();
        }

        cluster.Until(() => others.Any(node => node.Replica.Core.HasCommittedInOwnTerm), atMostTicks: 400);

        requests.ShouldAllBe(request => request.Result.IsDone());
        cluster.Leader!.Replica.Machine.MessageCount.ShouldBe(2);
    }

    [Fact]
    public void Requests_that_an_isolated_leader_appended_are_executed_once_by_the_next_leader()
    {
        TestCluster cluster = WithQueue(seed: 7);
        TestNode former = cluster.Leader!;
        cluster.Isolate(former.Id);
        PendingOperation[] requests = [former.Submit(Ask.Create("invoices")), former.Submit(Ask.Publish("invoices", "once"u8))];
        cluster.Until(() => cluster.Running.Any(node => node != former && node.Replica.Core.Role == Role.Leader));
        cluster.Heal();

        cluster.Until(() => Array.TrueForAll(requests, request => request.HasEnded));

        requests.ShouldAllBe(request => request.Result.IsDone());
        cluster.Leader.ShouldNotBe(former);
        cluster.Leader!.Replica.Machine.MessageCount.ShouldBe(1);
    }

    [Fact]
    public void Requests_of_a_run_that_was_ended_are_executed_in_the_next_run()
    {
        TestCluster cluster = WithQueue(seed: 25);
        (TestNode leader, TestNode follower) = (cluster.Leader!, cluster.Follower);
        uint ended = RunOf(leader, follower);
        cluster.Loss = 1;
        PendingOperation request = null!;
        BatchMessage late = cluster.SentDuring(() => request = follower.Submit(PublishOrder)).OfType<BatchMessage>().Single();
        cluster.Loss = 0;
        leader.Replica.Core.Propose(new LogTime(leader.Replica.Machine.LastTimeMs), BatchWriter.Alone(new EndRun(ended)));
        leader.Handle(new PeerMessageInput(leader.Replica.Identity.Cluster, late));

        cluster.Until(() => request.HasEnded);

        request.Result.IsDone().ShouldBeTrue();
        leader.Replica.Machine.MessageCount.ShouldBe(1);
        RunOf(leader, follower).ShouldBeGreaterThan(ended);
    }

    [Fact]
    public void A_late_batch_of_the_previous_process_is_dropped()
    {
        TestCluster cluster = WithQueue(seed: 26);
        (TestNode leader, TestNode follower) = (cluster.Leader!, cluster.Follower);
        cluster.Loss = 1;
        BatchMessage late = cluster.SentDuring(() => follower.Submit(PublishOrder)).OfType<BatchMessage>().Single();
        cluster.Loss = 0;
        follower.Kill();
        follower.Start();
        cluster.Do(follower.Id, Ask.Create("invoices")).IsDone().ShouldBeTrue();

        leader.Handle(new PeerMessageInput(leader.Replica.Identity.Cluster, late));
        cluster.Pass(50);

        leader.Replica.Machine.MessageCount.ShouldBe(0);
    }

    [Fact]
    public void A_leader_whose_log_takes_no_more_delays_batches_and_keeps_their_order()
    {
        var cluster = new TestCluster(seed: 35, nodes: 3, options => options with
        {
            Raft = options.Raft with { MaxUncommittedEntries = 1 },
        });
        TestNode leader = cluster.StartAndElect();
        cluster.Do(leader.Id, Ask.Create("orders"));
        cluster.Do(cluster.Follower.Id, Ask.Create("invoices"));
        foreach (TestNode node in cluster.Nodes)
        {
            node.DiskIsHeld = true;
        }

        PendingOperation[] requests = new PendingOperation[5];
        for (int i = 0; i < requests.Length; i++)
        {
            requests[i] = cluster.Follower.Submit(Ask.Publish("orders", [(byte)i]));
            cluster.Settle();
        }

        requests.ShouldAllBe(request => !request.HasEnded);
        foreach (TestNode node in cluster.Nodes)
        {
            node.DiskIsHeld = false;
        }

        cluster.Settle();
        requests.ShouldAllBe(request => request.Result.IsDone());
        Enumerable.Range(0, requests.Length).Select(_ => (int)cluster.Do(leader.Id, Ask.Pop("orders")).Body().Span[0])
            .ShouldBe([0, 1, 2, 3, 4]);
    }

    /// <summary>The message of the transfer is lost, so the leader still leads.</summary>
    [Fact]
    public void Batches_wait_at_a_leader_that_tries_to_hand_over()
    {
        TestCluster cluster = WithQueue(seed: 37);
        (TestNode leader, TestNode follower) = (cluster.Leader!, cluster.Follower);
        cluster.Pass(10);
        cluster.Loss = 1;
        leader.Replica.Core.TransferLeadership(null).ShouldBeTrue();
        cluster.Pass();
        cluster.Loss = 0;

        PendingOperation request = follower.Submit(PublishOrder);
        cluster.Settle();
        request.HasEnded.ShouldBeFalse();
        cluster.Until(() => request.HasEnded, atMostTicks: 2 * leader.Replica.Core.ElectionTimeoutTicks);

        request.Result.IsDone().ShouldBeTrue();
    }

    [Fact]
    public void An_entry_that_no_follower_may_propose_is_dropped_and_reported()
    {
        TestCluster cluster = WithQueue(seed: 38);
        var tooLarge = new BatchWriter { MaxBytes = 2 * LogEntry.MaxPayloadBytes };
        QueueRequest half = Ask.Publish("orders", new byte[LogEntry.MaxPayloadBytes / 2]);
        (tooLarge.TryAdd(half.Encoded) && tooLarge.TryAdd(half.Encoded)).ShouldBeTrue();
        byte[][] wrong =
        [
            [1, 2, 3],
            BatchWriter.Alone(default(AdvanceTime)),
            BatchWriter.Alone(new OpenRun(Node: 77, Former: 0, Nonce: 1)),
            tooLarge.Complete(1, 1),
        ];
        TestNode leader = cluster.Leader!;
        ServerId follower = cluster.Follower.Replica.Identity.Server;
        LogIndex last = leader.Replica.Core.Log.Last.Index;

        foreach (byte[] entry in wrong)
        {
            leader.Handle(new PeerMessageInput(
                leader.Replica.Identity.Cluster, new BatchMessage(follower, leader.Replica.Identity.Server, entry)));
        }

        cluster.Settle();
        leader.Replica.Core.Log.Last.Index.ShouldBe(last);
        leader.Replica.InvalidMessages.ShouldBe(wrong.Length);
        leader.Reports.OfType<InvalidMessageDropped>().ShouldHaveSingleItem().From.ShouldBe(follower.Node);
    }

    [Fact]
    public void A_node_stops_taking_part_when_a_copy_of_its_folder_is_started()
    {
        TestCluster cluster = WithQueue(seed: 39);
        (TestNode leader, TestNode node) = (cluster.Leader!, cluster.Follower);
        uint run = node.Replica.Machine.LastRunOf(node.Id)!.Value.Id;
        ReadOnlyMemory<byte> ofCopy = BatchWriter.Alone(new OpenRun(node.Id, run, Nonce: 1));

        leader.Handle(new PeerMessageInput(
            leader.Replica.Identity.Cluster,
            new BatchMessage(node.Replica.Identity.Server, leader.Replica.Identity.Server, ofCopy)));
        cluster.Until(() => !node.Replica.IsMember);

        node.Reports.OfType<OlderCopyDetected>().ShouldHaveSingleItem().Evidence.IsReplaced.ShouldBeTrue();
        cluster.Do(node.Id, PublishOrder).Outcome.ShouldBe(RequestOutcome.NoLeader);
        cluster.Do(leader.Id, PublishOrder).IsDone().ShouldBeTrue();
        leader.Kill();
        cluster.Pass(1_000);
        cluster.Leader.ShouldBeNull("it does not vote");
    }

    /// <summary>Three nodes, each of which has a run.</summary>
    private static TestCluster WithQueue(int seed)
    {
        var cluster = new TestCluster(seed, nodes: 3);
        cluster.StartAndElect();
        foreach (TestNode node in cluster.Nodes)
        {
            cluster.Do(node.Id, Ask.Create("orders")).Outcome.ShouldBe(RequestOutcome.Replied);
        }

        return cluster;
    }

    /// <summary>Sends a publish from a node, and drops the batch.</summary>
    private static PendingOperation LoseBatch(TestCluster cluster, TestNode node)
    {
        cluster.Loss = 1;
        PendingOperation request = node.Submit(PublishOrder);
        cluster.Settle();
        cluster.Loss = 0;
        request.HasEnded.ShouldBeFalse();
        return request;
    }

    private static uint RunOf(TestNode leader, TestNode node) => leader.Replica.Machine.LastRunOf(node.Id)!.Value.Id;
}
