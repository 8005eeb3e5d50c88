using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Messages;
using RaftMQ.Queues.Settings;

namespace RaftMQ.Queues.Tests.Messages;

/// <summary>Reading messages without receiving them.</summary>
public sealed class PeekTests
{
    private readonly TestEngine _engine = new();

    [Fact]
    public void Messages_are_found_by_their_state_and_nothing_changes()
    {
        _engine.Declare("a", QueueSettings.Default with { MaxFailures = 4, RetryDelayMs = 0 });
        for (int i = 0; i < 5; i++)
        {
            _engine.Publish("a", $"{i}");
        }

        _engine.Settle(_engine.Receive("a").Single(), SettleOutcome.Reject);
        _engine.Settle(_engine.Receive("a").Single(), SettleOutcome.Release, delayMs: 1_000);
        Fail(_engine, times: 2);
        _engine.Receive("a", max: 1).Single().Message.IsAlone.ShouldBeTrue();
        ulong hash = _engine.Engine.StateHash;

        Bodies(MessageState.Parked).ShouldBe(["0"]);
        Bodies(MessageState.Delayed).ShouldBe(["1"]);
        Bodies(MessageState.Held).ShouldBe(["2"]);
        Bodies(MessageState.Ready).ShouldBe(["3", "4"]);
        _engine.Engine.StateHash.ShouldBe(hash);
    }

    [Theory]
    [InlineData(MessageState.Ready, 3)]
    [InlineData(MessageState.Held, 4)]
    [InlineData(MessageState.Parked, 2)]
    public void A_cursor_continues_after_each_message_also_where_the_holder_changes(MessageState state, int count)
    {
        _engine.Declare("a", QueueSettings.Default with { MaxFailures = 4, RetryDelayMs = 0 });
        for (int i = 0; i < 9; i++)
        {
            _engine.Publish("a", $"{i}");
        }

        _engine.Settle(_engine.Receive("a").Single(), SettleOutcome.Reject);
        _engine.Settle(_engine.Receive("a").Single(), SettleOutcome.Reject);
        var early = _engine.Receive("a").Single();
        _engine.Receive("a", max: 2);
        _engine.Settle(early, SettleOutcome.Release);
        _engine.Receive("a", max: 2);
        Fail(_engine, times: 2);
        QueueName name = QueueName.Of("a");
        StoredMessage[] all = [.. _engine.Engine.Messages(name, state)];

        all.Length.ShouldBe(count);
        for (int i = 0; i < count; i++)
        {
            MessageCursor? cursor = MessageCursor.Parse($"{MessageCursor.After(_engine.Engine.FindQueue(name)!, state, all[i])}");
            _engine.Engine.Messages(name, state, cursor).ShouldBe(all[(i + 1)..]);
        }
    }

    private static void Fail(TestEngine engine, int times)
    {
        for (int i = 0; i < times; i++)
        {
            engine.Settle(engine.Receive("a").Single(), SettleOutcome.Fail);
        }
    }

    private string[] Bodies(MessageState state) =>
        [.. _engine.Engine.Messages(QueueName.Of("a"), state).Select(stored => _engine.BodyOf(stored.Message))];
}
