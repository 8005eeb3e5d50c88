using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.DeadLetters;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Exchanges;
using RaftMQ.Queues.Messages;
using RaftMQ.Queues.Mqtt;
using RaftMQ.Queues.Properties;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.State;
using RaftMQ.Queues.Statistics;
using RaftMQ.Queues.Tests.Settings;
using static RaftMQ.Queues.Tests.Mqtt.MqttRequests;

namespace RaftMQ.Queues.Tests.Limits;

/// <summary>
/// No default drops a confirmed message. These tests need long queues, so they use an engine without the checks of each entry.
/// </summary>
public sealed class DefaultLimitTests
{
    private const int Limit = MqttQueues.MaxQos0Messages;
    private const int RequestsPerEntry = 100;

    private static readonly Publish WithQos0 = Message("t", "0", deliveryMode: 1);
    private static readonly Publish WithQos1 = Message("t", "11");

    private readonly QueueEngine _engine = new();
    private readonly EngineResults _results = new();
    private uint _batch;

    private QueueInfo Session => _engine.FindQueue(QueueOf("d"))!;

    [Theory]
    [InlineData("t", 1, true, 0)]
    [InlineData("t", 1, false, 500)]
    [InlineData("t", 0, true, 500)]
    [InlineData("$share/g/t", 1, true, 0)]
    [InlineData("$share/g/t", 1, false, 500)]
    [InlineData("$share/g/t", 0, true, 500)]
    public void Only_messages_that_are_delivered_with_QoS_0_have_a_limit(string filter, byte qos, bool isPersistent, int dropped)
    {
        var subscription = new SessionFilter(Utf8Text.Of(filter), qos);
        Subscribe(version: 4, MqttQueues.NoLimit, subscription);

        Send(Enumerable.Repeat(isPersistent ? WithQos1 : WithQos0, Limit + 500));

        QueueInfo queue = subscription.IsShared ? _engine.FindQueue(subscription.SharedQueue(0))! : Session;
        (queue.Ready, queue.Counters[Departure.OverLimit]).ShouldBe((Limit + 500 - dropped, dropped));
    }

    [Theory]
    [InlineData(0, 3)]
    [InlineData(1, 0)]
    public void A_message_that_a_shared_subscription_passes_on_has_the_limit_of_its_QoS(byte qos, int dropped)
    {
        var shared = new SessionFilter(Utf8Text.Of("$share/g/s"), qos);
        Subscribe(version: 4, MqttQueues.NoLimit);
        Send([new ChangeFilter(QueueOf("d"), 1, shared)]);
        Send(Enumerable.Repeat(WithQos1, Limit));
        Send([new Subscribe(shared.SharedQueue(0), Consumer: 2, Session: 1, Prefetch: 3)]);
        Send(Enumerable.Repeat(Message("s", "11"), 3));
        Delivery[] held = [.. _results.Deliveries];

        Send(held.Select(each => new Settle(each.Queue, SettleOutcome.PassOn, ReceiptList.Of([TestEngine.ReceiptOf(each)]))));

        (Session.Ready, Session.Counters[Departure.OverLimit]).ShouldBe((Limit + 3 - dropped, dropped));
    }

    [Theory]
    [InlineData(0, 1)]
    [InlineData(1, 0)]
    public void A_dead_letter_whose_route_needs_its_headers_has_the_limit_of_the_subscriptions(byte qos, int dropped)
    {
        var source = QueueName.Of("source");
        Subscribe(version: 4, MqttQueues.NoLimit, new SessionFilter(Utf8Text.Of("t"), qos));
        Send(Enumerable.Repeat(WithQos1, Limit));
        Send([new DeclareQueue(source, QueueSettings.Default with { DeadLetters = new(Utf8Text.Of("amq.headers"), null) })]);
        Send([new Bind(0, Utf8Text.Of("amq.headers"), MqttTopics.Exchange, default)
        {
            ToExchange = true,
            Arguments = FieldTable.Of([new("kind", "alarm")]),
        }]);
        Send([new Subscribe(source, Consumer: 2, Session: 2, Prefetch: 1)]);
        Send([TestEngine.Message("source", "11")]);
        Delivery letter = _results.Deliveries.Single();
        Send([new Settle(letter.Queue, SettleOutcome.Discard, ReceiptList.Of([TestEngine.ReceiptOf(letter)]))]);

        var route = new DeadLetterRoute(letter.Queue, letter.Position, [Session.Id])
        {
            TargetFingerprint = DeadLetterTarget.Fingerprint(_engine.FindQueue(source)!.Settings.DeadLetters),
        };
        Apply(BatchWriter.Alone(new ForwardDeadLetters([route])));

        (Session.Counters.Published, Session.Counters[Departure.OverLimit]).ShouldBe((Limit + 1, dropped));
    }

