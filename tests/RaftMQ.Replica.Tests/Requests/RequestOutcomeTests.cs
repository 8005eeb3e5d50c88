using RaftMQ.Consensus;
using RaftMQ.Consensus.Messages;
using RaftMQ.Queues;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Results;
using RaftMQ.Replica.Peers;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Replica.Tests.Requests;

/// <summary>What a client may be told about its request.</summary>
public sealed class RequestOutcomeTests
{
    private static readonly QueueRequest CreateOrders = Ask.Create("orders");
    private static readonly QueueRequest PopOrders = Ask.Pop("orders");

    [Fact]
    public void A_follower_responds_from_its_own_log()
    {
        var cluster = new TestCluster(seed: 1, nodes: 3);
        cluster.StartAndElect();
        uint follower = cluster.Follower.Id;

        OperationResult created = cluster.Do(follower, CreateOrders);

        created.IsDone().ShouldBeTrue();
        cluster[follower].Replica.AppliedIndex.Value.ShouldBe(created.Index);
    }

    [Fact]
    public void A_follower_learns_at_once_that_its_request_is_committed()
    {
        var cluster = new TestCluster(seed: 1, nodes: 3);
        cluster.StartAndElect();
        uint follower = cluster.Follower.Id;

        PendingOperation created = cluster.Submit(follower, CreateOrders);
        cluster.Settle();

        created.HasEnded.ShouldBeTrue("no tick was needed, so no heartbeat either");
    }

    [Fact]
    public void A_refused_message_does_not_refuse_those_that_were_published_with_it()
    {
        var cluster = new TestCluster(seed: 1, nodes: 3);
        cluster.StartAndElect();
        uint follower = cluster.Follower.Id;
        cluster.Do(follower, CreateOrders);
        var list = new RequestList();
        foreach (string queue in (string[])["orders", "missing", "orders"])
        {
            list.Add(new Publish(MessageContent.For(QueueName.Of(queue), "an order"u8.ToArray())) { MustRoute = true });
        }

        PendingOperation published = cluster.Submit(follower, QueueRequest.Of(list));
        PendingOperation next = cluster.Submit(follower, CreateOrders);
        cluster.Settle();

        published.Result.Published.Select(reply => reply.Refusal).ShouldBe([Refusal.None, Refusal.NoRoute, Refusal.None]);
        next.Result.Reply.Refusal.ShouldBe(Refusal.QueueExists, "each request has its own result");
        cluster[follower].Replica.Machine.MessageCount.ShouldBe(2);
    }

    [Fact]
    public void A_pop_from_an_empty_queue_writes_no_entry()
    {
        var cluster = new TestCluster(seed: 2, nodes: 3);
        cluster.StartAndElect();
        cluster.Do(1, CreateOrders);
        LogPosition before = cluster.Leader!.Replica.Core.Log.Last;

        cluster.Do(1, PopOrders).ShouldHaveFoundNothing();
        cluster.Do(2, PopOrders).ShouldHaveFoundNothing();
        cluster.Do(3, Ask.Pop("nowhere")).Reply.Refusal.ShouldBe(Refusal.NoSuchQueue);

        cluster.Leader!.Replica.Core.Log.Last.ShouldBe(before);
    }

    [Fact]
    public void A_read_on_a_follower_sees_everything_confirmed_before_and_writes_no_entry()
    {
        var cluster = new TestCluster(seed: 3, nodes: 3);
        cluster.StartAndElect();
        cluster.Do(1, CreateOrders);
        LogPosition before = cluster.Leader!.Replica.Core.Log.Last;

        PendingRead<string[]> queues = cluster.Follower.AskQueues();
        cluster.Until(() => queues.HasEnded);

        queues.Result.Value.ShouldBe(["orders"]);
        cluster.Leader!.Replica.Core.Log.Last.ShouldBe(before);
    }

    [Fact]
    public void Without_a_leader_a_request_ends_as_not_done_at_its_deadline()
    {
        var cluster = new TestCluster(seed: 4, nodes: 3);
        cluster.StartAndElect();
        cluster[2].Kill();
        cluster[3].Kill();
        cluster.Until(() => cluster[1].Replica.Core.Role != Role.Leader);

        PendingOperation request = cluster.Submit(1, CreateOrders);
        cluster.Pass(490);
        request.HasEnded.ShouldBeFalse();
        cluster.Until(() => request.HasEnded, atMostTicks: 30);

        request.Result.Outcome.ShouldBe(RequestOutcome.NoLeader);
    }

