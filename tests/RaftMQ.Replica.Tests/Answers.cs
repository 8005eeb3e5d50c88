using RaftMQ.Consensus;
using RaftMQ.Consensus.Messages;
using RaftMQ.Queues;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Operations;
using RaftMQ.Queues.Results;
using RaftMQ.Replica.Peers;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Replica.Tests;

/// <summary>What a client may be told about its request.</summary>
public sealed class Answers
{
    private static readonly QueueRequest CreateOrders = Ask.Create("orders");
    private static readonly QueueRequest PopOrders = Ask.Pop("orders");

    [Fact]
    public void A_follower_answers_from_its_own_log()
    {
        var world = new World(seed: 1, nodes: 3);
        world.StartAndElect();
        uint follower = world.Follower.Id;

        OperationResult created = world.Do(follower, CreateOrders);

        created.IsDone().ShouldBeTrue();
        world[follower].Replica.AppliedIndex.Value.ShouldBe(created.Index);
    }

    [Fact]
    public void A_follower_learns_at_once_that_its_request_is_committed()
    {
        var world = new World(seed: 1, nodes: 3);
        world.StartAndElect();
        uint follower = world.Follower.Id;

        PendingOperation created = world.Submit(follower, CreateOrders);
        world.Settle();

        created.HasEnded.ShouldBeTrue("no tick was needed, so no heartbeat either");
    }

    [Fact]
    public void A_refused_message_does_not_refuse_those_that_were_published_with_it()
    {
        var world = new World(seed: 1, nodes: 3);
        world.StartAndElect();
        uint follower = world.Follower.Id;
        world.Do(follower, CreateOrders);
        var list = new RequestList();
        foreach (string queue in (string[])["orders", "missing", "orders"])
        {
            list.Add(new Publish(MessageContent.For(QueueName.Of(queue), "an order"u8.ToArray())) { MustRoute = true });
        }

        PendingOperation published = world.Submit(follower, QueueRequest.Of(list));
        PendingOperation next = world.Submit(follower, CreateOrders);
        world.Settle();

        published.Result.Published.Select(reply => reply.Refusal).ShouldBe([Refusal.None, Refusal.NoRoute, Refusal.None]);
        next.Result.Reply.Refusal.ShouldBe(Refusal.QueueExists, "each request has its own result");
        world[follower].Replica.Machine.MessageCount.ShouldBe(2);
    }

    [Fact]
    public void A_pop_from_an_empty_queue_writes_no_entry()
    {
        var world = new World(seed: 2, nodes: 3);
        world.StartAndElect();
        world.Do(1, CreateOrders);
        LogPosition before = world.Leader!.Replica.Core.Log.Last;

        world.Do(1, PopOrders).ShouldHaveFoundNothing();
        world.Do(2, PopOrders).ShouldHaveFoundNothing();
        world.Do(3, Ask.Pop("nowhere")).Reply.Refusal.ShouldBe(Refusal.NoSuchQueue);

        world.Leader!.Replica.Core.Log.Last.ShouldBe(before);
    }

    [Fact]
    public void A_read_on_a_follower_sees_everything_confirmed_before_and_writes_no_entry()
    {
        var world = new World(seed: 3, nodes: 3);
        world.StartAndElect();
        world.Do(1, CreateOrders);
        LogPosition before = world.Leader!.Replica.Core.Log.Last;

        PendingRead<string[]> queues = world.Follower.AskQueues();
        world.Until(() => queues.HasEnded);

        queues.Result.Value.ShouldBe(["orders"]);
        world.Leader!.Replica.Core.Log.Last.ShouldBe(before);
    }

    [Fact]
    public void Without_a_leader_a_request_ends_as_not_done_at_its_deadline()
    {
        var world = new World(seed: 4, nodes: 3);
        world.StartAndElect();
        world[2].Kill();
        world[3].Kill();
        world.Until(() => world[1].Replica.Core.Role != Role.Leader);

        PendingOperation request = world.Submit(1, CreateOrders);
        world.Pass(490);
        request.HasEnded.ShouldBeFalse();
        world.Until(() => request.HasEnded, atMostTicks: 30);

        request.Result.Outcome.ShouldBe(RequestOutcome.NoLeader);
    }

