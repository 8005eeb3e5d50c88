using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Messages;
using RaftMQ.Queues.Settings;

namespace RaftMQ.Queues.Tests.Consumers;

/// <summary>Who gets which message.</summary>
public sealed class AssignmentTests
{
    private readonly TestEngine _engine = new();

    [Fact]
    public void A_publish_reaches_a_free_consumer_in_the_same_entry()
    {
        _engine.Declare("a");
        ulong consumer = _engine.Subscribe("a", consumer: 1, prefetch: 2);

        _engine.Publish("a", "1");

        _engine.Delivered(consumer).ShouldBe(["1"]);
    }

    [Fact]
    public void A_consumer_gets_no_more_than_its_prefetch()
    {
        _engine.Declare("a");
        PublishMany("a", 5);
        _engine.Subscribe("a", consumer: 1, prefetch: 2);
        _engine.Delivered().ShouldBe(["0", "1"]);

        Delivery first = _engine.Results.Deliveries[0];
        _engine.Settle(first, SettleOutcome.Accept);
        _engine.Delivered().ShouldBe(["2"]);

        _engine.Do(new SetPrefetch(1, 4));
        _engine.Delivered().ShouldBe(["3", "4"]);
    }

    [Fact]
    public void Consumers_take_turns_and_a_higher_priority_goes_first()
    {
        _engine.Declare("a");
        ulong low = _engine.Subscribe("a", consumer: 1, prefetch: 10);
        ulong one = _engine.Subscribe("a", consumer: 2, prefetch: 2, priority: 1);
        ulong other = _engine.Subscribe("a", consumer: 3, prefetch: 2, priority: 1);

        _engine.DoTogether([
            .. Enumerable.Range(0, 6).Select(i => RaftMQ.Queues.Entries.Request.Encode(TestEngine.Message("a", $"{i}"))),
        ]);

        _engine.Results.Deliveries.Select(delivery => delivery.Holder).ShouldBe([one, other, one, other, low, low]);
    }

    [Fact]
    public void Messages_of_a_higher_priority_come_first()
    {
        _engine.Declare("a", QueueSettings.Default with { MaxPriority = 5 });
        foreach (byte priority in new byte[] { 0, 9, 5, 1 })
        {
            _engine.Do(TestEngine.Message("a", $"{priority}") with { Priority = priority });
        }

        _engine.Receive("a", max: 9);

        _engine.Delivered().ShouldBe(["9", "5", "1", "0"], "9 is lowered to 5, and was published earlier");
    }

    [Fact]
    public void A_poison_message_does_not_get_other_messages_parked()
    {
        _engine.Declare("a", QueueSettings.Default with { MaxFailures = 4, RetryDelayMs = 0 });
        PublishMany("a", 10);
        for (uint attempt = 1; _engine.Queue("a").Counters.Accepted < 9; attempt++)
        {
            attempt.ShouldBeLessThan(50U);
            _engine.Subscribe("a", consumer: attempt, prefetch: 10, session: attempt);
            Work(attempt);
        }

        QueueInfo queue = _engine.Queue("a");
        queue.Parked.ShouldBe(1);
        queue.Counters.Accepted.ShouldBe(9);

        // A worker that crashes when it gets to message 0. Each message that is unsettled by then counts a failure.
        void Work(uint session)
        {
            for (Delivery[] work = [.. _engine.Results.Deliveries]; work.Length > 0; work = [.. _engine.Results.Deliveries])
            {
                foreach (Delivery delivery in work)
                {
                    if (_engine.BodyOf(delivery.Message) == "0")
                    {
                        _engine.Do(new EndSession(session));
                        return;
                    }
                }

                foreach (Delivery delivery in work)
                {
                    _engine.Settle(delivery, SettleOutcome.Accept);
                }
            }
        }
    }

    [Fact]
    public void A_suspect_message_waits_a_limited_time_for_an_idle_consumer()
    {
        _engine.Declare("a", QueueSettings.Default with { MaxFailures = 2, RetryDelayMs = 0 });
        _engine.Publish("a", "suspect");
        Delivery delivery = _engine.Receive("a").Single();
        _engine.Publish("a", "other");
        _engine.Subscribe("a", consumer: 1, prefetch: 5);
        _engine.Settle(delivery, SettleOutcome.Fail);
        _engine.Queue("a").Isolated.ShouldBe(1, "the consumer is busy with the other one");

        _engine.Wait(EngineLimits.IsolationMs);

        _engine.Delivered().ShouldBe(["suspect"]);
    }

    [Fact]
    public void Without_subscribed_consumers_a_suspect_waits_until_it_is_taken_alone()
    {
        _engine.Declare("a", QueueSettings.Default with { MaxFailures = 2, RetryDelayMs = 0 });
        _engine.Publish("a", "suspect");
        _engine.Settle(_engine.Receive("a").Single(), SettleOutcome.Fail);
        _engine.Publish("a", "other");

        _engine.Wait(3 * EngineLimits.IsolationMs);

        _engine.Queue("a").Isolated.ShouldBe(1);
        _engine.Receive("a", 5).Length.ShouldBe(1);
        _engine.Queue("a").Isolated.ShouldBe(0);
        _engine.Queue("a").Ready.ShouldBe(1);
    }

