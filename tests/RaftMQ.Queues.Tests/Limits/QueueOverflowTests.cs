using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.Statistics;

namespace RaftMQ.Queues.Tests.Limits;

/// <summary>The limits of a queue's length, and those of the cluster.</summary>
public sealed class QueueOverflowTests
{
    private static readonly QueueName Name = QueueName.Of("a");
    private readonly TestEngine _engine = new();

    [Fact]
    public void A_full_queue_refuses_messages_and_names_its_limit()
    {
        _engine.Declare("a", QueueSettings.Default with { MaxMessages = 2 });
        _engine.Publish("a", "1");
        _engine.Do(TestEngine.Message("a", "2") with { DelayMs = 1_000 });

        _engine.Publish("a", "3").ShouldBe(
            RefusedByA(Refusal.QueueFull, QueueSetting.MaxMessages, 2));

        _engine.Receive("a");
        _engine.Publish("a", "3").Refusal.ShouldBe(Refusal.None, "what somebody holds does not count");
    }

    [Fact]
    public void A_queue_that_is_full_of_bytes_takes_what_still_fits()
    {
        _engine.Declare("a", QueueSettings.Default with { MaxBytes = 9 });
        _engine.Publish("a", "body");

        _engine.Publish("a", "body..").ShouldBe(
            RefusedByA(Refusal.QueueFull, QueueSetting.MaxBytes, 9));

        _engine.Publish("a", "body.").Refusal.ShouldBe(Refusal.None);
    }

    [Theory]
    [InlineData(QueueOverflow.Reject)]
    [InlineData(QueueOverflow.DropOldest)]
    public void A_message_that_never_fits_is_too_large(QueueOverflow overflow)
    {
        _engine.Declare("a", QueueSettings.Default with { MaxBytes = 10, Overflow = overflow });

        _engine.Do(TestEngine.Message("a", "a long message") with { IsStrict = true }).ShouldBe(
            RefusedByA(Refusal.MessageTooLarge, QueueSetting.MaxBytes, 10));
    }

    [Fact]
    public void Returned_messages_may_exceed_the_limit()
    {
        _engine.Declare("a", QueueSettings.Default with { MaxMessages = 1 });
        _engine.Publish("a", "1");
        Delivery delivery = _engine.Receive("a").Single();
        _engine.Publish("a", "2");

        _engine.Settle(delivery, SettleOutcome.Release).ShouldBe(SettleResult.Done);

        _engine.Queue("a").Ready.ShouldBe(2);
        _engine.Publish("a", "3").Refusal.ShouldBe(Refusal.QueueFull);
    }

    [Fact]
    public void The_head_is_dropped_even_if_it_has_the_highest_priority()
    {
        _engine.Declare(
            "a", QueueSettings.Default with { MaxMessages = 3, MaxPriority = 5, Overflow = QueueOverflow.DropOldest });
        foreach (byte priority in new byte[] { 1, 0, 0, 5, 1 })
        {
            _engine.Do(TestEngine.Message("a", $"{priority}") with { Priority = priority }).Refusal.ShouldBe(Refusal.None);
        }

        _engine.Queue("a").Counters[Departure.OverLimit].ShouldBe(2);
        _engine.Receive("a", max: 5);
        _engine.Delivered().ShouldBe(["1", "0", "0"]);
    }

    [Fact]
    public void A_limit_drops_no_parked_message_of_a_queue_with_the_presets()
    {
        _engine.Declare("a", QueueSettings.Default with { MaxMessages = 2 });
        for (int i = 0; i < 20; i++)
        {
            _engine.Publish("a", $"{i}");
            _engine.Settle(_engine.Receive("a").Single(), i % 2 == 0 ? SettleOutcome.Reject : SettleOutcome.Discard);
        }

        _engine.Queue("a").Parked.ShouldBe(20);
    }

    [Fact]
    public void Free_consumers_get_messages_before_any_is_dropped()
    {
        _engine.Declare("a", QueueSettings.Default with { MaxMessages = 0, Overflow = QueueOverflow.DropOldest });
        _engine.Subscribe("a", consumer: 1, prefetch: 1);

        _engine.Publish("a", "1");
        _engine.Delivered().ShouldBe(["1"]);
        _engine.Publish("a", "2");

        _engine.Delivered().ShouldBeEmpty();
        _engine.Queue("a").Counters[Departure.OverLimit].ShouldBe(1);
    }

    [Fact]
    public void A_lower_limit_drops_old_messages_within_the_budget()
    {
        _engine.Do(new ChangeLimits(LimitChanges.To(new EngineLimits { WorkPerRequest = 10, WorkPerAdvance = 20 })));
        _engine.Declare("a", QueueSettings.Default with { Overflow = QueueOverflow.DropOldest });
        for (int i = 0; i < 100; i++)
        {
            _engine.Publish("a", $"{i}");
        }

        _engine.Do(new ChangeQueue(Name, new SettingChanges().Set(QueueSetting.MaxMessages, 5)));
        _engine.Queue("a").Ready.ShouldBe(90);
        _engine.Engine.NextAdvanceMs.ShouldBe(0);
        _engine.Wait(0);

        _engine.Receive("a", max: 100);
        _engine.Delivered().ShouldBe(["95", "96", "97", "98", "99"]);
    }

    [Fact]
    public void The_cluster_counts_messages_in_every_state()
    {
        int length = TestEngine.Message("a", "1").Content.EncodedBytes;
        _engine.Do(new ChangeLimits(new LimitChanges().Set(EngineLimit.MaxMessages, 3)));
        _engine.Declare("a");
        _engine.Declare("b", QueueSettings.Default with { MaxMessages = 1, Overflow = QueueOverflow.DropOldest });
        _engine.Publish("a", "1");
        _engine.Settle(_engine.Receive("a").Single(), SettleOutcome.Reject);
        _engine.Publish("a", "2");
        _engine.Receive("a");
        _engine.Publish("b", "3");
        (_engine.Engine.MessageCount, _engine.Engine.MessageBytes).ShouldBe((3, 3 * length));

        _engine.Publish("b", "4").ShouldBe(RefusedByCluster(Resource.Messages, 3));
        _engine.Publish("nowhere", "4").Refusal.ShouldBe(Refusal.None, "it needs no space");

        LimitChanges bytes = new LimitChanges().Set(EngineLimit.MaxMessages, 4).Set(EngineLimit.MaxBytes, (4 * length) - 1);
        _engine.Do(new ChangeLimits(bytes));
        _engine.Publish("b", "4").ShouldBe(RefusedByCluster(Resource.Bytes, (4 * length) - 1));

        _engine.Do(new DeleteQueue(Name));
        _engine.Engine.MessageCount.ShouldBe(1);
        _engine.Publish("b", "4").Refusal.ShouldBe(Refusal.None);
    }

    private static RequestResult RefusedByCluster(Resource resource, long limit) =>
        new() { Refusal = Refusal.LimitReached, Resource = resource, Scope = LimitScope.Cluster, Limit = limit };

    private static RequestResult RefusedByA(Refusal refusal, QueueSetting setting, long limit) =>
        new() { Refusal = refusal, Setting = setting, Limit = limit, FullQueue = "a" };
}
