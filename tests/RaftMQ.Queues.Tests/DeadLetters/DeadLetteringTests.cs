using System.Text;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.DeadLetters;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Exchanges;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Messages;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.Statistics;

namespace RaftMQ.Queues.Tests.DeadLetters;

/// <summary>What happens to dead-lettered messages.</summary>
public sealed class DeadLetteringTests
{
    private readonly TestEngine _engine = new();

    [Fact]
    public void A_rejected_message_goes_to_the_target_and_says_where_it_was()
    {
        _engine.Declare("dead");
        _engine.Declare("work", QueueSettings.Default with { DeadLetters = DeadLetterTarget.Queue("dead") });
        _engine.Publish("work", "1");

        _engine.Settle(_engine.Receive("work").Single(), SettleOutcome.Reject).ShouldBe(SettleResult.Done);

        (_engine.Queue("work").Counters[Departure.DeadLettered], _engine.Queue("work").Bytes).ShouldBe((1, 0));
        Delivery delivery = _engine.Receive("dead").ShouldHaveSingleItem();
        _engine.BodyOf(delivery.Message).ShouldBe("1");
        Death death = delivery.Origin!.Deaths.ShouldHaveSingleItem();
        (death.Queue.ToString(), death.Reason, death.Count).ShouldBe(("work", DeathReason.Rejected, 1));
    }

    [Fact]
    public void A_message_that_failed_too_often_goes_to_the_target()
    {
        _engine.Declare("dead");
        _engine.Declare("work", QueueSettings.Default with { MaxFailures = 1, DeadLetters = DeadLetterTarget.Queue("dead") });
        _engine.Publish("work", "1");

        _engine.Settle(_engine.Receive("work").Single(), SettleOutcome.Fail);

        (_engine.Queue("work").Parked, _engine.Queue("dead").Ready).ShouldBe((0, 1));
    }

    [Fact]
    public void Expired_messages_go_to_the_target()
    {
        _engine.Declare("dead");
        _engine.Declare(
            "work", QueueSettings.Default with { TimeToLiveMs = 1_000, DeadLetters = DeadLetterTarget.Queue("dead") });
        _engine.Publish("work", "1");

        _engine.Wait(1_001);

        _engine.Queue("dead").Ready.ShouldBe(1);
        _engine.Queue("work").Counters[Departure.Expired].ShouldBe(0, "it has not disappeared");
    }

    /// <summary>A queue for retries: rejected messages come back after a while.</summary>
    [Fact]
    public void A_rejected_message_may_follow_a_cycle_of_dead_letter_queues()
    {
        _engine.Declare(
            "retry", QueueSettings.Default with { TimeToLiveMs = 1_000, DeadLetters = DeadLetterTarget.Queue("work") });
        _engine.Declare("work", QueueSettings.Default with { DeadLetters = DeadLetterTarget.Queue("retry") });
        _engine.Publish("work", "1");
        for (int i = 1; i <= 3; i++)
        {
            _engine.Settle(_engine.Receive("work").Single(), SettleOutcome.Reject);
            _engine.Queue("retry").Ready.ShouldBe(1);
            _engine.Wait(1_001);
            _engine.Queue("work").Ready.ShouldBe(1);
        }

        Origin origin = _engine.Receive("work").Single().Origin!;
        origin.Deaths.Select(death => (death.Queue.ToString(), death.Count)).ShouldBe([("retry", 3), ("work", 3)]);
    }

    [Fact]
    public void A_message_that_only_expires_does_not_follow_a_cycle()
    {
        _engine.Declare("a", QueueSettings.Default with { TimeToLiveMs = 10, DeadLetters = DeadLetterTarget.Queue("b") });
        _engine.Declare("b", QueueSettings.Default with { TimeToLiveMs = 10, DeadLetters = DeadLetterTarget.Queue("a") });
        _engine.Publish("a", "1");

        _engine.Wait(11);
        _engine.Wait(11);
        _engine.Wait(11);

        _engine.Queue("b").Parked.ShouldBe(1);
    }

    [Theory]
    [InlineData("nowhere", 10)]
    [InlineData("full", 0)]
    public void A_dead_letter_without_a_target_is_parked(string target, int maxMessages)
    {
        _engine.Declare("full", QueueSettings.Default with { MaxMessages = maxMessages });
        _engine.Declare("work", QueueSettings.Default with { DeadLetters = DeadLetterTarget.Queue(target) });
        _engine.Publish("work", "1");

        _engine.Settle(_engine.Receive("work").Single(), SettleOutcome.Discard);

        _engine.Queue("work").Parked.ShouldBe(1);
        _engine.Do(new RedriveQueue(QueueName.Of("work"))).Purged.Messages.ShouldBe(1);
        _engine.Receive("work").ShouldHaveSingleItem();
    }

