using RaftMQ.Consensus;
using RaftMQ.Queues;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Operations;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Replica.Tests;

/// <summary>The leader lets log time pass when something is due. Log time follows the clocks of a majority.</summary>
public sealed class DueTimeTests
{
    private const int HourMs = 3_600_000;

    private readonly TestCluster _cluster = new(seed: 95, nodes: 3);

    public DueTimeTests()
    {
        _cluster.StartAndElect();
        _cluster.Do(1, Ask.Create("orders"));
        _cluster.Pass(100);
    }

    [Fact]
    public void A_delayed_message_reaches_a_waiting_pop_at_its_time()
    {
        PendingOperation poll = _cluster.Submit(2, Ask.Pop("orders") with { WaitMs = 20_000 });
        _cluster.Do(1, Delayed("later", delayMs: 3_000));

        _cluster.Pass(290);
        poll.HasEnded.ShouldBeFalse();
        _cluster.Pass(20);

        poll.Result.Text().ShouldBe("later");
    }

    [Fact]
    public void Nothing_is_proposed_while_nothing_is_due()
    {
        _cluster.Do(1, Delayed("much later", delayMs: HourMs));
        LogPosition last = _cluster.Leader!.Replica.Core.Log.Last;

        _cluster.Pass(1_000);

        _cluster.Leader!.Replica.Core.Log.Last.ShouldBe(last);
    }

    [Fact]
    public void Only_one_entry_that_advances_time_is_in_progress()
    {
        _cluster.Do(1, Delayed("later", delayMs: 100));
        TestNode leader = _cluster.Leader!;
        LogIndex last = leader.Replica.Core.Log.Last.Index;
        foreach (TestNode node in _cluster.Nodes)
        {
            node.DiskIsHeld = true;
        }

        _cluster.Pass(80);

        leader.Replica.Core.Log.Last.Index.ShouldBe(last.Next);
    }

    /// <summary>For instance after a night without power.</summary>
    [Fact]
    public void Log_time_jumps_to_the_time_of_a_majority()
    {
        long before = LogTimeMs();
        TestNode[] followers = [.. _cluster.Nodes.Where(node => node != _cluster.Leader)];

        followers[0].WallAheadMs = 8 * HourMs;
        _cluster.Pass(300);
        (LogTimeMs() - before).ShouldBeInRange(2_900, 6_100, "one wrong clock changes nothing");

        followers[1].WallAheadMs = 5 * HourMs;
        _cluster.Pass(200);
        (LogTimeMs() - before).ShouldBeInRange(5 * HourMs, (5 * HourMs) + 10_000, "two clocks have reached this time");
    }

    [Fact]
    public void Messages_that_became_due_while_all_nodes_were_down_are_ready_seconds_after_the_election()
    {
        const int Messages = 20_000;
        for (int i = 0; i < Messages; i++)
        {
            _cluster.Submit(1, Delayed("later", delayMs: HourMs));
        }

        _cluster.Until(() => _cluster.Nodes.All(node => node.Replica.Machine.MessageCount == Messages));
        foreach (TestNode node in _cluster.Nodes)
        {
            node.Kill();
            node.WallAheadMs = 2 * HourMs;
        }

        TestNode leader = _cluster.StartAndElect();
        _cluster.Pass(300);

        leader.Replica.Machine.FindQueue(QueueName.Of("orders"))!.Ready.ShouldBe(Messages);
    }

    [Fact]
    public void Clocks_beyond_the_range_of_log_time_do_not_count()
    {
        long before = LogTimeMs();

        foreach (TestNode node in _cluster.Nodes)
        {
            node.WallAheadMs = Message.MaxTimeMs;
        }

        _cluster.Pass(200);

        (LogTimeMs() - before).ShouldBeLessThan(10_000);
    }

    [Fact]
    public void The_clock_of_a_node_that_no_longer_responds_does_not_count()
    {
        long before = LogTimeMs();
        TestNode leader = _cluster.Leader!;
        TestNode gone = _cluster.Follower;
        gone.WallAheadMs = 8 * HourMs;
        _cluster.Pass(200);
        _cluster.Isolate(gone.Id);
        _cluster.Pass(600);

        leader.WallAheadMs = 8 * HourMs;
        _cluster.Pass(100);

        (LogTimeMs() - before).ShouldBeLessThan(20_000);
    }

    private static QueueRequest Delayed(string body, long delayMs) => QueueRequest.Of(
        new Publish(MessageContent.For(QueueName.Of("orders"), Ask.Bytes(body))) { DelayMs = delayMs });

    /// <summary>The log time of a new entry.</summary>
    private long LogTimeMs()
    {
        _cluster.Do(_cluster.Leader!.Id, Ask.Create("orders"));
        return _cluster.Leader!.Replica.Machine.LastTimeMs;
    }
}
