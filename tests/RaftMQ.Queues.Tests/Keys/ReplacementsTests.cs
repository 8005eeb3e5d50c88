using System.Text;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Exchanges;
using RaftMQ.Queues.Keys;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.Tests.Mqtt;

namespace RaftMQ.Queues.Tests.Keys;

/// <summary>A publish with a key replaces or cancels waiting messages.</summary>
public sealed class ReplacementsTests
{
    private static readonly QueueName Queue = QueueName.Of("q");
    private static readonly MessageKey Key = new(Utf8Text.Of("reminder"), User: 1);

    private readonly TestEngine _test = new();

    [Fact]
    public void A_key_finds_only_the_waiting_messages_of_its_user()
    {
        _test.Declare("q");
        _test.Do(Keyed("delivered"));
        _test.Receive("q");
        _test.Do(Keyed("of another user") with { Key = Key with { User = 2 } });
        _test.Do(Keyed("delayed") with { DelayMs = 1_000 });

        _test.Do(Keyed("new"));

        _test.Bodies(Queue).ShouldBe(["delivered", "of another user", "new"]);
        _test.Do(Keyed("") with { Cancels = true }).Published.Cancelled.ShouldBe(1);
        _test.Bodies(Queue).ShouldBe(["delivered", "of another user"]);
    }

    [Fact]
    public void A_full_queue_accepts_the_successor_of_a_message()
    {
        _test.Declare("q", QueueSettings.Default with { MaxMessages = 1, Overflow = QueueOverflow.Reject });
        _test.Do(Keyed("old"));

        _test.Do(Keyed("new")).Refusal.ShouldBe(Refusal.None);
        _test.Do(Keyed("other") with { Key = Key with { User = 2 } }).Refusal.ShouldBe(Refusal.QueueFull);

        _test.Bodies(Queue).ShouldBe(["new"]);
    }

    [Fact]
    public void A_duplicate_does_not_remove_its_original()
    {
        _test.Declare("q", QueueSettings.Default with { DeduplicationWindowMs = 1_000 });
        Publish publish = Keyed("m") with { Id = "id"u8.ToArray() };
        _test.Do(publish);

        _test.Do(publish).IsDuplicate.ShouldBeTrue();

        _test.Bodies(Queue).ShouldBe(["m"]);
    }

    [Theory]
    [InlineData(0, 0)]
    [InlineData(0, 1_000)]
    [InlineData(1_000, 0)]
    [InlineData(1_000, 1_000)]
    public void A_key_acts_in_a_delayed_exchange_and_in_the_queues_behind_it(long firstDelayMs, long secondDelayMs)
    {
        var exchange = Utf8Text.Of("later");
        _test.Declare("q");
        _test.Do(new DeclareExchange(0, exchange, new ExchangeSettings(ExchangeType.Fanout) { IsDelayed = true }));
        _test.Do(new Bind(0, exchange, Utf8Text.Of("q"), default));
        _test.Do(Through("cancelled", firstDelayMs));

        _test.Do(Through("", secondDelayMs) with { Cancels = true }).Published.Cancelled.ShouldBe(1);
        _test.Do(Through("replaced", firstDelayMs));
        _test.Do(Through("kept", secondDelayMs));

        _test.Wait(1_000);
        _test.Bodies(Queue).ShouldBe(["kept"]);

        Publish Through(string body, long delayMs) =>
            new(new MessageContent(exchange.Bytes, default, Encoding.UTF8.GetBytes(body))) { Key = Key, DelayMs = delayMs };
    }

    [Fact]
    public void A_duplicate_that_an_exchange_delays_does_not_remove_its_original()
    {
        var exchange = Utf8Text.Of("later");
        _test.Declare("q", QueueSettings.Default with { DeduplicationWindowMs = 60_000 });
        _test.Do(new DeclareExchange(0, exchange, new ExchangeSettings(ExchangeType.Fanout) { IsDelayed = true }));
        _test.Do(new Bind(0, exchange, Utf8Text.Of("q"), default));
        var publish = new Publish(new(exchange.Bytes, default, "m"u8.ToArray())) { Key = Key, DelayMs = 10, Id = new byte[1] };
        _test.Do(publish);
        _test.Wait(10);

        _test.Do(publish);
        _test.Wait(10);

        _test.Bodies(Queue).ShouldBe(["m"]);
    }

    [Fact]
    public void A_key_does_not_find_a_message_that_a_session_must_resend()
    {
        _test.Do(MqttRequests.Connect("d", 1));
        _test.Do(MqttRequests.Filter("d", 1, "t"));
        _test.Do(MqttRequests.Message("t", "sent") with { Key = Key });
        _test.Do(new EndSession(1));
        _test.Do(MqttRequests.Message("t", "unsent") with { Key = Key });

        _test.Do(MqttRequests.Message("t", "new") with { Key = Key });

        _test.Bodies(MqttRequests.QueueOf("d")).ShouldBe(["sent", "new"]);
    }

    private static Publish Keyed(string body) => TestEngine.Message("q", body) with { Key = Key };
}
