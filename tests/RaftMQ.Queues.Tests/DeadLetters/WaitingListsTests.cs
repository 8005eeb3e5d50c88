using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Exchanges;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Policies;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.Tests.Settings;

namespace RaftMQ.Queues.Tests.DeadLetters;

/// <summary>Due messages and dead letters that wait for space in a full queue. No test waits for their timer.</summary>
public sealed class WaitingListsTests
{
    private static readonly Utf8Text Later = Utf8Text.Of("later");
    private static readonly QueueName Target = QueueName.Of("target");

    private readonly TestEngine _engine = new();

    public WaitingListsTests() => Declare(_engine);

    public enum Source
    {
        Exchange,
        Queue,
    }

    public static MatrixTheoryData<Source, string> WaysToFreeSpace { get; } =
        new(Enum.GetValues<Source>(), ["receive", "subscribe", "purge", "expiry", "limit", "policy"]);

    [Theory]
    [MemberData(nameof(WaysToFreeSpace))]
    public void A_waiting_message_moves_as_soon_as_its_target_has_space(Source source, string way)
    {
        _engine.Do(TestEngine.Message("target", "first") with { TimeToLiveMs = 100 });
        Send(_engine, source, "second");
        _engine.Queue("target").Counters.Published.ShouldBe(1);

        FreeSpace(way);

        _engine.Queue("target").Counters.Published.ShouldBe(2);
    }

    [Theory]
    [InlineData(Source.Exchange)]
    [InlineData(Source.Queue)]
    public void A_consumer_gets_the_waiting_messages_in_order_and_as_fast_as_it_acknowledges(Source source)
    {
        string[] bodies = [.. Enumerable.Range(0, 40).Select(number => $"{number}")];
        Send(_engine, source, bodies);
        _engine.Subscribe("target", consumer: 1, prefetch: 1);

        foreach (string body in bodies)
        {
            _engine.Delivered().ShouldBe([body]);
            _engine.Settle(_engine.Results.Deliveries[0], SettleOutcome.Accept);
        }
    }

    [Fact]
    public void The_oldest_message_moves_first_whatever_its_source()
    {
        Send(_engine, Source.Queue, "a", "b");
        Send(_engine, Source.Exchange, "c");
        _engine.Wait(1);
        Send(_engine, Source.Queue, "d");

        _engine.Subscribe("target", consumer: 1, prefetch: 9);

        _engine.Delivered().ShouldBe(["a", "b", "c", "d"]);
    }

    [Fact]
    public void A_message_that_can_never_fit_does_not_block_the_others()
    {
        _engine.Do(new ChangeQueue(Target, new SettingChanges().Set(QueueSetting.MaxBytes, 3)));
        Send(_engine, Source.Exchange, "a", "too large", "b");

        _engine.Subscribe("target", consumer: 1, prefetch: 9);

        _engine.Delivered().ShouldBe(["a", "b"]);
    }

    [Fact]
    public void The_dead_letters_of_a_deleted_queue_leave_the_list()
    {
        Send(_engine, Source.Queue, "a", "deleted");
        Send(_engine, Source.Exchange, "b");
        _engine.Do(new DeleteQueue(QueueName.Of("source")));

        _engine.Subscribe("target", consumer: 1, prefetch: 9);

        _engine.Delivered().ShouldBe(["a", "b"]);
    }

    [Fact]
    public void What_one_request_cannot_fetch_follows_with_the_next_entries()
    {
        Send(_engine, Source.Exchange, [.. Enumerable.Repeat("m", 20)]);
        _engine.Do(new ChangeLimits(LimitChanges.To(new EngineLimits { MaxWorkPerEntry = 600 })));

        _engine.Do(new ChangeQueue(Target, new SettingChanges().Set(QueueSetting.MaxMessages, null)));

        _engine.Queue("target").Ready.ShouldBeInRange(2, 10);
        _engine.Wait(0);
        _engine.Queue("target").Ready.ShouldBe(20);
    }

    [Fact]
    public void In_cluster_version_1_only_the_timer_retries()
    {
        var old = new TestEngine(version: 1);
        Declare(old);
        Send(old, Source.Exchange, "a", "b");

        old.Receive("target");

        old.Queue("target").Ready.ShouldBe(0);
        old.Wait(1_000);
        old.Queue("target").Ready.ShouldBe(1);
    }

    /// <summary>The limit of the target comes from a policy, so that another policy can raise it.</summary>
    private static void Declare(TestEngine engine)
    {
        engine.Do(PolicyWith("max-length=1"));
        engine.Declare("target");
        engine.Declare("source", QueueSettings.Default with
        {
            TimeToLiveMs = 1,
            DeadLetters = new(default, new Utf8Text(Target.Utf8)),
            DeadLetterStrategy = DeadLetterStrategy.AtLeastOnce,
        });
        engine.Do(new DeclareExchange(0, Later, new ExchangeSettings(ExchangeType.Fanout) { IsDelayed = true }));
        engine.Do(new Bind(0, Later, new Utf8Text(Target.Utf8), default));
    }

    private static SetPolicy PolicyWith(string definition) => new(Written.Policy(definition, "^target$"));

    /// <summary>Sends messages that are due, or expire, after a moment.</summary>
    private static void Send(TestEngine engine, Source source, params string[] bodies)
    {
        foreach (string body in bodies)
        {
            engine.Do(source == Source.Queue ? TestEngine.Message("source", body)
                : new Publish(new MessageContent(Later.Bytes, default, Utf8Text.Of(body).Bytes)) { DelayMs = 1 });
        }

        engine.Wait(2);
    }

    private void FreeSpace(string way)
    {
        RequestResult result = way switch
        {
            "receive" => _engine.Do(new Receive(Target, 1, 30_000)),
            "subscribe" => _engine.Do(new Subscribe(Target, 1, 1, 1)),
            "purge" => _engine.Do(new PurgeQueue(Target)),
            "limit" => _engine.Do(new ChangeQueue(Target, new SettingChanges().Set(QueueSetting.MaxMessages, 2))),
            "policy" => _engine.Do(PolicyWith("max-length=2")),
            _ => default,
        };
        result.Refusal.ShouldBe(Refusal.None);
        _engine.Wait(way == "expiry" ? 100 : 0);
    }
}
