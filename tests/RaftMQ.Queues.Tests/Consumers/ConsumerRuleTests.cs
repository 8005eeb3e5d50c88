using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.Statistics;

namespace RaftMQ.Queues.Tests.Consumers;

/// <summary>The rules for consumers in which RabbitMQ's queue types differ, and the order of paused publishes.</summary>
public sealed class ConsumerRuleTests
{
    private static readonly QueueName Name = QueueName.Of("a");

    private TestEngine _engine = new();

    [Fact]
    public void Priorities_of_any_size_differ()
    {
        Declare(QueueType.Classic);
        _engine.Subscribe("a", 1, prefetch: 1, priority: long.MinValue);
        _engine.Subscribe("a", 2, prefetch: 1, priority: 1_000);
        _engine.Subscribe("a", 3, prefetch: 1, priority: 1_001);

        (Publish(), Publish(), Publish()).ShouldBe((3u, 2u, 1u));
    }

    [Fact]
    public void A_new_consumer_joins_the_end_of_the_round_robin()
    {
        Declare(QueueType.Classic);
        _engine.Subscribe("a", 1, prefetch: 9);
        _engine.Subscribe("a", 2, prefetch: 9);
        Publish().ShouldBe(1u);

        _engine.Subscribe("a", 3, prefetch: 9);

        (Publish(), Publish(), Publish()).ShouldBe((2u, 1u, 3u));
    }

    [Theory]
    [InlineData(QueueType.Classic, 1u)]
    [InlineData(QueueType.Quorum, 2u)]
    public void A_consumer_that_was_full_loses_its_place_only_in_a_quorum_queue(QueueType type, uint next)
    {
        Declare(type);
        _engine.Subscribe("a", 1, prefetch: 1);
        Publish();
        Delivery held = _engine.Results.Deliveries[0];
        _engine.Subscribe("a", 2, prefetch: 1);

        _engine.Settle(held, SettleOutcome.Accept);

        Publish().ShouldBe(next);
    }

    [Theory]
    [InlineData(QueueType.Classic, 1u, Refusal.None, Refusal.ExclusiveConsumer)]
    [InlineData(QueueType.Quorum, 2u, Refusal.SingleActiveConsumer, Refusal.None)]
    public void The_single_active_consumer_follows_the_type(QueueType type, uint active, Refusal ofReceive, Refusal ofExclusive)
    {
        Declare(type, singleActive: true);
        _engine.Do(new Subscribe(Name, 9, 1, 1) { Exclusive = true, Priority = -1 }).Refusal.ShouldBe(ofExclusive);
        _engine.Subscribe("a", 1, prefetch: 1);

        _engine.Subscribe("a", 2, prefetch: 1, priority: 5);

        Publish().ShouldBe(active);
        _engine.Do(new Receive(Name, 1, 1_000)).Refusal.ShouldBe(ofReceive);
    }