    [Fact]
    public void A_request_that_waits_for_a_leader_goes_to_the_next_one()
    {
        var cluster = new TestCluster(seed: 5, nodes: 3);
        cluster.StartAndElect();
        uint leader = cluster.Leader!.Id;
        uint follower = cluster.Follower.Id;
        cluster[leader].Kill();

        cluster.Do(follower, CreateOrders).IsDone().ShouldBeTrue();
    }

    [Fact]
    public void The_outcome_is_unknown_if_nothing_is_committed_until_the_deadline_of_a_request()
    {
        var cluster = new TestCluster(seed: 6, nodes: 3);
        uint leader = cluster.StartAndElect().Id;
        cluster.Do(leader, CreateOrders);
        cluster.Isolate(leader);
        PendingOperation request = cluster.Submit(leader, Ask.Publish("orders", "under way"u8));

        cluster.Pass(990);
        request.HasEnded.ShouldBeFalse();
        cluster.Until(() => request.HasEnded, atMostTicks: 30);

        request.Result.Outcome.ShouldBe(RequestOutcome.OutcomeUnknown);
    }

    [Fact]
    public void A_request_beyond_the_limit_of_sent_batches_ends_as_not_done()
    {
        var cluster = new TestCluster(seed: 7, nodes: 3);
        TestNode leader = cluster.StartAndElect();
        cluster.Do(leader.Id, CreateOrders);
        cluster.Isolate(leader.Id);
        PendingOperation[] requests = new PendingOperation[65];
        for (int i = 0; i < requests.Length; i++)
        {
            requests[i] = leader.Submit(Ask.Publish("orders", "m"u8));
            leader.EndTurn();
        }

        cluster.Until(() => Array.TrueForAll(requests, request => request.HasEnded));

        requests[..^1].ShouldAllBe(request => request.Result.Outcome == RequestOutcome.OutcomeUnknown);
        requests[^1].Result.Outcome.ShouldBe(RequestOutcome.NoLeader, "at most 64 batches are under way");
    }

    [Fact]
    public void A_node_that_ends_says_which_requests_may_be_executed()
    {
        var cluster = new TestCluster(seed: 8, nodes: 3);
        TestNode leader = cluster.StartAndElect();
        cluster.Do(leader.Id, CreateOrders);
        cluster.Isolate(leader.Id);
        PendingOperation sent = leader.Submit(Ask.Publish("orders", "sent"u8));
        cluster.Settle();
        PendingOperation waiting = leader.Submit(Ask.Publish("orders", "in no batch yet"u8));
        PendingRead<string[]> read = leader.AskQueues();

        leader.Replica.EndAllRequests();

        sent.Result.Outcome.ShouldBe(RequestOutcome.OutcomeUnknown);
        waiting.Result.Outcome.ShouldBe(RequestOutcome.Stopping);
        read.Result.Outcome.ShouldBe(RequestOutcome.Stopping);
    }

    [Fact]
    public void A_late_response_to_a_read_of_the_previous_process_serves_no_other_read()
    {
        var cluster = new TestCluster(seed: 5, nodes: 3);
        cluster.StartAndElect();
        TestNode follower = cluster.Follower;
        ReadId earlier = ReadOf(cluster.SentDuring(() => follower.AskQueues()));
        follower.Kill();
        follower.Start();
        cluster.Until(() => follower.Replica.Core.Leader is not null);

        ReadOf(cluster.SentDuring(() => follower.AskQueues())).ShouldNotBe(earlier);

        static ReadId ReadOf(List<PeerMessage> sent) =>
            sent.OfType<RaftPeerMessage>().Select(message => message.Message).OfType<ReadIndexRequest>().Single().Read;
    }

    [Fact]
    public void A_request_before_the_first_tick_has_the_usual_deadline()
    {
        var cluster = new TestCluster(seed: 5, nodes: 3);
        cluster.StartAndElect();
        cluster.Pass(1_000);
        uint follower = cluster.Follower.Id;
        cluster[follower].Kill();
        cluster[follower].Start();

        cluster.Do(follower, CreateOrders).IsDone().ShouldBeTrue();
    }

    [Fact]
    public void A_repeated_request_returns_the_first_result_on_another_node_after_a_leader_change()
    {
        var cluster = new TestCluster(seed: 10, nodes: 3);
        uint leader = cluster.StartAndElect().Id;
        cluster.Do(leader, CreateOrders);
        cluster.Do(leader, Ask.Publish("orders", "first"u8));
        cluster.Do(leader, Ask.Publish("orders", "second"u8));
        cluster.Do(leader, Ask.Pop("orders", "pop-1")).Text().ShouldBe("first");
        cluster[leader].Kill();

        OperationResult again = cluster.Do(cluster.Follower.Id, Ask.Pop("orders", "pop-1"));

        again.Text().ShouldBe("first");
        again.Reply.IsDuplicate.ShouldBeTrue();
        cluster.Do(cluster.Follower.Id, Ask.Pop("orders")).Text().ShouldBe("second");
    }

