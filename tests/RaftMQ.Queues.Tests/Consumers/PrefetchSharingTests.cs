using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Results;

namespace RaftMQ.Queues.Tests.Consumers;

/// <summary>Consumers that share a prefetch.</summary>
public sealed class PrefetchSharingTests
{
    private const uint Pool = 9;

    private readonly TestEngine _engine = new();
    private uint _lastConsumer;

    [Fact]
    public void A_full_pool_leaves_the_messages_of_its_other_queues_to_other_consumers()
    {
        Fill("a", 1);
        Fill("b", 1);
        Join("a").ShouldBe(["a0"]);

        Join("b").ShouldBeEmpty();

        Join("b", pool: Pool + 1).ShouldBe(["b0"]);
    }

    [Fact]
    public void The_queues_of_a_pool_take_turns_and_an_empty_queue_passes_its_turn_on()
    {
        Fill("a", 4);
        Fill("b", 1);
        Fill("c", 2);
        Join("a");
        Delivery held = _engine.Results.Deliveries.Single();
        Join("b");
        Join("c");

        List<string> bodies = [];
        for (int i = 0; i < 6; i++)
        {
            _engine.Settle(held, SettleOutcome.Accept);
            held = _engine.Results.Deliveries.ShouldHaveSingleItem();
            bodies.Add(_engine.BodyOf(held.Message));
        }

        bodies.ShouldBe(["b0", "c0", "a1", "c1", "a2", "a3"]);
    }

    [Fact]
    public void A_new_limit_applies_to_the_running_consumers()
    {
        Fill("a", 5);
        Join("a");
        Delivery first = _engine.Results.Deliveries.Single();

        _engine.Do(new SharePrefetch(Pool, 3));
        _engine.Delivered().ShouldBe(["a1", "a2"]);

        _engine.Do(new SharePrefetch(Pool, 2));
        _engine.Settle(first, SettleOutcome.Accept);
        _engine.Delivered().ShouldBeEmpty();

        _engine.Do(new SharePrefetch(Pool, 0));
        _engine.Delivered().ShouldBe(["a3", "a4"]);
    }

    [Fact]
    public void A_running_consumer_joins_with_the_messages_that_it_holds()
    {
        Fill("a", 1);
        Fill("b", 2);
        _engine.Subscribe("a", ++_lastConsumer, prefetch: 5);

        _engine.Do(new SharePrefetch(Pool, 2) { Consumer = _lastConsumer });

        Join("b", limit: 2).ShouldBe(["b0"]);
    }

    [Fact]
    public void The_messages_of_a_cancelled_consumer_count_until_their_queue_is_deleted()
    {
        Fill("a", 1);
        Fill("b", 1);
        Join("a");
        _engine.Do(new Cancel(_lastConsumer, ReturnHeld: false));
        Join("b").ShouldBeEmpty();

        _engine.Do(new DeleteQueue(QueueName.Of("a")));

        _engine.Delivered().ShouldBe(["b0"]);
    }

    [Fact]
    public void A_consumer_without_acknowledgements_waits_for_a_full_pool_but_does_not_fill_it()
    {
        Fill("a", 1);
        Fill("b", 3);
        Join("a");
        Delivery held = _engine.Results.Deliveries.Single();
        Join("b", autoAck: true).ShouldBeEmpty();

        _engine.Settle(held, SettleOutcome.Accept);

        _engine.Delivered().ShouldBe(["b0", "b1", "b2"]);
    }

    [Fact]
    public void The_work_of_an_acknowledgement_does_not_grow_with_the_pool()
    {
        Fill("a", 3);
        Join("a");
        Delivery held = _engine.Results.Deliveries.Single();
        Join("a");
        _engine.Settle(held, SettleOutcome.Accept);
        (held, long work) = (_engine.Results.Deliveries.Single(), _engine.Results.Work);
        for (int i = 0; i < 50; i++)
        {
            Join("a");
        }

        _engine.Settle(held, SettleOutcome.Accept);

        (_engine.Results.Deliveries.Count, _engine.Results.Work).ShouldBe((1, work));
    }

    private void Fill(string queue, int messages)
    {
        _engine.Declare(queue);
        for (int i = 0; i < messages; i++)
        {
            _engine.Publish(queue, $"{queue}{i}");
        }
    }

    /// <summary>Subscribes a new consumer, and returns the bodies that it gets at once.</summary>
    private string[] Join(string queue, int limit = 1, uint pool = Pool, bool autoAck = false)
    {
        var subscribe = new Subscribe(QueueName.Of(queue), ++_lastConsumer, Session: 1, Subscribe.MaxPrefetch);
        _engine.Do(subscribe with { Pool = pool, PoolLimit = limit, AutoAck = autoAck }).Refusal.ShouldBe(Refusal.None);
        return _engine.Delivered();
    }
}
