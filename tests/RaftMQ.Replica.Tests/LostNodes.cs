using RaftMQ.Consensus;
using RaftMQ.Queues;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Replica.Tests;

/// <summary>The leader ends the runs of nodes that are lost.</summary>
public sealed class LostNodes
{
    private const int LostMs = 10_000;

    private readonly World _world = new(seed: 95, nodes: 3);

    public LostNodes()
    {
        _world.StartAndElect();
        foreach (WorldNode node in _world.Nodes)
        {
            _world.Do(node.Id, Ask.Create("orders"));
        }
    }

    [Fact]
    public void The_run_of_a_node_ends_after_ten_seconds_of_silence()
    {
        WorldNode silent = _world.Follower;
        _world.Isolate(silent.Id);
        long since = _world.NowMs;

        _world.Until(() => RunOf(silent).HasEnded);

        (_world.NowMs - since).ShouldBeInRange(LostMs, LostMs + 500);
        _world.Nodes.Where(node => node != silent).ShouldAllBe(node => !RunOf(node).HasEnded);
    }

    [Fact]
    public void The_run_of_a_node_ends_at_once_when_its_process_has_ended()
    {
        WorldNode killed = _world.Follower;

        killed.Kill();

        _world.Until(() => RunOf(killed).HasEnded, atMostTicks: 2);
    }

    [Fact]
    public void The_next_leader_ends_the_run_of_a_leader_whose_process_has_ended()
    {
        WorldNode killed = _world.Leader!;

        killed.Kill();

        _world.Until(
            () => _world.Leader is { } next && next.Replica.Machine.LastRunOf(killed.Id)!.Value.HasEnded, atMostTicks: 50);
    }

    [Fact]
    public void A_node_that_only_loses_its_link_keeps_its_run()
    {
        WorldNode node = _world.Follower;
        RunInfo run = RunOf(node);

        _world.Leader!.LoseLink(node);
        _world.Cut(_world.Leader!.Id, node.Id);
        _world.Pass(10);
        _world.Heal();
        _world.Pass(200);

        RunOf(node).ShouldBe(run);
    }

    [Fact]
    public void A_live_process_whose_run_was_ended_opens_a_new_run_and_carries_out_its_requests_once()
    {
        WorldNode node = _world.Follower;
        RunInfo run = RunOf(node);
        PendingOperation[] publishes = [.. Enumerable.Range(0, 5).Select(_ => node.Submit(Ask.Publish("orders", "m"u8)))];

        _world.Leader!.LoseLink(node);
        _world.Leader!.Handle(new ProcessEndedInput(node.Replica.Identity.Server));
        _world.Cut(_world.Leader!.Id, node.Id);
        _world.Until(() => RunOf(node).HasEnded, atMostTicks: 10);
        _world.Heal();
        _world.Until(() => RunOf(node).Number > run.Number && publishes.All(publish => publish.HasEnded));

        publishes.ShouldAllBe(publish => publish.Result.IsDone());
        _world.Leader!.Replica.Machine.MessageCount.ShouldBe(publishes.Length);
    }

    [Fact]
    public void After_an_unnoticed_restart_the_new_process_ends_the_previous_run()
    {
        WorldNode node = _world.Follower;
        RunInfo run = RunOf(node);

        node.Kill(isNoticed: false);
        node.Start();

        _world.Until(() => RunOf(node).Number > run.Number, atMostTicks: 50);
    }

    [Fact]
    public void The_run_of_a_removed_node_ends()
    {
        WorldNode removed = _world.Follower;

        _world.Change(new MemberRemoval(new NodeId(removed.Id)));

        _world.Until(() => RunOf(removed).HasEnded, atMostTicks: LostMs / 20);
    }

    private RunInfo RunOf(WorldNode node) => _world.Leader!.Replica.Machine.LastRunOf(node.Id)!.Value;
}
