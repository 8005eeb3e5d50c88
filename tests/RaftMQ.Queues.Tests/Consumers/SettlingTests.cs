using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.Statistics;

namespace RaftMQ.Queues.Tests.Consumers;

/// <summary>What happens to a delivered message, and to its receipt.</summary>
public sealed class SettlingTests
{
    private const long Lease = 30_000;
    private static readonly QueueSettings NoDelay = new() { RetryDelayMs = 0 };

    private readonly TestEngine _engine = new();

    [Fact]
    public void An_accepted_message_is_gone()
    {
        _engine.Declare("a");
        _engine.Publish("a", "1");

        Delivery delivery = _engine.Receive("a").ShouldHaveSingleItem();
        _engine.BodyOf(delivery.Message).ShouldBe("1");
        _engine.Settle(delivery, SettleOutcome.Accept).ShouldBe(SettleResult.Done);

        _engine.Settle(delivery, SettleOutcome.Accept).ShouldBe(SettleResult.Gone);
        _engine.Queue("a").Counters.ShouldBe(new QueueCounters { Published = 1, [Departure.Accepted] = 1 });
    }

    [Fact]
    public void A_receipt_of_a_receive_never_settles_what_a_consumer_holds()
    {
        uint queue = _engine.Declare("a");
        _engine.Publish("a", "1");
        _engine.Subscribe("a", consumer: 1, prefetch: 1);
        var accept = new Settle(queue, SettleOutcome.Accept, ReceiptList.Of(TestEngine.ReceiptOf(_engine.Results.Deliveries[0])));

        _engine.Do(new Transaction([accept with { IsOfReceive = true }], [])).Refusal.ShouldBe(Refusal.StaleReceipt);
        _engine.Do(accept with { IsOfReceive = true });

        _engine.Results.Settled.ShouldBe([SettleResult.Stale]);
    }

    [Fact]
    public void A_lease_ends_and_the_late_holder_still_accepts_while_nobody_else_has_had_the_message()
    {
        _engine.Declare("a");
        _engine.Publish("a", "1");
        Delivery delivery = _engine.Receive("a", leaseMs: Lease).Single();

        _engine.Wait(Lease);
        _engine.Queue("a").Held.ShouldBe(0);

        _engine.Settle(delivery, SettleOutcome.Accept).ShouldBe(SettleResult.Done);
        _engine.Queue("a").Counters.Accepted.ShouldBe(1);
    }

    [Fact]
    public void One_delivery_counts_one_failure_at_most()
    {
        _engine.Declare("a");
        _engine.Publish("a", "1");
        Delivery delivery = _engine.Receive("a", leaseMs: Lease).Single();
        _engine.Wait(Lease);

        _engine.Settle(delivery, SettleOutcome.Fail).ShouldBe(SettleResult.Stale);

        _engine.Wait(Lease);
        _engine.Receive("a").ShouldHaveSingleItem().Message.Failures.ShouldBe(1);
    }

    [Fact]
    public void A_lease_ends_and_the_next_holder_keeps_the_message_against_a_late_accept()
    {
        _engine.Declare("a", NoDelay);
        _engine.Publish("a", "1");
        Delivery first = _engine.Receive("a", leaseMs: Lease).Single();
        _engine.Subscribe("a", consumer: 1, prefetch: 1);

        _engine.Wait(Lease);
        Delivery second = _engine.Results.Deliveries.ShouldHaveSingleItem(
            "the entry that ends the lease hands the message out again");

        _engine.Settle(first, SettleOutcome.Accept).ShouldBe(SettleResult.Stale);
        _engine.Settle(second, SettleOutcome.Accept).ShouldBe(SettleResult.Done);
        second.Message.IsRedelivered.ShouldBeTrue();
    }

