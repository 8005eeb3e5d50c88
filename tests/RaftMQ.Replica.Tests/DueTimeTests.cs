using RaftMQ.Consensus;
using RaftMQ.Queues;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Publishes;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Replica.Tests;

/// <summary>The leader lets log time pass when something is due.</summary>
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

    [Fact, Slow]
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

    private static QueueRequest Delayed(string body, long delayMs) => QueueRequest.Of(
        new Publish(MessageContent.For(QueueName.Of("orders"), Ask.Bytes(body))) { DelayMs = delayMs });
}
