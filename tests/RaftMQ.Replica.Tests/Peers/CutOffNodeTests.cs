using RaftMQ.Consensus;
using RaftMQ.Consensus.Messages;
using RaftMQ.Queues;
using RaftMQ.Queues.Consumers;
using RaftMQ.Replica.Events;
using RaftMQ.Replica.Peers;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Replica.Tests.Peers;

/// <summary>A node stops serving before a leader ends its run (src/RaftMQ.Replica/README.md#serving-permit).</summary>
public sealed class CutOffNodeTests
{
    private const int CutOffMs = 7_000;
    private const int LostMs = 10_000;

    public static TheoryData<string, bool, bool> Cuts =>
    [
        .. from way in new[] { "both", "outgoing", "incoming" }
           from isLeader in new[] { false, true }
           from isIdle in new[] { false, true }
           select (way, isLeader, isIdle),
    ];

    [Theory]
    [MemberData(nameof(Cuts))]
    public void A_node_stops_serving_three_seconds_before_its_run_ends_and_serves_again_after_the_cut(
        string way, bool isLeader, bool isIdle)
    {
        TestCluster cluster = Started(isIdle: isIdle);
        TestNode node = isLeader ? cluster.Leader! : cluster.Follower;

        cluster.Changes = message =>
            (way != "incoming" && IsFrom(message, node)) || (way != "outgoing" && IsTo(message, node)) ? [] : [message];

        MsUntil(cluster, () => node.IsCutOff).ShouldBeInRange(CutOffMs - 2_600, CutOffMs);
        MsUntil(cluster, () => HasLostRun(cluster, node)).ShouldBeInRange(LostMs - CutOffMs, LostMs);
        cluster.Nodes.Where(other => other != node).ShouldAllBe(other => !other.Reports.OfType<NodeCutOff>().Any());
        cluster.Changes = null;
        MsUntil(cluster, () => !node.IsCutOff).ShouldBeLessThan(1_100);
        cluster.Pass();

        // A former leader that only receives learns of commits, and never gets their entries.
        ReplicaEvent cause = isLeader && way == "outgoing" ? new NodeCutOffByStall(Stall.Apply) : new NodeCutOff();
        node.Reports.Where(report => report is NodeCutOff or NodeCutOffByStall or NodeHeardAgain)
            .ShouldBe([cause, new NodeHeardAgain()]);
    }

    [Fact]
    public void The_cut_of_the_link_to_the_leader_is_enough()
    {
        TestCluster cluster = Started();
        TestNode node = cluster.Follower;

        cluster.Cut(cluster.Leader!.Id, node.Id);

        MsUntil(cluster, () => node.IsCutOff).ShouldBeLessThanOrEqualTo(CutOffMs);
        HasLostRun(cluster, node).ShouldBeFalse();
    }

    [Fact]
    public void A_confirmation_that_arrives_late_counts_from_the_report_that_it_confirms()
    {
        TestCluster cluster = Started();
        TestNode node = cluster.Follower;
        var late = new List<PeerMessage>();
        cluster.Changes = message =>
        {
            late.AddRange(message is StatusReport && IsTo(message, node) ? [message] : []);
            return message is StatusReport && IsTo(message, node) ? [] : [message];
        };
        cluster.Pass(300);
        long lastHeardMs = cluster.NowMs;
        cluster.Changes = message => IsFrom(message, node) || (message is StatusReport && IsTo(message, node)) ? [] : [message];
        cluster.Pass(200);
        long before = node.Replica.ServesUntilMs;

        late.ForEach(message => node.Handle(new PeerMessageInput(node.Replica.Identity.Cluster, message)));

        node.Replica.ServesUntilMs.ShouldBeInRange(before + 1, lastHeardMs + CutOffMs);
    }

    /// <summary>The message needs 3 s to the leader, and then 4.5 s back. All other messages wait behind it.</summary>
    [Fact]
    public void A_node_keeps_serving_while_a_large_message_goes_to_the_leader_and_back()
    {
        TestCluster cluster = Started();
        (TestNode leader, TestNode node) = (cluster.Leader!, cluster.Follower);
        long began = cluster.NowMs;
        cluster.Changes = message => IsFrom(message, node) ? [] : [message];

        MsUntil(cluster, () =>
        {
            leader.Handle(new PeerBytesInput(node.Replica.Identity.Server));
            return cluster.NowMs >= began + 3_000;
        });

        node.Replica.ServesUntilMs.ShouldBeInRange(cluster.NowMs + 4_500, cluster.NowMs + CutOffMs);
    }