    [Theory]
    [InlineData(DeadLetterStrategy.AtMostOnce, 0)]
    [InlineData(DeadLetterStrategy.Park, 1)]
    public void A_classic_queue_parks_a_discarded_message_if_it_was_asked_to(DeadLetterStrategy strategy, int parked)
    {
        _engine.Declare("work", EffectiveSettings.DefaultsOf(QueueType.Classic) with { DeadLetterStrategy = strategy });
        _engine.Publish("work", "1");

        _engine.Settle(_engine.Receive("work").Single(), SettleOutcome.Discard);

        _engine.Queue("work").Parked.ShouldBe(parked);
    }

    [Fact]
    public void The_routing_key_is_kept_if_the_target_has_none()
    {
        _engine.Declare("dead");
        _engine.Declare(
            "work", QueueSettings.Default with { DeadLetters = new DeadLetterTarget(Utf8Text.Of("amq.topic"), null) });
        _engine.Do(new Bind(0, Utf8Text.Of("amq.direct"), Utf8Text.Of("work"), Utf8Text.Of("orders.new")));
        _engine.Do(new Bind(0, Utf8Text.Of("amq.topic"), Utf8Text.Of("dead"), Utf8Text.Of("orders.*")));
        _engine.Do(
            new Publish(new MessageContent(Encoding.UTF8.GetBytes("amq.direct"), Encoding.UTF8.GetBytes("orders.new"), default)))
            .Published.QueueCount.ShouldBe(1);

        _engine.Settle(_engine.Receive("work").Single(), SettleOutcome.Reject);

        _engine.Receive("dead").Single().Origin!.RoutingKey.ToString().ShouldBe("orders.new");
    }

    [Fact]
    public void A_full_queue_turns_its_oldest_messages_into_dead_letters()
    {
        _engine.Declare("old");
        _engine.Declare("work", QueueSettings.Default with
        {
            MaxMessages = 1,
            Overflow = QueueOverflow.DropOldest,
            DeadLetters = DeadLetterTarget.Queue("old"),
        });
        _engine.Publish("work", "1");
        _engine.Publish("work", "2");

        _engine.BodyOf(_engine.Receive("old").Single().Message).ShouldBe("1");
        _engine.BodyOf(_engine.Receive("work").Single().Message).ShouldBe("2");
    }

    /// <summary>Interleaving 11: two queues that dead-letter to each other.</summary>
    [Theory]
    [InlineData(QueueOverflow.Reject)]
    [InlineData(QueueOverflow.DropOldest)]
    public void A_message_that_expires_into_a_full_queue_is_not_lost_and_does_not_cycle(QueueOverflow overflow)
    {
        _engine.Declare(
            "home", QueueSettings.Default with { TimeToLiveMs = 1_000, DeadLetters = DeadLetterTarget.Queue("full") });
        _engine.Declare("full", QueueSettings.Default with
        {
            MaxMessages = 1,
            Overflow = overflow,
            DeadLetters = DeadLetterTarget.Queue("home"),
        });
        _engine.Publish("full", "old");
        _engine.Publish("home", "new");

        _engine.Wait(1_001);
        _engine.Wait(1_001);

        QueueInfo home = _engine.Queue("home");
        QueueInfo full = _engine.Queue("full");
        (home.Parked, full.Ready, home.Ready + full.Parked).ShouldBe((1, 1, 0));
    }

    [Fact]
    public void A_repeated_take_tells_the_origin_again()
    {
        _engine.Declare("dead");
        _engine.Declare("work", QueueSettings.Default with { DeadLetters = DeadLetterTarget.Queue("dead") });
        _engine.Publish("work", "1");
        _engine.Settle(_engine.Receive("work").Single(), SettleOutcome.Reject);
        Origin origin = _engine.Receive("dead", key: "key").Single().Origin.ShouldNotBeNull();

        _engine.Receive("dead", key: "key").Single().Origin.ShouldBe(origin);
    }

    [Fact]
    public void Dead_letters_go_back_where_they_came_from()
    {
        _engine.Engine.Limits.MaxMessagesPerPurge.ShouldBeGreaterThan(2);
        _engine.Do(new ChangeLimits(new LimitChanges().Set(EngineLimit.MaxMessagesPerPurge, 2)));
        _engine.Declare("dead");
        _engine.Declare("work", QueueSettings.Default with { DeadLetters = DeadLetterTarget.Queue("dead") });
        _engine.Publish("dead", "own");
        for (int i = 0; i < 3; i++)
        {
            _engine.Publish("work", $"{i}");
            _engine.Settle(_engine.Receive("work").Single(), SettleOutcome.Reject);
        }

        var redrive = new RedriveQueue(QueueName.Of("dead")) { ToSource = true };
        RequestResult result = _engine.Do(redrive);
        result.Purged.Messages.ShouldBe(1);
        redrive = redrive with
        {
            QueueId = result.Purged.QueueId,
            Below = result.Purged.ContinueBelow,
            From = result.Purged.ContinueFrom,
        };
        _engine.Do(redrive).ShouldBe(new RequestResult { Purged = new(result.Purged.QueueId, 2) });

        (_engine.Queue("dead").Ready, _engine.Queue("work").Ready).ShouldBe((1, 3));
        Delivery delivery = _engine.Receive("work").Single();
        (_engine.BodyOf(delivery.Message), delivery.Origin).ShouldBe(("0", null));
    }

