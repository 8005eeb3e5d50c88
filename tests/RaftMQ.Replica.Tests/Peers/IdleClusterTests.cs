using RaftMQ.Consensus;
using RaftMQ.Consensus.Messages;
using RaftMQ.Queues;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Publishes;
using RaftMQ.Replica.Peers;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Replica.Tests.Peers;

/// <summary>A cluster without work ticks slowly (src/RaftMQ.Replica/README.md#idle-clusters).</summary>
public sealed class IdleClusterTests
{
    private readonly TestCluster _cluster = new(seed: 90, nodes: 3, options => options with { IdleAfterMilliseconds = 2_000 });
    private readonly TestNode _leader;
    private readonly TestNode _follower;
    private readonly Term _term;

    public IdleClusterTests()
    {
        _leader = _cluster.StartAndElect();
        _follower = _cluster.Follower;
        _term = _leader.Replica.Core.CurrentTerm;
        _cluster.Do(1, Ask.Create("orders"));
        _cluster.Until(() => AllAreIdle, atMostTicks: 250);
    }

    private bool AllAreIdle => _cluster.Running.All(node => node.Replica.IsClusterIdle);

    private bool NoneIsIdle => !_cluster.Running.Any(node => node.Replica.IsClusterIdle);

    [Fact]
    public void An_idle_leader_sends_one_heartbeat_a_second_and_nobody_campaigns()
    {
        RaftMessage[] sent = RaftMessagesDuring(() => _cluster.Pass(6_000));

        sent.Count(message => message is AppendEntries && message.To.Node.Value == _follower.Id).ShouldBe(60);
        sent.OfType<RequestVote>().ShouldBeEmpty();
    }

    [Fact]
    public void A_read_at_a_follower_wakes_all_nodes_without_an_election_whenever_it_comes()
    {
        RaftMessage[] sent = RaftMessagesDuring(() =>
        {
            for (int ticks = 0; ticks < 100; ticks++)
            {
                _cluster.Pass(ticks);
                _follower.AskQueues();
                _cluster.Until(() => NoneIsIdle, atMostTicks: 3);
                _cluster.Until(() => AllAreIdle, atMostTicks: 250);
            }
        });

        sent.OfType<RequestVote>().ShouldBeEmpty();
    }

    [Fact]
    public void A_local_read_wakes_nobody()
    {
        var read = new PendingRead<long>(queues => queues.MessageCount) { Consistency = ReadConsistency.Local };

        _follower.Handle(new RequestInput(read));
        _cluster.Pass();

        read.HasEnded.ShouldBeTrue();
        AllAreIdle.ShouldBeTrue();
    }

    [Fact]
    public void A_silent_leader_is_replaced_within_three_seconds()
    {
        _cluster.Isolate(_leader.Id);

        _cluster.Until(() => _cluster.Leader?.Replica.Core.CurrentTerm > _term, atMostTicks: 300);
    }

    [Fact]
    public void A_request_does_not_wait_for_the_long_timeout_of_a_silent_leader()
    {
        _cluster.Isolate(_leader.Id);

        PendingOperation publish = _follower.Submit(Ask.Publish("orders", Ask.Bytes("one")));

        _cluster.Until(() => publish.HasEnded, atMostTicks: 80);
        publish.Result.Outcome.ShouldBe(RequestOutcome.Replied);
    }

    [Fact]
    public void A_killed_leader_is_replaced_at_once()
    {
        _leader.Kill();

        _cluster.Until(() => _cluster.Leader is not null, atMostTicks: 5);
    }

    [Fact]
    public void A_follower_that_is_cut_off_from_the_leader_ends_the_idle_time_and_not_the_term()
    {
        _cluster.Cut(_leader.Id, _follower.Id);

        _cluster.Until(() => NoneIsIdle, atMostTicks: 220);
        _cluster.Pass(1_000);

        NoneIsIdle.ShouldBeTrue();
        (_cluster.Leader, _leader.Replica.Core.CurrentTerm).ShouldBe((_leader, _term));
    }

    [Fact]
    public void The_nodes_wake_before_a_message_is_due()
    {
        _cluster.Do(1, QueueRequest.Of(
            new Publish(MessageContent.For(QueueName.Of("orders"), Ask.Bytes("later"))) { DelayMs = 10_000 }));

        _cluster.Pass(850);
        AllAreIdle.ShouldBeTrue();
        _cluster.Pass(100);
        NoneIsIdle.ShouldBeTrue();
    }

    [Fact]
    public void A_leader_that_needs_a_longer_election_timeout_stays_awake_until_responses_were_fast_for_four_seconds()
    {
        _leader.Submit(Ask.Publish("orders", Ask.Bytes("one")));
        TestNode[] followers = [.. _cluster.Nodes.Where(node => node != _leader)];
        Array.ForEach(followers, node => node.DiskIsHeld = true);
        _cluster.Pass(15);
        Array.ForEach(followers, node => node.DiskIsHeld = false);

        _cluster.Pass(350);

        _leader.Replica.Core.ElectionTimeoutTicks.ShouldBeGreaterThan(20);
        NoneIsIdle.ShouldBeTrue();
        _cluster.Until(() => _leader.Replica.Core.ElectionTimeoutTicks == 20, atMostTicks: 60);
    }

    [Fact]
    public void A_late_response_wakes_the_leader_so_that_it_measures_the_network_again()
    {
        _cluster.Changes = message => message is RaftPeerMessage { Message: AppendEntriesResponse } ? [] : [message];

        _cluster.Until(() => !_leader.Replica.IsClusterIdle, atMostTicks: 125);
    }

    [Fact]
    public void A_follower_that_gets_no_reports_wakes_the_leader()
    {
        _cluster.Changes = message => message is StatusReport && message.To.Node.Value == _follower.Id ? [] : [message];

        RaftMessage[] sent = RaftMessagesDuring(() => _cluster.Until(() => NoneIsIdle, atMostTicks: 220));

        sent.OfType<RequestVote>().ShouldBeEmpty();
    }

    [Fact]
    public void The_first_request_gets_the_exact_time_and_the_next_tick_comes_early()
    {
        _leader.Replica.NextTickMs = _cluster.NowMs;
        ClockInput tick = _leader.Clocks;
        _leader.Replica.Step([], tick.MonotonicMs, tick.WallMs);
        _leader.Replica.NextTickMs.ShouldBe(tick.MonotonicMs + 200);

        var publish = new PendingOperation(Ask.Publish("orders", Ask.Bytes("one")));
        _leader.Replica.Step(new([new RequestInput(publish)]), tick.MonotonicMs + 7, tick.WallMs + 7);

        _leader.Replica.Core.Log.LastTime.Milliseconds.ShouldBe(tick.WallMs + 7);
        _leader.Replica.NextTickMs.ShouldBe(tick.MonotonicMs + 10);
    }

    private RaftMessage[] RaftMessagesDuring(Action action) =>
        [.. _cluster.SentDuring(action).OfType<RaftPeerMessage>().Select(sent => sent.Message)];
}