    [Fact]
    public void A_confirmation_for_the_previous_process_extends_nothing()
    {
        TestCluster cluster = Started();
        TestNode node = cluster.Follower;
        node.Kill(isNoticed: false);
        node.Start();
        cluster.Pass(300);
        StatusReport old = cluster.SentDuring(() => cluster.Pass(100)).OfType<StatusReport>().Last(sent => IsTo(sent, node));
        node.Kill(isNoticed: false);
        node.Start();
        cluster.Changes = message => message is StatusReport ? [] : [message];
        cluster.Pass(300);
        long before = node.Replica.ServesUntilMs;

        // After a reboot the monotonic clock of the previous process may be ahead.
        node.Handle(new PeerMessageInput(node.Replica.Identity.Cluster, old with { Stamp = old.Stamp + 2_900 }));

        node.Replica.ServesUntilMs.ShouldBe(before);
    }

    [Fact]
    public void A_leader_that_no_majority_has_confirmed_confirms_nothing()
    {
        // The leader gets old responses of the others, so it does not step down.
        TestCluster cluster = Started(nodes: 5);
        (TestNode leader, TestNode node) = (cluster.Leader!, cluster.Follower);
        bool IsOfMajority(ServerId server) => server.Node.Value != leader.Id && server.Node.Value != node.Id;
        PeerMessage[] responses = [.. cluster.SentDuring(() => cluster.Pass(5))
            .Where(sent => sent is RaftPeerMessage { Message: AppendEntriesResponse } && IsOfMajority(sent.From))];
        cluster.Changes = message => IsOfMajority(message.From) == IsOfMajority(message.To) ? [message] : [];

        MsUntil(cluster, () =>
        {
            Array.ForEach(responses, response => leader.Handle(new PeerMessageInput(leader.Replica.Identity.Cluster, response)));
            return node.IsCutOff && leader.IsCutOff;
        }).ShouldBeLessThanOrEqualTo(CutOffMs);

        leader.Replica.Core.Role.ShouldBe(Role.Leader);
        cluster.Leader.ShouldNotBe(leader);
    }

