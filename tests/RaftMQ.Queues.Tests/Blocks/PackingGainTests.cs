using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Messages;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Settings;

namespace RaftMQ.Queues.Tests.Blocks;

/// <summary>Packing never costs more than it frees, and the raise to version 5 undoes what has.</summary>
public sealed class PackingGainTests
{
    private static readonly QueueSettings WithPriorities = QueueSettings.Default with { MaxPriority = 255 };

    [Theory]
    [InlineData(4, true)]
    [InlineData(11, true)]
    [InlineData(24, true)]
    [InlineData(100, false)]
    [InlineData(256, false)]
    public void The_message_that_makes_a_queue_long_adds_no_more_than_itself(int priorities, bool isPacked)
    {
        var engine = new TestEngine();
        engine.Declare("q", WithPriorities);
        engine.PublishMany("q", 2_047, (number, publish) => publish with { Priority = (byte)(number % priorities) });
        long before = engine.Engine.MemoryBytes;

        engine.PublishMany("q", 1);

        engine.Engine.MemoryBytes.ShouldBeLessThanOrEqualTo(before + Footprint.Message);
        (engine.MessagesOf("q").Packed > 0).ShouldBe(isPacked);
    }

    [Fact]
    public void Messages_are_packed_behind_others_that_are_not_worth_it()
    {
        var engine = new TestEngine();
        engine.Declare("q", WithPriorities);
        engine.PublishMany("q", 2_100, (number, publish) => publish with { Priority = (byte)number });

        engine.PublishMany("q", 3_000);

        engine.MessagesOf("q").Packed.ShouldBeInRange(2_700, 3_100);
    }

    [Fact]
    public void A_queue_that_cannot_gain_is_not_examined_again_for_each_message()
    {
        var engine = new TestEngine();
        engine.Declare("q", WithPriorities);
        engine.PublishMany("q", 2_100, (number, each) => each with { Priority = (byte)number });

        Publish publish = TestEngine.Message("q", "");
        engine.DoTogether([.. Enumerable.Range(0, 500).Select(at => Request.Encode(publish with { Priority = (byte)at }))]);

        engine.Results.Work.ShouldBeLessThan(500 * 100);
        engine.Engine.NextAdvanceMs.ShouldBeGreaterThan(engine.Now);
    }

    [Fact]
    public void Dead_letters_keep_their_shared_history()
    {
        var engine = new TestEngine();
        KeepScatteredDeadLetters(engine);
        long before = engine.Engine.MemoryBytes;

        engine.PublishMany("q", 20);

        engine.Engine.MemoryBytes.ShouldBeLessThanOrEqualTo(before + (20 * (Footprint.Message + Footprint.EarlyMessage)));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void The_raise_to_version_5_brings_a_state_back_within_its_limit(bool hasHistories)
    {
        var engine = new TestEngine(version: 4);
        if (hasHistories)
        {
            KeepScatteredDeadLetters(engine);
        }
        else
        {
            engine.Declare("q", WithPriorities);
            engine.PublishMany("q", 2_047, (number, publish) => publish with { Priority = (byte)number });
        }

        long honestBytes = engine.Engine.MemoryBytes + (20 * Footprint.Message);
        engine.PublishMany("q", 20);
        engine.Limit(EngineLimit.MaxMemoryBytes, honestBytes * 5 / 4);
        engine.Engine.MemoryBytes.ShouldBeGreaterThan(engine.Engine.Limits.MaxMemoryBytes);
        (StoredMessage, Origin?)[] before = AllOf(engine);

        engine.SetVersion(5);
        engine.Wait(0);

        engine.Engine.MemoryBytes.ShouldBeLessThanOrEqualTo(honestBytes + (20 * Footprint.EarlyMessage));
        AllOf(engine).ShouldBe(before);
        engine.Publish("q", "new").Refusal.ShouldBe(Refusal.None);
    }

    private static (StoredMessage, Origin?)[] AllOf(TestEngine engine) => [.. engine.MessagesOf("q").InOrder()
        .Select(stored => (stored, engine.MessagesOf("q").OriginOf(stored.Position, stored.Message)))];

    /// <summary>The queue "q" is nearly long. It has one message in each range, and all have the same large history.</summary>
    private static void KeepScatteredDeadLetters(TestEngine engine)
    {
        const int Positions = 16;
        const int Kept = 30;
        engine.Declare("q");
        string next = "q";
        foreach (string hop in Enumerable.Range(0, 3).Select(number => new string((char)('a' + number), 250)))
        {
            engine.Declare(hop, QueueSettings.Default with { TimeToLiveMs = 0, DeadLetters = new(default, Utf8Text.Of(next)) });
            next = hop;
        }

        engine.PublishMany(next, Kept * Positions);
        Delivery[] all = engine.Receive("q", max: Kept * Positions);
        engine.Accept([.. all.Where((_, at) => at % Positions != 0)]);
        Receipt[] kept = [.. all.Where((_, at) => at % Positions == 0).Select(each => TestEngine.ReceiptOf(each))];
        engine.Do(new Settle(all[0].Queue, SettleOutcome.Release, ReceiptList.Of(kept)));
        engine.Queue("q").Ready.ShouldBe(Kept);
        engine.Limit(EngineLimit.MaxMemoryBytes, 10_000_000);
        engine.Limit(EngineLimit.BlockPositions, Positions);
    }
}