    [Fact]
    public void An_auto_delete_queue_goes_when_its_last_consumer_is_cancelled_with_unacknowledged_messages()
    {
        Declare(QueueType.Classic, autoDelete: true);
        _engine.Subscribe("a", 1, prefetch: 1);
        Publish();

        _engine.Do(new Cancel(1, ReturnHeld: false));

        _engine.Engine.FindQueue(Name).ShouldBeNull();
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void An_auto_delete_queue_outlives_a_lost_node_if_a_client_has_declared_it_again(bool declares, bool subscribes)
    {
        Declare(QueueType.Classic, autoDelete: true);
        _engine.Subscribe("a", 1, prefetch: 1);
        uint lost = _engine.Run;
        _engine.Run = _engine.OpenRun(node: 2, former: 0);
        if (declares)
        {
            Declare(QueueType.Classic, autoDelete: true);
        }

        _engine.EndRun(lost);
        (_engine.Engine.FindQueue(Name) is not null).ShouldBe(declares);
        if (subscribes)
        {
            _engine.Subscribe("a", 1, prefetch: 1);
        }

        _engine.Wait(EngineLimits.SubscribeGraceMs);
        (_engine.Engine.FindQueue(Name) is not null).ShouldBe(subscribes);
    }

    [Theory]
    [InlineData(3, true, EngineLimits.ReconnectGraceMs - 1, true)]
    [InlineData(3, true, EngineLimits.ReconnectGraceMs, false)]
    [InlineData(3, true, null, false)]
    [InlineData(3, false, 0L, false)]
    [InlineData(2, true, 0L, false)]
    public void An_auto_delete_queue_outlives_a_broken_connection_if_it_was_just_declared_again(
        int version, bool breaks, long? declaredBeforeMs, bool stays)
    {
        _engine = new TestEngine(version);
        Declare(QueueType.Classic, autoDelete: true);
        _engine.Subscribe("a", 1, prefetch: 1);
        if (declaredBeforeMs is { } waitMs)
        {
            Declare(QueueType.Classic, autoDelete: true);
            _engine.Wait(waitMs);
        }

        _engine.Do(new EndSession(1) { HasBroken = breaks });

        (_engine.Engine.FindQueue(Name) is not null).ShouldBe(stays);
        _engine.Wait(1);
        _engine.Engine.FindQueue(Name).ShouldBeNull();
    }

    [Fact]
    public void A_client_that_has_reconnected_gets_the_messages_of_its_auto_delete_queue()
    {
        Declare(QueueType.Classic, autoDelete: true);
        _engine.Subscribe("a", 1, prefetch: 1);
        Publish();
        Declare(QueueType.Classic, autoDelete: true);
        _engine.Do(new EndSession(1) { HasBroken = true });

        _engine.Subscribe("a", 2, prefetch: 1, session: 2);

        _engine.Delivered().Length.ShouldBe(1);
        _engine.Wait(EngineLimits.SubscribeGraceMs);
        _engine.Engine.FindQueue(Name).ShouldNotBeNull();
    }

    [Theory]
    [InlineData(QueueType.Classic, false)]
    [InlineData(QueueType.Quorum, true)]
    public void An_unacknowledged_message_keeps_only_a_quorum_queue_from_expiring(QueueType type, bool stays)
    {
        Declare(type, expiresMs: 1_000);
        _engine.Subscribe("a", 1, prefetch: 1);
        Publish();
        _engine.Do(new Cancel(1, ReturnHeld: false));

        _engine.Wait(1_000);

        (_engine.Engine.FindQueue(Name) is not null).ShouldBe(stays);
    }

    [Fact]
    public void A_time_to_live_of_zero_allows_one_delivery_on_arrival_also_within_one_millisecond()
    {
        Declare(QueueType.Classic);
        Publish fleeting = TestEngine.Message("a", "m") with { TimeToLiveMs = 0 };
        _engine.Do(fleeting);
        _engine.Queue("a").Ready.ShouldBe(0);
        _engine.Subscribe("a", 1, prefetch: 1);
        _engine.Do(fleeting);

        _engine.Settle(_engine.Results.Deliveries.ShouldHaveSingleItem(), SettleOutcome.Release);

        _engine.Queue("a").Counters[Departure.Expired].ShouldBe(2);
    }

    [Fact]
    public void A_publish_without_space_ends_the_epoch_of_those_behind_it()
    {
        _engine.Declare("a");
        _engine.Do(new ChangeLimits(new LimitChanges().Set(EngineLimit.MaxBytes, 50)));
        static byte[] Encode(int bytes, uint? epoch) =>
            Request.Encode(TestEngine.Message("a", new string('x', bytes)), epoch: epoch);

        _engine.DoTogether(Encode(100, 0), Encode(1, 0), Encode(1, null), Encode(1, 1));

        _engine.Results.Requests.Select(result => (result.Refusal, result.NextEpoch))
            .ShouldBe([(Refusal.LimitReached, 1u), (Refusal.StaleEpoch, 1u), (Refusal.None, 0u), (Refusal.None, 0u)]);
    }

    /// <param name="otherErrors">With 256 or more, the set of broken fences overflows.</param>
    [Theory]
    [InlineData(0)]
    [InlineData(255)]
    [InlineData(256)]
    [InlineData(600)]
    public void An_invalid_publish_stops_the_later_requests_of_its_fence_however_many_other_fences_break(int otherErrors)
    {
        _engine.Declare("a");
        _engine.Publish("a", "input");
        Delivery input = _engine.Receive("a").Single();
        Publish valid = TestEngine.Message("a", "m");
        Publish invalid = valid with { Content = valid.Content with { Exchange = "missing"u8.ToArray() } };
        var accept = new Settle(input.Queue, SettleOutcome.Accept, ReceiptList.Of(TestEngine.ReceiptOf(input)));
        uint Epoch() => _engine.Engine.VirtualHosts()[0].Epoch;

        _engine.DoTogether(Request.Encode(invalid, epoch: 0, fence: 1));
        for (uint other = 0; other < otherErrors; other++)
        {
            _engine.DoTogether(Request.Encode(invalid, epoch: Epoch(), fence: 10 + other));
        }

        _engine.DoTogether(
            Request.Encode(valid, epoch: 0, fence: 1), Request.Encode(accept, epoch: 0, fence: 1),
            Request.Encode(valid, epoch: Epoch(), fence: 2), Request.Encode(accept, epoch: Epoch(), fence: 2));

        _engine.Results.Requests.Select(result => result.Refusal)
            .ShouldBe([Refusal.StaleEpoch, Refusal.StaleEpoch, Refusal.None, Refusal.None]);
        Epoch().ShouldBe((uint)(otherErrors + 1) / (FenceSet.MaxCount + 1));
    }

    private void Declare(QueueType type, bool singleActive = false, bool autoDelete = false, long expiresMs = 0) =>
        _engine.Declare(
            "a",
            new() { Type = type, SingleActiveConsumer = singleActive, AutoDelete = autoDelete, ExpiresUnusedMs = expiresMs });

    /// <returns>The id of the consumer that gets the message.</returns>
    private uint Publish()
    {
        _engine.Publish("a", "m");
        return (uint)_engine.Results.Deliveries.ShouldHaveSingleItem().Holder;
    }
}