    [Theory]
    [InlineData(QueueOverflow.Reject)]
    [InlineData(QueueOverflow.DropOldest)]
    public void A_dead_letter_does_not_go_back_to_a_full_queue(QueueOverflow overflow)
    {
        _engine.Declare("dead");
        _engine.Declare("work", QueueSettings.Default with
        {
            MaxMessages = 1,
            Overflow = overflow,
            DeadLetters = DeadLetterTarget.Queue("dead"),
        });
        _engine.Publish("work", "old");
        _engine.Settle(_engine.Receive("work").Single(), SettleOutcome.Reject);
        _engine.Publish("work", "new");

        _engine.Do(new RedriveQueue(QueueName.Of("dead")) { ToSource = true }).Purged.Messages.ShouldBe(0);

        _engine.BodyOf(_engine.Receive("work").Single().Message).ShouldBe("new");
        _engine.BodyOf(_engine.Receive("dead").Single().Message).ShouldBe("old");
    }

    [Theory]
    [InlineData(QueueOverflow.DropOldest)]
    public void A_redrive_leaves_messages_parked_that_a_full_queue_would_give_up(QueueOverflow overflow)
    {
        _engine.Declare("work", QueueSettings.Default with { MaxMessages = 2, Overflow = overflow });
        for (int i = 0; i < 3; i++)
        {
            _engine.Publish("work", $"{i}");
            _engine.Settle(_engine.Receive("work").Single(), SettleOutcome.Reject);
        }

        _engine.Publish("work", "new");

        _engine.Do(new RedriveQueue(QueueName.Of("work"))).Purged.Messages.ShouldBe(1);

        _engine.Queue("work").Parked.ShouldBe(2);
        _engine.Receive("work", max: 3);
        _engine.Delivered().ShouldBe(["0", "new"]);
    }

    [Fact]
    public void A_transaction_replaces_a_message_when_its_queue_has_space()
    {
        uint work = _engine.Declare("work", QueueSettings.Default with { MaxMessages = 1 });
        _engine.Publish("work", "in");
        Delivery received = _engine.Receive("work").Single();
        _engine.Publish("work", "next");
        Transaction transaction = Replace(work, received, TestEngine.Message("work", "out"));
        _engine.Do(transaction).Refusal.ShouldBe(Refusal.QueueFull, "the delivered message does not count, so it frees no space");
        _engine.Receive("work").ShouldHaveSingleItem();

        RequestResult result = _engine.Do(transaction, "key");

        result.Refusal.ShouldBe(Refusal.None);
        (_engine.Queue("work").Ready, _engine.Queue("work").Held).ShouldBe((1, 1));
        RequestResult published = _engine.Results.Published.ShouldHaveSingleItem();
        _engine.Do(transaction, "key").IsDuplicate.ShouldBeTrue();
        _engine.Results.Published.ShouldHaveSingleItem().Published.Id.ShouldBe(published.Published.Id);
        _engine.Queue("work").Ready.ShouldBe(1);
    }

    /// <summary>Interleaving 9: the lease has expired, and another consumer has the message.</summary>
    [Fact]
    public void A_transaction_with_a_stale_receipt_publishes_nothing()
    {
        uint work = _engine.Declare("work", QueueSettings.Default with { RetryDelayMs = 0 });
        _engine.Declare("out");
        _engine.Publish("work", "1");
        Delivery late = _engine.Receive("work", leaseMs: 1_000).Single();
        _engine.Wait(1_000);
        _engine.Receive("work").ShouldHaveSingleItem();

        _engine.Do(Replace(work, late, TestEngine.Message("out", "1"))).Refusal.ShouldBe(Refusal.StaleReceipt);

        _engine.Queue("out").Counters.Published.ShouldBe(0);
        _engine.Queue("work").Held.ShouldBe(1);
    }

    private static Transaction Replace(uint queue, in Delivery received, Publish publish) =>
        new([new Settle(queue, SettleOutcome.Accept, ReceiptList.Of(TestEngine.ReceiptOf(received)))], [publish]);
}