    [Fact]
    public void A_released_message_cannot_be_extended_or_accepted_with_the_old_receipt()
    {
        _engine.Declare("a");
        _engine.Publish("a", "1");
        Delivery delivery = _engine.Receive("a").Single();
        _engine.Settle(delivery, SettleOutcome.Release).ShouldBe(SettleResult.Done);

        _engine.Settle(delivery, SettleOutcome.Extend, Lease).ShouldBe(SettleResult.Stale);
        _engine.Settle(delivery, SettleOutcome.Accept).ShouldBe(SettleResult.Stale);

        _engine.Queue("a").Ready.ShouldBe(1);
    }

    [Fact]
    public void An_extended_lease_ends_later()
    {
        _engine.Declare("a");
        _engine.Publish("a", "1");
        Delivery delivery = _engine.Receive("a", leaseMs: Lease).Single();
        _engine.Wait(Lease - 1);
        _engine.Settle(delivery, SettleOutcome.Extend, Lease).ShouldBe(SettleResult.Done);

        _engine.Wait(Lease - 1);
        _engine.Queue("a").Held.ShouldBe(1);

        _engine.Wait(1);
        _engine.Queue("a").Held.ShouldBe(0);
    }

    [Fact]
    public void A_returned_message_goes_back_to_its_place()
    {
        _engine.Declare("a");
        _engine.Publish("a", "1");
        _engine.Publish("a", "2");
        _engine.Publish("a", "3");
        Delivery[] received = _engine.Receive("a", max: 2);
        _engine.Settle(received[1], SettleOutcome.Release);
        _engine.Settle(received[0], SettleOutcome.Unseen);

        _engine.Receive("a", max: 3);

        _engine.Delivered().ShouldBe(["1", "2", "3"]);
        _engine.Results.Deliveries.Select(delivery => delivery.Message.IsRedelivered).ShouldBe([false, true, false]);
        _engine.Results.Deliveries.Select(delivery => delivery.Message.DeliveryCount).ShouldBe([2, 2, 1]);
    }

    [Fact]
    public void The_receipt_of_a_delivery_that_counted_as_lost_does_not_fit_the_next_delivery()
    {
        _engine.Declare("a", NoDelay);
        _engine.Publish("a", "1");
        Delivery first = _engine.Receive("a").Single();
        _engine.Settle(first, SettleOutcome.Unseen);
        _engine.Receive("a", leaseMs: Lease).ShouldHaveSingleItem();
        _engine.Wait(Lease);

        _engine.Settle(first, SettleOutcome.Accept).ShouldBe(SettleResult.Stale);

        _engine.Queue("a").Ready.ShouldBe(1);
    }

    [Fact]
    public void Delays_grow_with_each_failure_until_the_message_is_parked()
    {
        _engine.Declare(
            "a",
            QueueSettings.Default with
            {
                MaxFailures = 3,
                RetryDelayMs = 1_000,
                RetryFactor = 10,
                MaxRetryDelayMs = 5_000,
            });
        _engine.Publish("a", "1");
        _engine.Settle(_engine.Receive("a").Single(), SettleOutcome.Fail);
        _engine.Wait(999);
        _engine.Queue("a").Delayed.ShouldBe(1, "jitter never shortens a delay");
        _engine.Wait(251);

        _engine.Settle(_engine.Receive("a").Single(), SettleOutcome.Fail);
        _engine.Wait(4_999);
        _engine.Queue("a").Delayed.ShouldBe(1, "the second delay is longer");
        _engine.Wait(1);

        _engine.Settle(_engine.Receive("a").Single(), SettleOutcome.Fail);
        _engine.Queue("a").Parked.ShouldBe(1);
        _engine.Receive("a").ShouldBeEmpty();
    }

