using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Settings;

namespace RaftMQ.Queues.Tests.Consumers;

/// <summary>Consumers with <see cref="PrefetchMode.Credit"/>, in a quorum queue.</summary>
public sealed class CreditTests
{
    private static readonly QueueSettings Quorum = new() { Type = QueueType.Quorum };

    private readonly TestEngine _engine = new();

    [Fact]
    public void Credit_counts_deliveries_and_a_settlement_gives_none()
    {
        Fill(Quorum, "1", "2", "3", "4");
        Subscribe(consumer: 1, credit: 0);
        _engine.Delivered().ShouldBeEmpty();

        Set(PrefetchMode.More, 1);
        _engine.Settle(_engine.Results.Deliveries.Single(), SettleOutcome.Accept);
        _engine.Delivered().ShouldBeEmpty();

        Set(PrefetchMode.More, 2);
        _engine.Delivered().ShouldBe(["2", "3"]);
    }

    [Fact]
    public void A_consumer_without_credit_leaves_its_messages_to_a_lower_priority()
    {
        Fill(Quorum);
        Subscribe(consumer: 1, credit: 0, priority: 5);
        ulong other = _engine.Subscribe("jobs", consumer: 2, prefetch: 1);

        _engine.Publish("jobs", "1");

        _engine.Delivered(other).ShouldBe(["1"]);
    }

    [Fact]
    public void A_single_active_consumer_without_credit_stays_active_and_the_length_limit_holds()
    {
        Fill(Quorum with { SingleActiveConsumer = true, MaxMessages = 1, Overflow = QueueOverflow.DropOldest });
        Subscribe(consumer: 1, credit: 0);
        Subscribe(consumer: 2, credit: 5);

        _engine.Publish("jobs", "1");
        _engine.Publish("jobs", "2");
        Set(PrefetchMode.More, 5);

        _engine.Delivered().ShouldBe(["2"]);
    }

    [Fact]
    public void A_grant_that_one_request_cannot_deliver_is_delivered_by_later_entries()
    {
        FillAboveWorkOfOneRequest();

        Set(PrefetchMode.More, 4);
        _engine.Queue("jobs").Held.ShouldBe(2);
        _engine.Wait(0);

        _engine.Queue("jobs").Held.ShouldBe(4);
    }

    [Fact]
    public void A_drain_says_whether_it_must_be_repeated_and_leaves_no_credit()
    {
        FillAboveWorkOfOneRequest();

        Set(PrefetchMode.Drain, 1).Drained.ShouldBe(new Drained(1, MayHaveMore: true));
        Set(PrefetchMode.Drain, 9).Drained.ShouldBe(new Drained(2, MayHaveMore: true));
        Set(PrefetchMode.Drain, 1);
        Set(PrefetchMode.Drain, 9).Drained.ShouldBe(new Drained(1, MayHaveMore: false));

        _engine.Publish("jobs", "late");
        _engine.Delivered().ShouldBeEmpty();
    }

    private void FillAboveWorkOfOneRequest()
    {
        _engine.Do(new ChangeLimits(new LimitChanges().Set(EngineLimit.WorkPerRequest, 2)));
        Fill(Quorum, "1", "2", "3", "4", "5");
        Subscribe(consumer: 1, credit: 0);
    }

    private void Fill(QueueSettings settings, params string[] bodies)
    {
        _engine.Declare("jobs", settings);
        Array.ForEach(bodies, body => _engine.Publish("jobs", body));
    }

    private void Subscribe(uint consumer, int credit, long priority = 0) => _engine.Do(
        new Subscribe(QueueName.Of("jobs"), consumer, Session: 1, credit) { Mode = PrefetchMode.Credit, Priority = priority });

    private RequestResult Set(PrefetchMode mode, int messages) => _engine.Do(new SetPrefetch(1, messages) { Mode = mode });
}
