using RaftMQ.Consensus;
using RaftMQ.Queues;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Operations;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Replica.Tests;

/// <summary>
/// The leader lets log time pass when something is due. Log time follows the clocks of a majority.
/// </summary>
public sealed class DueTimes
{
    private const int HourMs = 3_600_000;

    private readonly World _world = new(seed: 95, nodes: 3);

    public DueTimes()
    {
        _world.StartAndElect();
        _world.Do(1, Ask.Create("orders"));
        _world.Pass(100);
    }

    [Fact]
    public void A_delayed_message_reaches_a_waiting_pop_at_its_time()
    {
        PendingOperation poll = _world.Submit(2, Ask.Pop("orders") with { WaitMs = 20_000 });
        _world.Do(1, Delayed("later", delayMs: 3_000));

        _world.Pass(290);
        poll.HasEnded.ShouldBeFalse();
        _world.Pass(20);

        poll.Result.Text().ShouldBe("later");
    }

    [Fact]
    public void Nothing_is_proposed_while_nothing_is_due()
    {
        _world.Do(1, Delayed("much later", delayMs: HourMs));
        LogPosition last = _world.Leader!.Replica.Core.Log.Last;

        _world.Pass(1_000);

        _world.Leader!.Replica.Core.Log.Last.ShouldBe(last);
    }

    [Fact]
    public void Only_one_entry_that_advances_time_is_in_progress()
    {
        _world.Do(1, Delayed("later", delayMs: 100));
        WorldNode leader = _world.Leader!;
        LogIndex last = leader.Replica.Core.Log.Last.Index;
        foreach (WorldNode node in _world.Nodes)
        {
            node.DiskIsHeld = true;
        }

        _world.Pass(80);

        leader.Replica.Core.Log.Last.Index.ShouldBe(last.Next);
    }

    /// <summary>For instance after a night without power.</summary>
    [Fact]
    public void Log_time_jumps_to_the_time_of_a_majority()
    {
        long before = LogTimeMs();
        WorldNode[] followers = [.. _world.Nodes.Where(node => node != _world.Leader)];

        followers[0].WallAheadMs = 8 * HourMs;
        _world.Pass(300);
        (LogTimeMs() - before).ShouldBeInRange(2_900, 6_100, "one wrong clock changes nothing");

        followers[1].WallAheadMs = 5 * HourMs;
        _world.Pass(200);
        (LogTimeMs() - before).ShouldBeInRange(5 * HourMs, (5 * HourMs) + 10_000, "two clocks have reached this time");
    }

    [Fact]
    public void Messages_that_became_due_while_all_nodes_were_down_are_ready_seconds_after_the_election()
    {
        const int Messages = 20_000;
        for (int i = 0; i < Messages; i++)
        {
            _world.Submit(1, Delayed("later", delayMs: HourMs));
        }

        _world.Until(() => _world.Nodes.All(node => node.Replica.Machine.MessageCount == Messages));
        foreach (WorldNode node in _world.Nodes)
        {
            node.Kill();
            node.WallAheadMs = 2 * HourMs;
        }

        WorldNode leader = _world.StartAndElect();
        _world.Pass(300);

        leader.Replica.Machine.FindQueue(QueueName.Of("orders"))!.Ready.ShouldBe(Messages);
    }

    [Fact]
    public void Clocks_beyond_the_range_of_log_time_do_not_count()
    {
        long before = LogTimeMs();

        foreach (WorldNode node in _world.Nodes)
        {
            node.WallAheadMs = Message.MaxTimeMs;
        }

        _world.Pass(200);

        (LogTimeMs() - before).ShouldBeLessThan(10_000);
    }

    [Fact]
    public void The_clock_of_a_node_that_no_longer_answers_does_not_count()
    {
        long before = LogTimeMs();
        WorldNode leader = _world.Leader!;
        WorldNode gone = _world.Follower;
        gone.WallAheadMs = 8 * HourMs;
        _world.Pass(200);
        _world.Isolate(gone.Id);
        _world.Pass(600);

        leader.WallAheadMs = 8 * HourMs;
        _world.Pass(100);

        (LogTimeMs() - before).ShouldBeLessThan(20_000);
    }

    private static QueueRequest Delayed(string body, long delayMs) => QueueRequest.Of(
        new Publish(MessageContent.For(QueueName.Of("orders"), Ask.Bytes(body))) { DelayMs = delayMs });

    /// <summary>The log time of a new entry.</summary>
    private long LogTimeMs()
    {
        _world.Do(_world.Leader!.Id, Ask.Create("orders"));
        return _world.Leader!.Replica.Machine.LastTimeMs;
    }
}