    [Fact]
    public void The_default_maximum_does_not_cut_a_factor_that_was_set()
    {
        _engine.Declare("a", QueueSettings.Default with { MaxFailures = 0, RetryDelayMs = 300_000, RetryFactor = 10 });
        _engine.Publish("a", "1");

        // The last delays are at the limit of ten years.
        for (int failures = 0; failures < 8; failures++)
        {
            long delayMs = (long)Math.Min(300_000 * Math.Pow(10, failures), EngineLimits.MaxDelayMs);
            _engine.Settle(_engine.Receive("a").Single(), SettleOutcome.Fail);
            _engine.Wait(delayMs - 1);
            _engine.Queue("a").Delayed.ShouldBe(1);
            _engine.Wait((delayMs / 4) + 1);
            _engine.Queue("a").Ready.ShouldBe(1);
        }
    }

    [Fact]
    public void The_delay_of_the_client_overrides_that_of_the_queue()
    {
        _engine.Declare("a");
        _engine.Publish("a", "1");
        _engine.Settle(_engine.Receive("a").Single(), SettleOutcome.Fail, delayMs: 0);

        _engine.Receive("a").ShouldHaveSingleItem().Message.Failures.ShouldBe(1);
    }

    [Fact]
    public void A_redriven_message_starts_again_in_its_old_place()
    {
        _engine.Declare("a", NoDelay);
        _engine.Publish("a", "1");
        _engine.Publish("a", "2");
        _engine.Settle(_engine.Receive("a").Single(), SettleOutcome.Reject);
        _engine.Queue("a").Parked.ShouldBe(1);

        _engine.Do(new RedriveQueue(QueueName.Of("a"))).Purged.Messages.ShouldBe(1);

        _engine.Receive("a", max: 2).Select(delivery => delivery.Message.Failures).ShouldBe([0, 0]);
        _engine.Delivered().ShouldBe(["1", "2"]);
    }

    [Fact]
    public void A_purge_goes_on_where_it_stopped_and_spares_newer_messages()
    {
        _engine.Do(new ChangeLimits(new LimitChanges().Set(EngineLimit.MaxMessagesPerPurge, 2)));
        _engine.Declare("a", QueueSettings.Default with { MaxPriority = 2 });
        for (int i = 0; i < 5; i++)
        {
            _engine.Do(TestEngine.Message("a", $"{i}") with { Priority = (byte)(i % 3), DelayMs = i % 2 });
        }

        RequestResult result = _engine.Do(new PurgeQueue(QueueName.Of("a")));
        result.Purged.Messages.ShouldBe(2);
        _engine.Publish("a", "new");
        int purged = result.Purged.Messages;
        while (!result.Purged.IsComplete)
        {
            result = _engine.Do(
                new PurgeQueue(QueueName.Of("a")) { QueueId = result.Purged.QueueId, Below = result.Purged.ContinueBelow });
            purged += result.Purged.Messages;
        }

        purged.ShouldBe(5);
        _engine.Receive("a");
        _engine.Delivered().ShouldBe(["new"]);
    }

    [Fact]
    public void A_receipt_of_a_deleted_queue_does_not_fit_its_successor()
    {
        _engine.Declare("a");
        _engine.Publish("a", "old");
        Delivery old = _engine.Receive("a").Single();
        _engine.Do(new DeleteQueue(QueueName.Of("a"))).QueueDeleted.Messages.ShouldBe(1);
        _engine.Declare("a");
        _engine.Publish("a", "new");
        Delivery successor = _engine.Receive("a").Single();
        successor.Position.ShouldBe(old.Position);

        _engine.Settle(old, SettleOutcome.Accept).ShouldBe(SettleResult.Gone);

        _engine.Queue("a").Held.ShouldBe(1);
    }

    [Fact]
    public void A_message_that_is_removed_at_its_deadline_is_never_delivered_twice()
    {
        _engine.Declare("a");
        _engine.Publish("a", "1");
        _engine.Do(new Receive(QueueName.Of("a"), 1, Lease) { RemoveAtDeadline = true }).Received.DeliveryCount.ShouldBe(1);

        _engine.Wait(Lease);

        _engine.Queue("a").Counters[Departure.Accepted].ShouldBe(1);
        _engine.Receive("a").ShouldBeEmpty();
    }
}