    [Fact]
    public void A_cancelled_request_that_was_not_sent_is_never_executed()
    {
        var cluster = new TestCluster(seed: 11, nodes: 3);
        cluster.StartAndElect();
        cluster[2].Kill();
        cluster[3].Kill();
        cluster.Until(() => cluster[1].Replica.Core.Role != Role.Leader);
        PendingOperation request = cluster.Submit(1, CreateOrders);
        cluster[1].Handle(new RequestGoneInput(request));
        request.Result.Outcome.ShouldBe(RequestOutcome.Cancelled);

        cluster.StartAll();
        cluster.Until(() => cluster.Leader is { Replica.Core.HasCommittedInOwnTerm: true });
        cluster.Pass(20);

        cluster.Leader!.Replica.Machine.QueueCount.ShouldBe(0);
        cluster.Do(1, CreateOrders).IsDone().ShouldBeTrue("the queue is new");
    }

    [Fact]
    public void A_node_that_does_not_forward_names_the_leader()
    {
        var cluster = new TestCluster(seed: 12, nodes: 3, options => options with { Forward = false });
        TestNode leader = cluster.StartAndElect();

        OperationResult refused = cluster.Do(cluster.Follower.Id, CreateOrders);

        refused.Outcome.ShouldBe(RequestOutcome.NotLeader);
        refused.Leader.ShouldBe(new NodeId(leader.Id));
    }

    [Fact]
    public void A_stopping_leader_hands_over_and_responds_to_its_last_requests()
    {
        var cluster = new TestCluster(seed: 13, nodes: 3);
        uint leader = cluster.StartAndElect().Id;
        PendingOperation request = cluster.Submit(leader, CreateOrders);

        cluster[leader].Handle(new StopInput(HandOver: true));
        cluster.Settle();
        cluster.Until(() => cluster[leader].Replica.Core.Role != Role.Leader, atMostTicks: 10);

        cluster.Until(() => request.HasEnded, atMostTicks: 10);
        request.Result.IsDone().ShouldBeTrue();
        cluster.Do(leader, CreateOrders).Outcome.ShouldBe(RequestOutcome.Stopping);
    }

    [Fact]
    public void A_transfer_of_leadership_is_repeated_if_its_message_is_lost()
    {
        var cluster = new TestCluster(seed: 25, nodes: 3);
        TestNode leader = cluster.StartAndElect();
        cluster.Pass(10);
        cluster.Loss = 1;
        leader.Handle(new StopInput(HandOver: true));
        cluster.Pass();
        cluster.Loss = 0;

        cluster.Until(
            () => cluster.Running.Any(node => node != leader && node.Replica.Core.Role == Role.Leader), atMostTicks: 200);

        leader.Replica.IsHandingOver.ShouldBeFalse();
    }

    [Fact]
    public void A_pop_that_is_cancelled_during_its_read_takes_no_message()
    {
        var cluster = new TestCluster(seed: 30, nodes: 3);
        TestNode leader = cluster.StartAndElect();
        cluster.Do(leader.Id, CreateOrders);
        PendingOperation publish = cluster.Submit(leader.Id, Ask.Publish("orders", "kept"u8));
        PendingOperation pop = cluster.Submit(leader.Id, PopOrders);

        leader.Handle(new RequestGoneInput(pop));
        cluster.Until(() => publish.HasEnded && pop.HasEnded);
        cluster.Pass(5);

        pop.Result.Outcome.ShouldBe(RequestOutcome.Cancelled);
        leader.Replica.Machine.MessageCount.ShouldBe(1);
    }

    [Fact]
    public void A_read_continues_with_the_next_leader()
    {
        var cluster = new TestCluster(seed: 34, nodes: 3);
        uint leader = cluster.StartAndElect().Id;
        uint follower = cluster.Follower.Id;
        cluster.Do(follower, CreateOrders);
        cluster.Isolate(leader);

        PendingRead<string[]> queues = cluster[follower].AskQueues();
        cluster.Until(() => queues.HasEnded, atMostTicks: 400);

        queues.Result.Outcome.ShouldBe(RequestOutcome.Replied);
        queues.Result.Value.ShouldBe(["orders"]);
    }
}