    [Fact]
    public void A_request_that_waits_for_a_leader_goes_to_the_next_one()
    {
        var world = new World(seed: 5, nodes: 3);
        world.StartAndElect();
        uint leader = world.Leader!.Id;
        uint follower = world.Follower.Id;
        world[leader].Kill();

        world.Do(follower, CreateOrders).IsDone().ShouldBeTrue();
    }

    [Fact]
    public void The_outcome_is_unknown_if_nothing_is_committed_until_the_deadline_of_a_request()
    {
        var world = new World(seed: 6, nodes: 3);
        uint leader = world.StartAndElect().Id;
        world.Do(leader, CreateOrders);
        world.Isolate(leader);
        PendingOperation request = world.Submit(leader, Ask.Publish("orders", "under way"u8));

        world.Pass(990);
        request.HasEnded.ShouldBeFalse();
        world.Until(() => request.HasEnded, atMostTicks: 30);

        request.Result.Outcome.ShouldBe(RequestOutcome.OutcomeUnknown);
    }

    [Fact]
    public void A_request_beyond_the_limit_of_sent_batches_ends_as_not_done()
    {
        var world = new World(seed: 7, nodes: 3);
        WorldNode leader = world.StartAndElect();
        world.Do(leader.Id, CreateOrders);
        world.Isolate(leader.Id);
        PendingOperation[] requests = new PendingOperation[65];
        for (int i = 0; i < requests.Length; i++)
        {
            requests[i] = leader.Submit(Ask.Publish("orders", "m"u8));
            leader.EndTurn();
        }

        world.Until(() => Array.TrueForAll(requests, request => request.HasEnded));

        requests[..^1].ShouldAllBe(request => request.Result.Outcome == RequestOutcome.OutcomeUnknown);
        requests[^1].Result.Outcome.ShouldBe(RequestOutcome.NoLeader, "at most 64 batches are under way");
    }

    [Fact]
    public void A_node_that_ends_says_which_requests_may_be_carried_out()
    {
        var world = new World(seed: 8, nodes: 3);
        WorldNode leader = world.StartAndElect();
        world.Do(leader.Id, CreateOrders);
        world.Isolate(leader.Id);
        PendingOperation sent = leader.Submit(Ask.Publish("orders", "sent"u8));
        world.Settle();
        PendingOperation waiting = leader.Submit(Ask.Publish("orders", "in no batch yet"u8));
        PendingRead<string[]> read = leader.AskQueues();

        leader.Replica.EndAllRequests();

        sent.Result.Outcome.ShouldBe(RequestOutcome.OutcomeUnknown);
        waiting.Result.Outcome.ShouldBe(RequestOutcome.Stopping);
        read.Result.Outcome.ShouldBe(RequestOutcome.Stopping);
    }

    [Fact]
    public void A_late_answer_to_a_read_of_the_previous_process_serves_no_other_read()
    {
        var world = new World(seed: 5, nodes: 3);
        world.StartAndElect();
        WorldNode follower = world.Follower;
        ReadId earlier = ReadOf(world.SentDuring(() => follower.AskQueues()));
        follower.Kill();
        follower.Start();
        world.Until(() => follower.Replica.Core.Leader is not null);

        ReadOf(world.SentDuring(() => follower.AskQueues())).ShouldNotBe(earlier);

        static ReadId ReadOf(List<PeerMessage> sent) =>
            sent.OfType<RaftPeerMessage>().Select(message => message.Message).OfType<ReadIndexRequest>().Single().Read;
    }

    [Fact]
    public void A_request_before_the_first_tick_has_the_usual_deadline()
    {
        var world = new World(seed: 5, nodes: 3);
        world.StartAndElect();
        world.Pass(1_000);
        uint follower = world.Follower.Id;
        world[follower].Kill();
        world[follower].Start();

        world.Do(follower, CreateOrders).IsDone().ShouldBeTrue();
    }

    [Fact]
    public void A_repeated_request_returns_the_first_result_on_another_node_after_a_leader_change()
    {
        var world = new World(seed: 10, nodes: 3);
        uint leader = world.StartAndElect().Id;
        world.Do(leader, CreateOrders);
        world.Do(leader, Ask.Publish("orders", "first"u8));
        world.Do(leader, Ask.Publish("orders", "second"u8));
        world.Do(leader, Ask.Pop("orders", "pop-1")).Text().ShouldBe("first");
        world[leader].Kill();

        OperationResult again = world.Do(world.Follower.Id, Ask.Pop("orders", "pop-1"));

        again.Text().ShouldBe("first");
        again.Reply.IsDuplicate.ShouldBeTrue();
        world.Do(world.Follower.Id, Ask.Pop("orders")).Text().ShouldBe("second");
    }

