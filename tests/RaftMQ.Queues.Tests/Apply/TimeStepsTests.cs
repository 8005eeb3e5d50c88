using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Messages;
using RaftMQ.Queues.Policies;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.Statistics;
using RaftMQ.Queues.Tests.Settings;

namespace RaftMQ.Queues.Tests.Apply;

/// <summary>Delays, times to live, and queues that nobody uses.</summary>
public sealed class TimeStepsTests
{
    private readonly TestEngine _engine = new();

    [Fact]
    public void A_delayed_message_comes_at_its_time_and_in_publish_order()
    {
        _engine.Declare("a");
        _engine.Do(TestEngine.Message("a", "delayed") with { DelayMs = 1_000 });
        _engine.Publish("a", "other");

        _engine.Wait(999);
        _engine.Queue("a").Delayed.ShouldBe(1);
        _engine.Wait(1);

        _engine.Receive("a", max: 2);
        _engine.Delivered().ShouldBe(["delayed", "other"]);
    }

    [Fact]
    public void Messages_that_became_due_during_an_outage_come_in_bounded_steps()
    {
        _engine.Do(new ChangeLimits(LimitChanges.To(new EngineLimits { WorkPerAdvance = 20, WorkPerTurn = 5 })));
        _engine.Declare("a");
        for (int i = 0; i < 100; i++)
        {
            _engine.Do(TestEngine.Message("a", $"{i}") with { DelayMs = 1 + i });
        }

        _engine.Now += 3_600_000;
        _engine.Apply(RaftMQ.Queues.Entries.BatchWriter.Alone(default(AdvanceTime)));
        _engine.Queue("a").Ready.ShouldBe(10);

        _engine.Wait(0);
        _engine.Queue("a").Ready.ShouldBe(100);
    }

    [Fact]
    public void An_expired_message_is_never_delivered_even_before_time_advances()
    {
        _engine.Declare("a");
        _engine.Do(TestEngine.Message("a", "1") with { TimeToLiveMs = 100 });
        _engine.Publish("a", "2");
        _engine.Now += 101;

        _engine.Receive("a", max: 2);

        _engine.Delivered().ShouldBe(["2"]);
        _engine.Queue("a").Counters[Departure.Expired].ShouldBe(1);
    }

    [Fact]
    public void A_message_without_time_to_live_still_reaches_a_free_consumer()
    {
        _engine.Declare("a");
        _engine.Subscribe("a", consumer: 1, prefetch: 1);
        _engine.Do(TestEngine.Message("a", "1") with { TimeToLiveMs = 0 });
        _engine.Delivered().ShouldBe(["1"]);

        _engine.Do(TestEngine.Message("a", "2") with { TimeToLiveMs = 0 });
        _engine.Wait(1);
        _engine.Queue("a").Counters[Departure.Expired].ShouldBe(1);
    }

    [Fact]
    public void A_shorter_time_to_live_applies_only_to_new_messages()
    {
        _engine.Declare("a");
        _engine.Publish("a", "1");
        _engine.Wait(1_000);

        _engine.Do(new ChangeQueue(QueueName.Of("a"), new SettingChanges().Set(QueueSetting.TimeToLiveMs, 500)));
        _engine.Publish("a", "2");
        _engine.Wait(501);

        _engine.Receive("a").ShouldHaveSingleItem().Position.ShouldBe(Position.Of(0, 1));
        _engine.Wait(0);
        _engine.Queue("a").Counters[Departure.Expired].ShouldBe(1);
    }

    [Fact]
    public void An_unused_queue_is_deleted_and_a_declaration_counts_as_use()
    {
        QueueSettings settings = QueueSettings.Default with { ExpiresUnusedMs = 1_000 };
        uint id = _engine.Declare("a", settings);
        _engine.Wait(900);
        _engine.Declare("a", settings).ShouldBe(id);
        _engine.Wait(999);
        _engine.Engine.FindQueue(QueueName.Of("a")).ShouldNotBeNull();

        _engine.Wait(1);
        _engine.Engine.FindQueue(QueueName.Of("a")).ShouldBeNull();
    }

    [Fact]
    public void A_queue_does_not_expire_while_a_receive_holds_a_message()
    {
        _engine.Declare("a", QueueSettings.Default with { ExpiresUnusedMs = 1_500 });
        _engine.Publish("a", "1");
        Delivery received = _engine.Receive("a", leaseMs: 1_000).Single();

        for (int i = 0; i < 6; i++)
        {
            _engine.Wait(500);
            _engine.Settle(received, SettleOutcome.Extend, delayMs: 1_000).ShouldBe(SettleResult.Done);
        }

        _engine.Queue("a").Held.ShouldBe(1);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void The_time_of_an_unused_queue_starts_when_the_hold_of_a_receive_ends(bool isAccepted)
    {
        _engine.Declare("a", QueueSettings.Default with { ExpiresUnusedMs = 1_500 });
        _engine.Publish("a", "1");
        Delivery received = _engine.Receive("a", leaseMs: isAccepted ? 30_000 : 1_000).Single();

        _engine.Wait(1_000);
        if (isAccepted)
        {
            _engine.Settle(received, SettleOutcome.Accept);
        }

        ShouldExpireAfter(1_500);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void The_time_of_an_unused_queue_starts_when_its_expiry_changes(bool byPolicy)
    {
        _engine.Declare("a");
        _engine.Wait(10_000);
        SettingChanges expiry = new SettingChanges().Set(QueueSetting.ExpiresUnusedMs, 1_500);

        if (byPolicy)
        {
            _engine.Do(new SetPolicy(Written.Policy("expires=1500")));
        }
        else
        {
            _engine.Do(new ChangeQueue(QueueName.Of("a"), expiry));
        }

        ShouldExpireAfter(1_500);
    }

    [Fact]
    public void An_auto_delete_queue_is_deleted_with_its_last_consumer()
    {
        _engine.Declare("a", QueueSettings.Default with { AutoDelete = true });
        _engine.Subscribe("a", consumer: 1, prefetch: 1);
        _engine.Subscribe("a", consumer: 2, prefetch: 1);
        _engine.Do(new Cancel(1, ReturnHeld: false));
        _engine.Engine.FindQueue(QueueName.Of("a")).ShouldNotBeNull();

        _engine.Do(new Cancel(2, ReturnHeld: false));
        _engine.Engine.FindQueue(QueueName.Of("a")).ShouldBeNull();
    }

    [Fact]
    public void Equal_settings_are_accepted_and_different_ones_are_named()
    {
        _engine.Declare("a", QueueSettings.Default with { MaxFailures = 3 });

        RequestResult result = _engine.Do(new DeclareQueue(QueueName.Of("a"), QueueSettings.Default with { MaxFailures = 4 }));

        result.ShouldBe(new RequestResult { Refusal = Refusal.SettingsDiffer, Setting = QueueSetting.MaxFailures, Limit = 3 });
    }

    private void ShouldExpireAfter(long milliseconds)
    {
        _engine.Wait(milliseconds - 1);
        _engine.Engine.FindQueue(QueueName.Of("a")).ShouldNotBeNull();
        _engine.Wait(1);
        _engine.Engine.FindQueue(QueueName.Of("a")).ShouldBeNull();
    }
}