    [Fact]
    public void A_slow_dashboard_loses_its_oldest_messages()
    {
        Subscribe(version: 4, MqttQueues.NoLimit);

        Send(Enumerable.Repeat(WithQos0, Limit + 7));

        Position.SequenceOf(_engine.Messages(QueueOf("d")).First().Position).ShouldBe(8UL);
    }

    [Theory]
    [InlineData(1, 2)]
    [InlineData(2, 10)]
    [InlineData(3, 5_000)]
    public void In_a_mix_every_message_with_QoS_1_stays_and_the_others_stay_within_the_limit(int seed, int oneIn)
    {
        var random = new Random(seed);
        bool[] hasQos1 = [.. Enumerable.Range(0, (2 * Limit) + 20_000).Select(_ => random.Next(oneIn) == 0)];
        Subscribe(version: 4, MqttQueues.NoLimit);

        Send(hasQos1.Select(each => each ? WithQos1 : WithQos0));

        ILookup<uint, StoredMessage> bySize = _engine.Messages(QueueOf("d")).ToLookup(each => each.Message.BodyLength);
        bySize[2].Count().ShouldBe(hasQos1.Count(each => each));
        bySize[1].Count().ShouldBeInRange(1, Limit);
        Session.Counters[Departure.OverLimit].ShouldBeGreaterThan(0);
    }

    [Theory]
    [InlineData(Limit, Limit + 10)]
    [InlineData(5, 5)]
    public void A_session_of_version_3_loses_the_default_limit_at_the_upgrade_and_keeps_a_chosen_one(int limit, int kept)
    {
        Subscribe(version: 3, limit);
        Send([new EndSession(1)]);

        _engine.Features = new ClusterFeatures(4);
        Send(Enumerable.Repeat(WithQos1, Limit + 10));

        Session.Ready.ShouldBe(kept);
    }

    [Fact]
    public void A_queue_of_version_3_loses_the_default_limit_of_parked_messages_at_the_upgrade()
    {
        var test = new TestEngine(version: 3);
        test.Do(new DeclareQueue(QueueName.Of("default"), Written.Queue(QueueType.Quorum)));
        test.Do(new DeclareQueue(QueueName.Of("chosen"), Written.Queue(QueueType.Quorum, "max-parked=10000")));
        test.Queue("default").Settings.MaxParked.ShouldBe(10_000);

        test.SetVersion(4);
        test.Publish("default", "m");

        (test.Queue("default").Settings.MaxParked, test.Queue("chosen").Settings.MaxParked).ShouldBe((null, 10_000));
    }

    /// <summary>The client is connected, and reads nothing.</summary>
    private void Subscribe(int version, long maxMessages, SessionFilter? filter = null)
    {
        _engine.Features = new ClusterFeatures(version);
        Apply(BatchWriter.Alone(new OpenRun(Node: 1, Former: 0, Nonce: 1)));
        Send([Connect("d", 1, prefetch: 0) with { MaxMessages = maxMessages }]);
        Send([new ChangeFilter(QueueOf("d"), 1, filter ?? new SessionFilter(Utf8Text.Of("t"), Qos: 1))]);
    }

    private void Send<T>(IEnumerable<T> operations)
        where T : IOperation
    {
        foreach (T[] together in operations.Chunk(RequestsPerEntry))
        {
            var writer = new BatchWriter();
            Array.ForEach(together, operation => writer.TryAdd(Request.Encode(operation)).ShouldBeTrue());
            Apply(writer.Complete(run: 1, ++_batch));
            _results.Requests.Count(result => !result.IsRefused).ShouldBe(together.Length);
        }
    }

    private void Apply(byte[] payload) =>
        _engine.Apply(new CommittedEntry(_engine.LastIndex + 1, TimeMs: 1_000, payload), _results);
}
