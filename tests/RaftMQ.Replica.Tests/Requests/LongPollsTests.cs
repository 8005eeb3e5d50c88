using RaftMQ.Consensus;
using RaftMQ.Consensus.Messages;
using RaftMQ.Queues;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Settings;
using RaftMQ.Replica.Events;
using RaftMQ.Replica.Peers;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Replica.Tests.Requests;

/// <summary>Pops that wait for a message.</summary>
public sealed class LongPollsTests
{
    private readonly TestCluster _cluster = new(seed: 91, nodes: 3);

    public LongPollsTests()
    {
        _cluster.StartAndElect();
        _cluster.Do(1, Ask.Create("orders"));
    }

    [Fact]
    public void Waiting_pops_of_a_node_get_messages_in_the_order_of_their_arrival()
    {
        PendingOperation[] polls = [.. Enumerable.Range(0, 3).Select(_ => Poll(node: 2))];
        LogPosition before = _cluster.Leader!.Replica.Core.Log.Last;
        _cluster.Pass(50);
        _cluster.Leader!.Replica.Core.Log.Last.ShouldBe(before, "waiting needs no log entry");

        _cluster.Do(1, Ask.Publish("orders", "first"u8));
        _cluster.Pass(10);
        polls.Select(poll => poll.HasEnded).ShouldBe([true, false, false]);
        _cluster.Do(3, Ask.Publish("orders", "second"u8));
        _cluster.Do(2, Ask.Publish("orders", "third"u8));
        _cluster.Pass(10);

        polls.Select(poll => poll.Result.Text()).ShouldBe(["first", "second", "third"]);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void A_pop_on_any_node_gets_a_message_of_any_node_without_a_heartbeat(uint publisher)
    {
        PendingOperation[] polls = [Poll(node: 1), Poll(node: 2), Poll(node: 3)];
        _cluster.Pass(2);

        for (int i = 0; i < polls.Length; i++)
        {
            _cluster.Submit(publisher, Ask.Publish("orders", "for one of them"u8));
            _cluster.Settle();
        }

        polls.Select(poll => poll.HasEnded).ShouldBe([true, true, true], "no time has passed");
    }

    [Fact]
    public void Only_nodes_with_waiting_pops_are_told_at_once_what_is_committed()
    {
        uint leader = _cluster.Leader!.Id;
        _cluster.Do(leader, Ask.Create("invoices"));
        Poll(_cluster.Follower.Id);
        _cluster.Pass(200);

        ServerId[] told = [.. CommitNoticesDuring(() => _cluster.Submit(leader, Ask.Publish("invoices", "for nobody"u8)))];

        told.ShouldBe([_cluster.Follower.Replica.Identity.Server]);
    }

    [Fact]
    public void While_entries_are_uncommitted_no_extra_message_announces_the_commit_index()
    {
        uint leader = _cluster.Leader!.Id;
        _cluster.Do(leader, Ask.Create("invoices"));
        Poll(_cluster.Follower.Id);
        _cluster.Pass(200);

        IEnumerable<ServerId> told = CommitNoticesDuring(() =>
        {
            for (int i = 0; i < 20; i++)
            {
                _cluster.Submit(leader, Ask.Publish("invoices", "for nobody"u8));
                _cluster.Step();
            }
        });

        told.Count().ShouldBe(1, "after the last message");
    }

    [Fact]
    public void A_pop_that_gets_no_message_ends_empty_after_its_wait()
    {
        PendingOperation poll = Poll(node: 2, waitMs: 7_000);

        _cluster.Pass(690);
        poll.HasEnded.ShouldBeFalse();
        _cluster.Pass(10);

        poll.Result.ShouldHaveFoundNothing();
    }

    [Fact]
    public void A_pop_continues_to_wait_if_another_client_was_faster()
    {
        PendingOperation[] polls = [Poll(node: 1), Poll(node: 2), Poll(node: 3)];

        _cluster.Do(1, Ask.Publish("orders", "for one of them"u8));
        _cluster.Pass(20);
        polls.Count(poll => poll.HasEnded).ShouldBe(1);
        _cluster.Do(1, Ask.Publish("orders", "for the next"u8));
        _cluster.Do(1, Ask.Publish("orders", "for the last"u8));
        _cluster.Pass(20);

        polls.Select(poll => poll.Result.Text()).ShouldBe(["for one of them", "for the next", "for the last"], ignoreOrder: true);
    }

    [Fact]
    public void No_message_is_taken_for_a_client_that_has_gone()
    {
        PendingOperation gone = Poll(node: 2);
        PendingOperation next = Poll(node: 2);
        _cluster[2].Handle(new RequestGoneInput(gone));
        gone.Result.Outcome.ShouldBe(RequestOutcome.Cancelled);

        _cluster.Do(1, Ask.Publish("orders", "for the next"u8));
        _cluster.Until(() => next.HasEnded);

        next.Result.Text().ShouldBe("for the next");
    }

    [Theory]
    [InlineData(false, RequestOutcome.Cancelled)]
    [InlineData(true, RequestOutcome.OutcomeUnknown)]
    public void The_message_of_a_client_that_has_gone_meanwhile_goes_to_the_next_one(bool isSent, RequestOutcome outcome)
    {
        PendingOperation gone = Poll(node: 2);
        PendingOperation next = Poll(node: 2);
        _cluster.Do(2, Ask.Create("invoices"));
        _cluster[2].Submit(Ask.Publish("orders", "for the next"u8));
        while (gone.Stage != (isSent ? OperationStage.Sent : OperationStage.Waiting))
        {
            _cluster.Step();
        }

        _cluster[2].Handle(new RequestGoneInput(gone));
        _cluster.Until(() => next.HasEnded);

        gone.Result.Outcome.ShouldBe(outcome);
        next.Result.Text().ShouldBe("for the next");
        next.Result.Messages[0].Delivery.Message.IsRedelivered.ShouldBeFalse("nobody has seen it");
    }

    [Fact]
    public void A_message_whose_receiver_has_gone_reaches_the_next_one_although_the_run_ends_before_the_pop_is_applied()
    {
        (TestNode leader, TestNode follower) = (_cluster.Leader!, _cluster.Follower);
        _cluster.Do(follower.Id, Ask.Create("invoices"));
        PendingOperation gone = Poll(follower.Id);
        PendingOperation next = Poll(follower.Id);
        _cluster.Pass(2);
        leader.Submit(Ask.Publish("orders", "for the next"u8));
        while (gone.Stage != OperationStage.Waiting)
        {
            _cluster.Step();
        }

        _cluster.Loss = 1;
        _cluster.Step();
        _cluster.Loss = 0;
        gone.Stage.ShouldBe(OperationStage.Sent);
        follower.Handle(new RequestGoneInput(gone));
        uint run = leader.Replica.Machine.LastRunOf(follower.Id)!.Value.Id;
        leader.Replica.Core.Propose(new LogTime(leader.Replica.Machine.LastTimeMs), BatchWriter.Alone(new EndRun(run)));
        _cluster.Until(() => next.HasEnded, atMostTicks: 500);

        next.Result.Text().ShouldBe("for the next");
    }

    [Theory]
    [InlineData("")]
    [InlineData("a key")]
    public void A_queue_does_not_expire_while_a_pop_waits_for_it(string key)
    {
        var cluster = new TestCluster(seed: 1, nodes: 3);
        TestNode leader = cluster.StartAndElect();
        var declare = new DeclareQueue(QueueName.Of("replies"), QueueSettings.Default with { ExpiresUnusedMs = 1_000 });
        cluster.Do(leader.Id, QueueRequest.Of(declare));
        PendingOperation pop = cluster.Follower.Submit(Ask.Pop("replies", key) with { WaitMs = 5_000 });

        cluster.Pass(400);
        cluster.Do(leader.Id, Ask.Publish("replies", "late"u8));

        cluster.Until(() => pop.HasEnded);
        pop.Result.Text().ShouldBe("late");
        cluster.Do(leader.Id, Ask.Accept([.. pop.Result.Messages.Select(message => message.Delivery)]));
        cluster.Until(() => leader.Replica.Machine.QueueCount == 0);
    }

    [Fact]
    public void A_queue_does_not_expire_while_its_pops_end_one_after_the_other()
    {
        var cluster = new TestCluster(seed: 1, nodes: 3);
        TestNode leader = cluster.StartAndElect();
        var declare = new DeclareQueue(QueueName.Of("replies"), QueueSettings.Default with { ExpiresUnusedMs = 1_000 });
        cluster.Do(leader.Id, QueueRequest.Of(declare));
        var pops = new List<PendingOperation>();
        for (int i = 0; i < 40; i++)
        {
            pops.Add(cluster.Follower.Submit(Ask.Pop("replies") with { WaitMs = 6_000 }));
            cluster.Pass(5);
        }

        cluster.Until(() => pops[^1].HasEnded);

        leader.Replica.Machine.QueueCount.ShouldBe(1);
    }

    [Fact]
    public void Pops_that_keep_a_queue_from_expiring_stay_in_order_and_share_their_log_entries()
    {
        var cluster = new TestCluster(seed: 1, nodes: 3);
        TestNode leader = cluster.StartAndElect();
        var declare = new DeclareQueue(QueueName.Of("replies"), QueueSettings.Default with { ExpiresUnusedMs = 1_000 });
        cluster.Do(leader.Id, QueueRequest.Of(declare));
        var pops = new List<PendingOperation>();
        for (int i = 0; i < 10; i++)
        {
            pops.Add(cluster.Follower.Submit(Ask.Pop("replies") with { WaitMs = 5_000 }));
            cluster.Pass(2);
        }

        ulong before = leader.Replica.AppliedIndex.Value;
        cluster.Pass(205);
        (leader.Replica.AppliedIndex.Value - before).ShouldBeLessThan(20UL);
        cluster.Do(leader.Id, Ask.Publish("replies", "late"u8));

        cluster.Until(() => pops.Any(pop => pop.HasEnded));
        pops[0].Result.Text().ShouldBe("late");
    }

    [Fact]
    public void A_waiting_pop_gets_a_message_that_came_with_a_snapshot()
    {
        var cluster = new TestCluster(seed: 92, nodes: 3, options => options with
        {
            SnapshotLogBytes = 500,
            CutOffMilliseconds = 60_000,
            LostNodeMilliseconds = 70_000,
            Raft = options.Raft with { TailBytes = 0 },
        });
        uint leader = cluster.StartAndElect().Id;
        TestNode follower = cluster.Follower;
        cluster.Do(leader, Ask.Create("orders"));
        cluster.Do(leader, Ask.Create("invoices"));
        PendingOperation poll = follower.Submit(Ask.Pop("orders") with { WaitMs = 600_000 });
        cluster.Settle();

        cluster.Isolate(follower.Id);
        cluster.Do(leader, Ask.Publish("orders", "missed"u8));
        for (int i = 0; i < 100; i++)
        {
            cluster.Do(leader, Ask.Publish("invoices", "another"u8));
        }

        cluster.PassSnapshotTimeout();
        cluster.Do(leader, Ask.Publish("invoices", "the last"u8));
        cluster.Heal();
        cluster.Until(() => poll.HasEnded);

        follower.Reports.OfType<SnapshotInstalled>().ShouldNotBeEmpty();
        poll.Result.Text().ShouldBe("missed");
    }

    [Fact]
    public void A_waiting_pop_outlasts_its_leader()
    {
        TestNode follower = _cluster.Follower;
        PendingOperation poll = Poll(follower.Id);

        _cluster.Leader!.Kill();
        _cluster.Pass(200);
        poll.HasEnded.ShouldBeFalse();
        _cluster.Do(follower.Id, Ask.Publish("orders", "from the next leader"u8)).IsDone().ShouldBeTrue();
        _cluster.Settle();

        poll.Result.Text().ShouldBe("from the next leader");
    }

    /// <summary>The nodes that got an AppendEntries without entries.</summary>
    private IEnumerable<ServerId> CommitNoticesDuring(Action action) =>
        _cluster.SentDuring(action).OfType<RaftPeerMessage>().Select(message => message.Message).OfType<AppendEntries>()
            .Where(message => message.Entries.Length == 0).Select(message => message.To);

    private PendingOperation Poll(uint node, int waitMs = 20_000)
    {
        PendingOperation poll = _cluster.Submit(node, Ask.Pop("orders") with { WaitMs = waitMs });
        _cluster.Settle();
        poll.HasEnded.ShouldBeFalse();
        return poll;
    }
}
