using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.DeadLetters;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Messages;
using RaftMQ.Queues.Mqtt;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.State;
using static RaftMQ.Queues.Tests.Mqtt.MqttRequests;

namespace RaftMQ.Queues.Tests.Mqtt;

/// <summary>The owners and the packet ids of MQTT sessions.</summary>
public sealed class ClaimsTests
{
    private readonly TestEngine _test = new();

    [Fact]
    public void A_takeover_from_another_node_fences_the_former_owner()
    {
        uint queue = _test.Do(Connect("d", 1)).Claimed.QueueId;
        uint formerRun = _test.Run;
        _test.Run = _test.OpenRun(node: 2, former: 0);

        _test.Do(Connect("d", 1)).Claimed.IsResumed.ShouldBeTrue();

        _test.Results.EndedConsumers.ShouldBe([new ConsumerEnd(Holder.Of(formerRun, 1), queue, IsTakenOver: true)]);
        ulong owner = Holder.Of(_test.Run, 1);
        _test.Run = formerRun;
        IOperation[] late =
            [Message("t", "m") with { Session = 1 }, Filter("d", 1, "#"), new SettlePackets(1), new CopyRetained(1, default, 9)];
        late.Select(operation => _test.Do(operation).Refusal).ShouldAllBe(refusal => refusal == Refusal.Locked);
        _test.Do(new EndSession(1));
        _test.Session("d").Owner.ShouldBe(owner);
    }

    [Fact]
    public void Another_user_cannot_claim_a_session()
    {
        _test.Do(Connect("d", 1));
        _test.Do(new EndSession(1));

        _test.Do(Connect("d", 2) with { User = 2, StartsClean = true }).Refusal.ShouldBe(Refusal.Locked);
    }

    /// <summary>Otherwise the retained will of a former owner could take the name in the middle of a takeover.</summary>
    [Fact]
    public void No_session_has_the_name_of_the_retained_messages() =>
        _test.Do(Connect("d", 1) with { Queue = MqttQueues.RetainedOf(0) }).Refusal.ShouldBe(Refusal.Locked);

    [Fact]
    public void A_publish_with_an_open_packet_id_is_a_duplicate_also_after_a_takeover()
    {
        _test.Do(Connect("d", 1));
        _test.Do(Filter("d", 1, "t"));
        _test.Do(Message("t", "first") with { Session = 1, PacketId = 7 });
        _test.Do(Connect("d", 2));

        _test.Do(Message("t", "first") with { Session = 2, PacketId = 7 }).IsDuplicate.ShouldBeTrue();
        _test.Do(new SettlePackets(2) { Released = [7] });
        _test.Do(Message("t", "second") with { Session = 2, PacketId = 7 });

        _test.Bodies(QueueOf("d")).ShouldBe(["first", "second"]);
    }

    [Fact]
    public void The_id_of_a_received_delivery_stays_open_until_it_is_completed()
    {
        _test.Do(Connect("d", 1));
        _test.Do(Filter("d", 1, "t"));
        _test.Do(Message("t", "m"));

        _test.Do(new SettlePackets(1) { Received = [TestEngine.ReceiptOf(_test.Results.Deliveries[0])] });

        _test.Do(new SettlePackets(1) { Released = [1] });
        _test.Bodies(QueueOf("d")).ShouldBeEmpty();
        _test.Engine.FindSession(QueueOf("d"))!.UncompletedIds.ShouldBe([(ushort)1]);
        _test.Do(new SettlePackets(1) { Completed = [1] });
        _test.Engine.FindSession(QueueOf("d"))!.UncompletedIds.ShouldBeEmpty();
    }

    [Fact]
    public void A_message_that_was_sent_neither_expires_nor_is_dropped()
    {
        _test.Do(Connect("d", 1) with { MaxMessages = 2 });
        _test.Do(Filter("d", 1, "t"));
        _test.Do(Message("t", "sent") with { TimeToLiveMs = 10 });
        _test.Do(new EndSession(1));

        _test.Do(Message("t", "dropped"));
        _test.Do(Message("t", "newest"));
        _test.Do(Message("t", "QoS 0", deliveryMode: 1));
        _test.Wait(1_000);
        _test.Do(Connect("d", 2) with { MaxMessages = 2 });

        _test.Delivered().ShouldBe(["sent", "newest"]);
    }