    [Fact]
    public void A_new_leader_waits_the_whole_time_again()
    {
        TestCluster cluster = Started(nodes: 5);
        TestNode node = cluster.Follower;
        cluster.Isolate(node.Id);
        cluster.Pass(900);

        cluster.Leader!.Kill();

        MsUntil(cluster, () => HasLostRun(cluster, node)).ShouldBeInRange(LostMs, LostMs + 500);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void What_waited_during_a_pause_does_not_let_a_node_serve(bool isLeader)
    {
        TestCluster cluster = Started();
        TestNode node = isLeader ? cluster.Leader! : cluster.Follower;
        node.IsPaused = true;
        cluster.Until(() => HasLostRun(cluster, node));

        node.IsPaused = false;
        node.Tick();
        node.EndTurn();

        node.IsCutOff.ShouldBeTrue();
        MsUntil(cluster, () => !node.IsCutOff).ShouldBeLessThan(1_100);
    }

    [Theory]
    [InlineData(false, CutOffMs)]
    [InlineData(true, CutOffMs)]
    [InlineData(false, 2_000)]
    [InlineData(true, 2_000)]
    public void An_election_cuts_off_none_of_the_other_nodes(bool isIdle, int cutOffMs)
    {
        for (int ticks = 0; ticks < 100; ticks += Effort.Of(quick: 77, gate: 29, full: 7))
        {
            TestCluster cluster = Started(isIdle: isIdle, cutOffMs: cutOffMs);
            cluster.Pass(ticks);
            TestNode[] others = [.. cluster.Nodes.Where(node => node != cluster.Leader)];

            cluster.Isolate(cluster.Leader!.Id);

            for (int i = 0; i < 800; i++)
            {
                cluster.Pass();
                others.Any(node => node.IsCutOff).ShouldBeFalse();
            }
        }
    }

    [Fact]
    public void A_killed_leader_cuts_off_nobody()
    {
        TestCluster cluster = Started();

        cluster.Leader!.Kill();
        cluster.Pass(2_000);

        cluster.Running.ShouldAllBe(node => !node.Reports.OfType<NodeCutOff>().Any());
    }

    [Fact]
    public void One_link_that_looks_like_a_dead_process_is_only_a_cut()
    {
        TestCluster cluster = Started();
        TestNode node = cluster.Follower;

        cluster.Reject(cluster.Leader!, node);

        MsUntil(cluster, () => HasLostRun(cluster, node)).ShouldBeGreaterThanOrEqualTo(LostMs - 100);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_node_to_which_a_majority_looks_dead_stops_serving_at_once(bool isLeader)
    {
        TestCluster cluster = Started();
        TestNode node = isLeader ? cluster.Leader! : cluster.Follower;

        foreach (TestNode other in cluster.Nodes.Where(other => other != node))
        {
            cluster.Reject(other, node);
        }

        MsUntil(cluster, () => node.IsCutOff).ShouldBeLessThanOrEqualTo(10);
        MsUntil(cluster, () => HasLostRun(cluster, node)).ShouldBeInRange(190, 300);
    }

    [Fact]
    public void The_leader_waits_as_long_as_the_node_has_asked_for()
    {
        int next = 0;
        var cluster = new TestCluster(seed: 31, nodes: 3, options => options with { LostNodeMilliseconds = LostMs * ++next });
        cluster.StartAndElect();
        TestNode node = cluster.Follower;
        cluster.Do(node.Id, Ask.Create("orders"));

        cluster.Isolate(node.Id);

        MsUntil(cluster, () => HasLostRun(cluster, node)).ShouldBeInRange(LostMs * node.Id, (LostMs * node.Id) + 100);
    }

    [Fact]
    public void The_only_voter_is_not_cut_off_by_a_pause_or_when_it_gets_a_second_voter()
    {
        var cluster = new TestCluster(seed: 31, nodes: 2, initialMembers: 1);
        cluster[1].Start();
        cluster.Until(() => cluster[1].Replica.IsCaughtUp);

        cluster[1].IsPaused = true;
        cluster.Pass(3_000);
        cluster[1].IsCutOff.ShouldBeFalse();
        cluster[1].IsPaused = false;
        cluster[2].Start();
        cluster.Change(new MemberAddition(TestCluster.MemberOf(2)));
        cluster.Until(() => cluster.Votes(1, 2));
        cluster.Pass(1_000);

        cluster[1].Reports.OfType<NodeCutOff>().ShouldBeEmpty();
        cluster.Isolate(2);
        MsUntil(cluster, () => cluster[1].IsCutOff).ShouldBeLessThanOrEqualTo(CutOffMs);
    }

    [Fact]
    public void A_node_whose_reports_arrive_but_that_acknowledges_no_heartbeats_loses_its_run()
    {
        // A learner behaves like this if it cannot receive, because a learner never forgets its leader.
        TestCluster cluster = Started();
        TestNode node = cluster.Follower;

        cluster.Changes = message => IsFrom(message, node) && message is RaftPeerMessage ? [] : [message];

        MsUntil(cluster, () => node.IsCutOff).ShouldBeLessThanOrEqualTo(CutOffMs + 200);
        MsUntil(cluster, () => HasLostRun(cluster, node)).ShouldBeInRange(LostMs - CutOffMs, LostMs);
    }

    [Fact]
    public void A_long_poll_is_refused_when_its_node_is_cut_off()
    {
        TestCluster cluster = Started();
        TestNode node = cluster.Follower;
        PendingOperation poll =
            node.Submit(QueueRequest.Of(new Receive(QueueName.Of("orders"), 1, 1_000)) with { WaitMs = 20_000 });
        cluster.Pass(10);

        cluster.Isolate(node.Id);

        MsUntil(cluster, () => poll.HasEnded).ShouldBeLessThanOrEqualTo(CutOffMs);
        poll.Result.Outcome.ShouldBe(RequestOutcome.NoLeader);
    }

    /// <summary>Every node has a run, and the grace period after its start is over.</summary>
    private static TestCluster Started(int nodes = 3, bool isIdle = false, int cutOffMs = CutOffMs)
    {
        var cluster = new TestCluster(seed: 31, nodes, options =>
            options with { IdleAfterMilliseconds = isIdle ? 2_000 : null, CutOffMilliseconds = cutOffMs });
        cluster.StartAndElect();
        foreach (TestNode node in cluster.Nodes)
        {
            cluster.Do(node.Id, Ask.Create("orders"));
        }

        cluster.Pass(1_000);
        cluster.Nodes.ShouldAllBe(node => !node.IsCutOff && (cutOffMs < CutOffMs || node.Replica.IsClusterIdle == isIdle));
        return cluster;
    }

    private static long MsUntil(TestCluster cluster, Func<bool> condition)
    {
        long since = cluster.NowMs;
        cluster.Until(condition, atMostTicks: 4_000);
        return cluster.NowMs - since;
    }

    private static bool HasLostRun(TestCluster cluster, TestNode node) =>
        cluster.Running.Any(other => other.Replica.Machine.LastRunOf(node.Id) is { HasEnded: true });

    private static bool IsFrom(PeerMessage message, TestNode node) => message.From.Node.Value == node.Id;

    private static bool IsTo(PeerMessage message, TestNode node) => message.To.Node.Value == node.Id;
}