    [Fact]
    public void The_next_active_consumer_waits_until_the_first_has_settled()
    {
        _engine.Declare("a", QueueSettings.Default with { Type = QueueType.Quorum, SingleActiveConsumer = true });
        ulong first = _engine.Subscribe("a", consumer: 1, prefetch: 1);
        ulong second = _engine.Subscribe("a", consumer: 2, prefetch: 5, session: 2);
        PublishMany("a", 3);
        Delivery held = _engine.Engine.Messages(QueueName.Of("a")).Where(message => message.Holder == first)
            .Select(message => new Delivery(first, 1, message.Position, message.Message)).Single();
        _engine.Subscribe("a", consumer: 3, prefetch: 5, session: 3, priority: 1);
        _engine.Delivered().ShouldBeEmpty("the old one still holds a message");

        _engine.Settle(held, SettleOutcome.Accept);

        _engine.Results.Deliveries.Select(delivery => delivery.Holder).Distinct().ShouldBe([Holder.Of(_engine.Run, 3)]);
        _engine.Delivered(second).ShouldBeEmpty();
    }

    [Fact]
    public void A_lost_connection_returns_all_in_order_and_counts_failures_only_for_what_was_written()
    {
        _engine.Declare("a", QueueSettings.Default with { MaxFailures = 10 });
        PublishMany("a", 10);
        _engine.Subscribe("a", consumer: 1, prefetch: 10);
        Delivery[] held = [.. _engine.Results.Deliveries];

        _engine.Do(new Cancel(1, ReturnHeld: false));
        _engine.Do(
            new Settle(
                held[0].Queue,
                SettleOutcome.Unseen,
                ReceiptList.Of([.. held.Skip(6).Select(delivery => TestEngine.ReceiptOf(delivery))])));
        _engine.Do(new EndSession(1));

        _engine.Receive("a", max: 10);
        _engine.Delivered().ShouldBe(Enumerable.Range(0, 10).Select(i => $"{i}"));
        _engine.Results.Deliveries.Select(delivery => delivery.Message.Failures).ShouldBe([1, 1, 1, 1, 1, 1, 0, 0, 0, 0]);
    }

    [Fact]
    public void A_settle_over_two_consumers_frees_the_prefetch_of_each()
    {
        _engine.Declare("a");
        PublishMany("a", 6);
        _engine.Subscribe("a", consumer: 1, prefetch: 1);
        Delivery first = _engine.Results.Deliveries.Single();
        _engine.Do(new Cancel(1, ReturnHeld: false));
        ulong next = _engine.Subscribe("a", consumer: 2, prefetch: 2);
        Delivery[] others = [.. _engine.Results.Deliveries];

        _engine.Do(
            new Settle(
                first.Queue,
                SettleOutcome.Accept,
                ReceiptList.Of([.. others.Prepend(first).Select(delivery => TestEngine.ReceiptOf(delivery))])));

        _engine.Delivered(next).ShouldBe(["3", "4"]);
        _engine.Queue("a").Consumers.ShouldBe(1, "the cancelled consumer went with its last message");
    }

    [Fact]
    public void Work_beyond_the_budget_is_done_by_AdvanceTime()
    {
        _engine.Do(
            new ChangeLimits(
                LimitChanges.To(new EngineLimits
                {
                    WorkPerRequest = 3,
                    WorkPerMessage = 0,
                    WorkPerAdvance = 8,
                    WorkPerTurn = 2,
                })));
        _engine.Declare("a");
        _engine.Declare("b");
        PublishMany("a", 10);
        PublishMany("b", 10);
        _engine.Subscribe("a", consumer: 1, prefetch: 10);
        _engine.Delivered().Length.ShouldBe(3);
        _engine.Subscribe("b", consumer: 2, prefetch: 10);
        _engine.Engine.NextAdvanceMs.ShouldBe(0);

        _engine.Wait(0);

        _engine.Queue("a").Ready.ShouldBe(0);
        _engine.Queue("b").Ready.ShouldBe(0);
    }

    [Fact]
    public void A_receive_respects_its_limit_of_bytes_but_gives_one_message_at_least()
    {
        _engine.Declare("a");
        PublishMany("a", 5);
        uint length = _engine.Engine.Messages(QueueName.Of("a")).First().Message.Length;

        _engine.Do(new Receive(QueueName.Of("a"), 5, 1_000) { MaxBytes = 1 }).Received.DeliveryCount.ShouldBe(1);
        _engine.Do(new Receive(QueueName.Of("a"), 5, 1_000) { MaxBytes = 2 * length }).Received.DeliveryCount.ShouldBe(2);
    }

    [Fact]
    public void An_AMQP_get_returns_its_message_when_the_session_ends()
    {
        _engine.Declare("a");
        PublishMany("a", 1);
        _engine.Do(new Receive(QueueName.Of("a"), 1, 0) { Consumer = 1, Session = 4 }).Received.DeliveryCount.ShouldBe(1);
        _engine.Queue("a").Consumers.ShouldBe(1);

        _engine.Do(new EndSession(4));

        _engine.Queue("a").Ready.ShouldBe(1);
        _engine.Queue("a").Consumers.ShouldBe(0);
    }

    private void PublishMany(string queue, int count)
    {
        for (int i = 0; i < count; i++)
        {
            _engine.Publish(queue, $"{i}");
        }
    }
}