    [Fact]
    public void A_cancelled_request_that_was_not_sent_is_never_carried_out()
    {
        var world = new World(seed: 11, nodes: 3);
        world.StartAndElect();
        world[2].Kill();
        world[3].Kill();
        world.Until(() => world[1].Replica.Core.Role != Role.Leader);
        PendingOperation request = world.Submit(1, CreateOrders);
        world[1].Handle(new RequestGoneInput(request));
        request.Result.Outcome.ShouldBe(RequestOutcome.Cancelled);

        world.StartAll();
        world.Until(() => world.Leader is { Replica.Core.HasCommittedInOwnTerm: true });
        world.Pass(20);

        world.Leader!.Replica.Machine.QueueCount.ShouldBe(0);
        world.Do(1, CreateOrders).IsDone().ShouldBeTrue("the queue is new");
    }

    [Fact]
    public void A_node_that_does_not_forward_names_the_leader()
    {
        var world = new World(seed: 12, nodes: 3, options => options with { Forward = false });
        WorldNode leader = world.StartAndElect();

        OperationResult refused = world.Do(world.Follower.Id, CreateOrders);

        refused.Outcome.ShouldBe(RequestOutcome.NotLeader);
        refused.Leader.ShouldBe(new NodeId(leader.Id));
    }

    [Fact]
    public void A_stopping_leader_hands_over_and_answers_its_last_requests()
    {
        var world = new World(seed: 13, nodes: 3);
        uint leader = world.StartAndElect().Id;
        PendingOperation request = world.Submit(leader, CreateOrders);

        world[leader].Handle(new StopInput(HandOver: true));
        world.Settle();
        world.Until(() => world[leader].Replica.Core.Role != Role.Leader, atMostTicks: 10);

        world.Until(() => request.HasEnded, atMostTicks: 10);
        request.Result.IsDone().ShouldBeTrue();
        world.Do(leader, CreateOrders).Outcome.ShouldBe(RequestOutcome.Stopping);
    }

    [Fact]
    public void A_transfer_of_leadership_is_repeated_if_its_message_is_lost()
    {
        var world = new World(seed: 25, nodes: 3);
        WorldNode leader = world.StartAndElect();
        world.Pass(10);
        world.Loss = 1;
        leader.Handle(new StopInput(HandOver: true));
        world.Pass();
        world.Loss = 0;

        world.Until(() => world.Running.Any(node => node != leader && node.Replica.Core.Role == Role.Leader), atMostTicks: 200);

        leader.Replica.IsHandingOver.ShouldBeFalse();
    }

    [Fact]
    public void A_pop_that_is_cancelled_during_its_read_takes_no_message()
    {
        var world = new World(seed: 30, nodes: 3);
        WorldNode leader = world.StartAndElect();
        world.Do(leader.Id, CreateOrders);
        PendingOperation publish = world.Submit(leader.Id, Ask.Publish("orders", "kept"u8));
        PendingOperation pop = world.Submit(leader.Id, PopOrders);

        leader.Handle(new RequestGoneInput(pop));
        world.Until(() => publish.HasEnded && pop.HasEnded);
        world.Pass(5);

        pop.Result.Outcome.ShouldBe(RequestOutcome.Cancelled);
        leader.Replica.Machine.MessageCount.ShouldBe(1);
    }

    [Fact]
    public void A_read_continues_with_the_next_leader()
    {
        var world = new World(seed: 34, nodes: 3);
        uint leader = world.StartAndElect().Id;
        uint follower = world.Follower.Id;
        world.Do(follower, CreateOrders);
        world.Isolate(leader);

        PendingRead<string[]> queues = world[follower].AskQueues();
        world.Until(() => queues.HasEnded, atMostTicks: 400);

        queues.Result.Outcome.ShouldBe(RequestOutcome.Replied);
        queues.Result.Value.ShouldBe(["orders"]);
    }
}