    [Fact]
    public void A_redrive_sends_nothing_to_a_session_that_has_taken_the_name_of_its_source()
    {
        string name = $"{QueueOf("d")}";
        _test.Declare("dead");
        _test.Declare(name, QueueSettings.Default with { TimeToLiveMs = 1, DeadLetters = DeadLetterTarget.Queue("dead") });
        _test.Publish(name, "forged");
        _test.Wait(10);
        _test.Do(Connect("d", 1)).Refusal.ShouldBe(Refusal.None);

        _test.Do(new RedriveQueue(QueueName.Of("dead")) { ToSource = true });

        _test.Bodies(QueueName.Of("dead")).ShouldBe(["forged"]);
    }

    /// <summary>The steps of a transaction must not depend on an earlier request, which a restored node has not seen.</summary>
    [Fact]
    public void Resent_publishes_in_a_transaction_take_no_steps_for_routing()
    {
        Publish publish = Message("t", "m") with { Session = 1, PacketId = 1 };
        _test.Do(Connect("d", 1));
        _test.Do(Filter("d", 1, "t"));
        _test.Do(publish);
        _test.Do(new ChangeLimits(new LimitChanges().Set(EngineLimit.MaxWorkPerRequest, 200)));

        _test.Do(new Transaction([], [.. Enumerable.Repeat(publish, 50)])).Refusal.ShouldBe(Refusal.None);
    }

    /// <summary>The test engine restores a snapshot after each entry.</summary>
    [Theory]
    [InlineData(0, 0)]
    [InlineData(EngineLimits.MaxDelayMs, EngineLimits.Highest)]
    public void The_extreme_values_of_a_claim_can_be_applied_and_restored(long timeMs, long maxMessages)
    {
        string client = new('c', MqttQueues.MaxClientIdBytes);
        Publish will = Retained(new string('/', 255), "w") with { TimeToLiveMs = timeMs, Priority = 255, Id = new byte[255] };
        ClaimQueue claim = Connect(client, uint.MaxValue, Subscribe.MaxPrefetch) with
        {
            ExpiryMs = timeMs,
            MaxMessages = maxMessages,
            Will = will,
            WillDelayMs = timeMs,
        };

        _test.Do(claim).Refusal.ShouldBe(Refusal.None);
        foreach (string filter in (string[])["#", "$share", "$share/", "$share/g", "$share//", "a#b+", new('+', 255)])
        {
            _test.Do(Filter(client, uint.MaxValue, filter)).Refusal.ShouldBe(Refusal.None);
            _test.Do(will with { Session = uint.MaxValue, PacketId = ushort.MaxValue });
            _test.Do(new CopyRetained(uint.MaxValue, Utf8Text.Of(filter), long.MaxValue)).Refusal.ShouldBe(Refusal.None);
        }

        _test.Session(client).Settings.MaxMessages.ShouldBe(maxMessages == MqttQueues.NoLimit ? null : maxMessages);
        _test.Do(new SettlePackets(uint.MaxValue) { Received = [new(0, 0), new(ulong.MaxValue, 1)], ExpiryMs = timeMs });
        _test.EndRun(_test.Run);
        _test.Wait(timeMs);
        _test.Engine.FindSession(QueueOf(client)).ShouldBeNull();
    }

    [Fact]
    public void A_retained_publish_needs_a_topic_and_has_no_delay()
    {
        Publish valid = Retained("t", "m");
        Publish[] invalid =
        [
            valid with { DelayMs = 1 },
            Retained("", "m"),
            valid with { Content = valid.Content with { Exchange = default } },
            valid with { Content = valid.Content with { RoutingKey = new byte[] { 255 } } },
        ];

        Array.ForEach(invalid, publish => Should.Throw<ArgumentException>(() => Request.Encode(publish)));
    }
}
