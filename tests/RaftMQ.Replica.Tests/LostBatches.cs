using RaftMQ.Consensus;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Operations;
using RaftMQ.Replica.Events;
using RaftMQ.Replica.Peers;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Replica.Tests;

/// <summary>
/// A node sends its batches until it has applied them. So each request takes effect once, whatever
/// happens to messages, leaders and processes.
/// </summary>
public sealed class LostBatches
{
    private static readonly QueueRequest PublishOrder = Ask.Publish("orders", "an order"u8);

    [Fact]
    public void A_lost_batch_is_sent_again_over_a_new_link()
    {
        World world = WithQueue(seed: 21);
        WorldNode follower = world.Follower;
        PendingOperation request = LoseBatch(world, follower);

        follower.Handle(new LinkUpInput(world.Leader!.Replica.Identity.Server, ClusterVersions.OfThisProgram));
        world.Settle();

        request.Result.IsDone().ShouldBeTrue("no tick was needed");
    }

    [Fact]
    public void A_lost_batch_is_sent_again_after_an_election_timeout_without_progress()
    {
        World world = WithQueue(seed: 22);
        WorldNode follower = world.Follower;
        PendingOperation request = LoseBatch(world, follower);

        world.Pass(follower.Replica.Core.ElectionTimeoutTicks - 1);
        request.HasEnded.ShouldBeFalse();
        world.Pass();

        request.Result.IsDone().ShouldBeTrue();
    }

