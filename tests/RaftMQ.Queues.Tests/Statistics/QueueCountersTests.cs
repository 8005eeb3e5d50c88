using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Statistics;

namespace RaftMQ.Queues.Tests.Statistics;

/// <summary>The numbers that the overview and the metrics show.</summary>
public sealed class QueueCountersTests
{
    private readonly TestEngine _engine = new();

    [Fact]
    public void Totals_are_the_sums_over_all_queues()
    {
        _engine.Declare("a");
        _engine.Declare("b");
        for (int i = 0; i < 5; i++)
        {
            _engine.Publish("a", "x");
        }

        _engine.Settle(_engine.Receive("a").Single(), SettleOutcome.Accept);
        _engine.Settle(_engine.Receive("a").Single(), SettleOutcome.Reject);
        _engine.Settle(_engine.Receive("a").Single(), SettleOutcome.Release, delayMs: 1_000);
        _engine.Subscribe("b", consumer: 1, prefetch: 1);
        _engine.Publish("b", "x");

        MessageCounts totals = _engine.Engine.Totals();

        (totals.Queues, totals.Consumers, totals.Ready, totals.Held, totals.Delayed, totals.Parked).ShouldBe((2, 1, 2, 1, 1, 1));
        (totals.Counters.Published, totals.Delivered, totals.Counters.Accepted).ShouldBe((6, 4, 1));
        totals.Bytes.ShouldBe(_engine.Engine.MessageBytes);
        _engine.Engine.Counts().Select(queue => queue.Counts.Delivered).ShouldBe([3, 1]);
    }

    [Fact]
    public void Counters_do_not_fall_when_a_queue_is_deleted()
    {
        _engine.Declare("a");
        _engine.Publish("a", "x");
        _engine.Receive("a");

        _engine.Do(new DeleteQueue(QueueName.Of("a")));

        MessageCounts totals = _engine.Engine.Totals();
        (totals.Queues, totals.Held, totals.Counters.Published, totals.Delivered).ShouldBe((0, 0, 1, 1));
    }
}
