using RaftMQ.Consensus;
using RaftMQ.Queues.Apply;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Replica.Tests.Members;

/// <summary>The leader ends the runs of nodes that are lost.</summary>
public sealed class LostNodeTests
{
    private const int LostMs = 10_000;

    /// <summary>The 200 ms for a node that only looks dead, and a few ticks.</summary>
    private const int AtOnceTicks = 23;

    private readonly TestCluster _cluster = new(seed: 95, nodes: 3);

    public LostNodeTests()
    {
        _cluster.StartAndElect();
        foreach (TestNode node in _cluster.Nodes)
        {
            _cluster.Do(node.Id, Ask.Create("orders"));
        }
    }

    [Fact]
    public void The_run_of_a_node_ends_after_ten_seconds_of_silence()
    {
        TestNode silent = _cluster.Follower;
        _cluster.Isolate(silent.Id);
        long since = _cluster.NowMs;

        _cluster.Until(() => RunOf(silent).HasEnded);

        (_cluster.NowMs - since).ShouldBeInRange(LostMs, LostMs + 500);
        _cluster.Nodes.Where(node => node != silent).ShouldAllBe(node => !RunOf(node).HasEnded);
    }

    [Fact]
    public void The_run_of_a_node_ends_at_once_when_its_process_has_ended()
    {
        TestNode killed = _cluster.Follower;

        killed.Kill();

        _cluster.Until(() => RunOf(killed).HasEnded, atMostTicks: AtOnceTicks);
    }

    [Fact]
    public void The_next_leader_ends_the_run_of_a_leader_whose_process_has_ended()
    {
        TestNode killed = _cluster.Leader!;

        killed.Kill();

        _cluster.Until(
            () => _cluster.Leader is { } next && next.Replica.Machine.LastRunOf(killed.Id)!.Value.HasEnded, atMostTicks: 50);
    }

    [Fact]
    public void A_node_that_only_loses_its_link_keeps_its_run()
    {
        TestNode node = _cluster.Follower;
        NodeRunInfo run = RunOf(node);

        _cluster.Leader!.LoseLink(node);
        _cluster.Cut(_cluster.Leader!.Id, node.Id);
        _cluster.Pass(10);
        _cluster.Heal();
        _cluster.Pass(200);

        RunOf(node).ShouldBe(run);
    }

    [Fact]
    public void A_live_process_whose_run_was_ended_opens_a_new_run_and_executes_its_requests_once()
    {
        TestNode node = _cluster.Follower;
        NodeRunInfo run = RunOf(node);
        PendingOperation[] publishes = [.. Enumerable.Range(0, 5).Select(_ => node.Submit(Ask.Publish("orders", "m"u8)))];

        foreach (TestNode other in _cluster.Nodes.Where(other => other != node))
        {
            _cluster.Reject(other, node);
        }

        _cluster.Until(() => RunOf(node).HasEnded, atMostTicks: AtOnceTicks);
        _cluster.Heal();
        _cluster.Until(() => RunOf(node).Id > run.Id && publishes.All(publish => publish.HasEnded));

        publishes.ShouldAllBe(publish => publish.Result.IsDone());
        _cluster.Leader!.Replica.Machine.MessageCount.ShouldBe(publishes.Length);
    }

    /// <param name="leaderChanges">Whether the leader has not seen the new process either. Otherwise its link breaks.</param>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_end_of_an_earlier_process_does_not_end_the_run_of_the_next(bool leaderChanges)
    {
        var cluster = new TestCluster(seed: 96, nodes: 5);
        (TestNode leader, TestNode node) = (cluster.StartAndElect(), cluster.Follower);
        TestNode[] witnesses = [.. cluster.Nodes.Where(each => each != leader && each != node)];
        cluster.Do(node.Id, Ask.Create("orders"));
        node.Kill();
        Array.ForEach(witnesses, witness => cluster.Cut(witness.Id, node.Id));
        node.Start();
        cluster.Until(() => node.Replica.Core.Leader is not null);
        cluster.Do(node.Id, Ask.Create("orders"));
        bool HasRun() => witnesses[0].Replica.Machine.LastRunOf(node.Id) is { HasEnded: false } run
            && run.Nonce == node.Replica.Process;
        cluster.Until(HasRun);

        if (leaderChanges)
        {
            leader.Kill();
        }
        else
        {
            cluster.Reject(leader, node);
        }

        cluster.Pass(10 * AtOnceTicks);
        HasRun().ShouldBeTrue();
        cluster.Until(() => !HasRun());
    }

    [Fact]
    public void After_an_unnoticed_restart_the_new_process_ends_the_previous_run()
    {
        TestNode node = _cluster.Follower;
        NodeRunInfo run = RunOf(node);

        node.Kill(isNoticed: false);
        node.Start();

        _cluster.Until(() => RunOf(node).Id > run.Id, atMostTicks: 50);
    }

    [Fact]
    public void The_run_of_a_removed_node_ends_when_the_node_was_not_heard_for_ten_seconds()
    {
        TestNode removed = _cluster.Follower;

        _cluster.Change(new MemberRemoval(new NodeId(removed.Id)));
        long since = _cluster.NowMs;

        _cluster.Until(() => removed.IsCutOff, atMostTicks: 10);
        _cluster.Until(() => RunOf(removed).HasEnded);
        (_cluster.NowMs - since).ShouldBeInRange(LostMs - 100, LostMs + 500);
    }

    private NodeRunInfo RunOf(TestNode node) => _cluster.Leader!.Replica.Machine.LastRunOf(node.Id)!.Value;
}