    [Fact]
    public void A_batch_that_arrives_again_is_not_appended_again()
    {
        World world = WithQueue(seed: 23);
        WorldNode leader = world.Leader!;
        BatchMessage batch = world.SentDuring(() => world.Follower.Submit(PublishOrder)).OfType<BatchMessage>()
            .ShouldHaveSingleItem();
        LogIndex last = leader.Replica.Core.Log.Last.Index;

        leader.Handle(new PeerMessageInput(leader.Replica.Identity.Cluster, batch));
        world.Settle();

        leader.Replica.Core.Log.Last.Index.ShouldBe(last);
        leader.Replica.Machine.MessageCount.ShouldBe(1);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Requests_under_way_go_to_the_next_leader_as_soon_as_there_is_one(bool isKilled)
    {
        World world = WithQueue(seed: 24);
        WorldNode former = world.Leader!;
        WorldNode[] others = [.. world.Nodes.Where(node => node != former)];
        world.Isolate(former.Id);
        PendingOperation[] requests = [.. others.Select(node => node.Submit(PublishOrder))];
        world.Settle();
        if (isKilled)
        {
            former.Kill();
        }

        world.Until(() => others.Any(node => node.Replica.Core.HasCommittedInOwnTerm), atMostTicks: 400);

        requests.ShouldAllBe(request => request.Result.IsDone());
        world.Leader!.Replica.Machine.MessageCount.ShouldBe(2);
    }

    [Fact]
    public void Requests_that_an_isolated_leader_appended_are_carried_out_once_by_the_next_leader()
    {
        World world = WithQueue(seed: 7);
        WorldNode former = world.Leader!;
        world.Isolate(former.Id);
        PendingOperation[] requests = [former.Submit(Ask.Create("invoices")), former.Submit(Ask.Publish("invoices", "once"u8))];
        world.Until(() => world.Running.Any(node => node != former && node.Replica.Core.Role == Role.Leader));
        world.Heal();

        world.Until(() => Array.TrueForAll(requests, request => request.HasEnded));

        requests.ShouldAllBe(request => request.Result.IsDone());
        world.Leader.ShouldNotBe(former);
        world.Leader!.Replica.Machine.MessageCount.ShouldBe(1);
    }

    [Fact]
    public void Requests_of_a_run_that_was_ended_are_carried_out_in_the_next_run()
    {
        World world = WithQueue(seed: 25);
        (WorldNode leader, WorldNode follower) = (world.Leader!, world.Follower);
        uint ended = RunOf(leader, follower);
        world.Loss = 1;
        PendingOperation request = null!;
        BatchMessage late = world.SentDuring(() => request = follower.Submit(PublishOrder)).OfType<BatchMessage>().Single();
        world.Loss = 0;
        leader.Replica.Core.Propose(new LogTime(leader.Replica.Machine.LastTimeMs), BatchWriter.Alone(new EndRun(ended)));
        leader.Handle(new PeerMessageInput(leader.Replica.Identity.Cluster, late));

        world.Until(() => request.HasEnded);

        request.Result.IsDone().ShouldBeTrue();
        leader.Replica.Machine.MessageCount.ShouldBe(1);
        RunOf(leader, follower).ShouldBeGreaterThan(ended);
    }

    [Fact]
    public void A_late_batch_of_the_previous_process_is_dropped()
    {
        World world = WithQueue(seed: 26);
        (WorldNode leader, WorldNode follower) = (world.Leader!, world.Follower);
        world.Loss = 1;
        BatchMessage late = world.SentDuring(() => follower.Submit(PublishOrder)).OfType<BatchMessage>().Single();
        world.Loss = 0;
        follower.Kill();
        follower.Start();
        world.Do(follower.Id, Ask.Create("invoices")).IsDone().ShouldBeTrue();

        leader.Handle(new PeerMessageInput(leader.Replica.Identity.Cluster, late));
        world.Pass(50);

        leader.Replica.Machine.MessageCount.ShouldBe(0);
    }

    [Fact]
    public void A_leader_whose_log_takes_no_more_delays_batches_and_keeps_their_order()
    {
        var world = new World(seed: 35, nodes: 3, options => options with
        {
            Raft = options.Raft with { MaxUncommittedEntries = 1 },
        });
        WorldNode leader = world.StartAndElect();
        world.Do(leader.Id, Ask.Create("orders"));
        world.Do(world.Follower.Id, Ask.Create("invoices"));
        foreach (WorldNode node in world.Nodes)
        {
            node.DiskIsHeld = true;
        }

        PendingOperation[] requests = new PendingOperation[5];
        for (int i = 0; i < requests.Length; i++)
        {
            requests[i] = world.Follower.Submit(Ask.Publish("orders", [(byte)i]));
            world.Settle();
        }

        requests.ShouldAllBe(request => !request.HasEnded);
        foreach (WorldNode node in world.Nodes)
        {
            node.DiskIsHeld = false;
        }

        world.Settle();
        requests.ShouldAllBe(request => request.Result.IsDone());
        Enumerable.Range(0, requests.Length).Select(_ => (int)world.Do(leader.Id, Ask.Pop("orders")).Body().Span[0])
            .ShouldBe([0, 1, 2, 3, 4]);
    }

    /// <summary>The message of the transfer is lost, so the leader still leads.</summary>
    [Fact]
    public void Batches_wait_at_a_leader_that_tries_to_hand_over()
    {
        World world = WithQueue(seed: 37);
        (WorldNode leader, WorldNode follower) = (world.Leader!, world.Follower);
        world.Pass(10);
        world.Loss = 1;
        leader.Replica.Core.TransferLeadership(null).ShouldBeTrue();
        world.Pass();
        world.Loss = 0;

        PendingOperation request = follower.Submit(PublishOrder);
        world.Settle();
        request.HasEnded.ShouldBeFalse();
        world.Until(() => request.HasEnded, atMostTicks: 2 * leader.Replica.Core.ElectionTimeoutTicks);

        request.Result.IsDone().ShouldBeTrue();
    }

    [Fact]
    public void An_entry_that_no_follower_may_propose_is_dropped_and_reported()
    {
        World world = WithQueue(seed: 38);
        byte[][] wrong =
        [
            [1, 2, 3],
            BatchWriter.Alone(default(AdvanceTime)),
            BatchWriter.Alone(new OpenRun(Node: 77, Former: 0, Nonce: 1)),
            new byte[LogEntry.MaxPayloadBytes + 1],
        ];
        WorldNode leader = world.Leader!;
        ServerId follower = world.Follower.Replica.Identity.Server;
        LogIndex last = leader.Replica.Core.Log.Last.Index;

        foreach (byte[] entry in wrong)
        {
            leader.Handle(new PeerMessageInput(
                leader.Replica.Identity.Cluster, new BatchMessage(follower, leader.Replica.Identity.Server, entry)));
        }

        world.Settle();
        leader.Replica.Core.Log.Last.Index.ShouldBe(last);
        leader.Replica.WrongMessages.ShouldBe(wrong.Length);
        leader.Reports.OfType<InvalidMessageDropped>().ShouldHaveSingleItem().From.ShouldBe(follower.Node);
    }

    [Fact]
    public void A_node_stops_taking_part_when_a_copy_of_its_folder_is_started()
    {
        World world = WithQueue(seed: 39);
        (WorldNode leader, WorldNode node) = (world.Leader!, world.Follower);
        uint run = node.Replica.Machine.LastRunOf(node.Id)!.Value.Number;
        ReadOnlyMemory<byte> ofCopy = BatchWriter.Alone(new OpenRun(node.Id, run, Nonce: 1));

        leader.Handle(new PeerMessageInput(
            leader.Replica.Identity.Cluster,
            new BatchMessage(node.Replica.Identity.Server, leader.Replica.Identity.Server, ofCopy)));
        world.Until(() => !node.Replica.IsMember);

        node.Reports.OfType<OlderCopyDetected>().ShouldHaveSingleItem().Evidence.IsReplaced.ShouldBeTrue();
        world.Do(node.Id, PublishOrder).Outcome.ShouldBe(RequestOutcome.NoLeader);
        world.Do(leader.Id, PublishOrder).IsDone().ShouldBeTrue();
        leader.Kill();
        world.Pass(1_000);
        world.Leader.ShouldBeNull("it does not vote");
    }

    /// <summary>Three nodes, each of which has a run.</summary>
    private static World WithQueue(int seed)
    {
        var world = new World(seed, nodes: 3);
        world.StartAndElect();
        foreach (WorldNode node in world.Nodes)
        {
            world.Do(node.Id, Ask.Create("orders")).Outcome.ShouldBe(RequestOutcome.Replied);
        }

        return world;
    }

    /// <summary>Sends a publish of a node that does not arrive.</summary>
    private static PendingOperation LoseBatch(World world, WorldNode node)
    {
        world.Loss = 1;
        PendingOperation request = node.Submit(PublishOrder);
        world.Settle();
        world.Loss = 0;
        request.HasEnded.ShouldBeFalse();
        return request;
    }

    private static uint RunOf(WorldNode leader, WorldNode node) => leader.Replica.Machine.LastRunOf(node.Id)!.Value.Number;
}
