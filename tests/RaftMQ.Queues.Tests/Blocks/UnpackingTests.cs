using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.DeadLetters;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Keys;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Settings;

namespace RaftMQ.Queues.Tests.Blocks;

/// <summary>A consumer without a prefetch leaves room to others, and never waits for ever.</summary>
public sealed class UnpackingTests
{
    private const int Positions = 16;
    private const int Backlog = 3_000;

    /// <summary>The backlog takes a quarter of this while it is packed, and one and a half times as much unpacked.</summary>
    private const int LimitBytes = 280_000;

    private static readonly QueueName Name = QueueName.Of("q");

    private readonly TestEngine _engine = new();

    public UnpackingTests()
    {
        _engine.Limit(EngineLimit.BlockPositions, Positions);
        _engine.Limit(EngineLimit.MaxMemoryBytes, LimitBytes);
        _engine.Declare("q");
        _engine.Declare("other");
        _engine.Publish("other", "purged");
        _engine.Do(new PurgeQueue(QueueName.Of("other")));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_consumer_that_only_reads_leaves_the_publishers_and_the_trash_their_room(bool comesFirst)
    {
        Action[] steps = [() => SubscribeGreedy(), () => _engine.PublishMany("q", Backlog)];
        Array.ForEach(comesFirst ? steps : [steps[1], steps[0]], step => step());
        _engine.Wait(5_000);

        _engine.PublishMany("other", 30);

        _engine.Queue("q").Held.ShouldBeInRange(100, Backlog / 3);
        _engine.Engine.TrashUse.Messages.ShouldBe(1);
    }

    [Fact]
    public void Receives_that_are_never_settled_leave_the_same_room()
    {
        _engine.PublishMany("q", Backlog);

        while (_engine.Receive("q", max: 50) is not [])
        {
            _engine.Wait(0);
        }

        _engine.Engine.CanReceiveFrom(Name).ShouldBeFalse("a long poll would repeat its request without end");
        _engine.PublishMany("other", 30);
        _engine.Engine.TrashUse.Messages.ShouldBe(1);
    }

    [Theory]
    [InlineData(30)]
    [InlineData(75)]
    [InlineData(200)]
    public void A_consumer_that_acknowledges_gets_all_in_order_however_full_the_memory_is(int percent)
    {
        _engine.PublishMany("q", Backlog);
        _engine.FillTo(percent);
        _engine.Wait(0);
        long trashed = _engine.Engine.TrashUse.Messages;
        ulong consumer = SubscribeGreedy();

        List<string> received = [];
        while (_engine.HeldBy(consumer, "q") is [_, ..] held)
        {
            received.AddRange(held.Select(delivery => _engine.BodyOf(delivery.Message)));
            _engine.Accept(held);
        }

        received.ShouldBe(Enumerable.Range(0, Backlog).Select(number => $"{number}"));
        _engine.Engine.TrashUse.Messages.ShouldBe(trashed);
    }

    [Theory]
    [InlineData(30)]
    [InlineData(75)]
    [InlineData(200)]
    public void A_stuck_consumer_stops_neither_another_consumer_nor_a_receive(int percent)
    {
        _engine.PublishMany("q", Backlog);
        _engine.Do(new PauseQueue(Name, IsPaused: true));
        SubscribeGreedy();
        ulong healthy = _engine.Subscribe("q", consumer: 2, prefetch: 1);
        _engine.FillTo(percent);

        _engine.Do(new PauseQueue(Name, IsPaused: false));
        _engine.Wait(0);

        for (int round = 0; round < Positions + 2; round++)
        {
            Delivery[] held = _engine.HeldBy(healthy, "q");
            held.ShouldNotBeEmpty();
            _engine.Accept(held);
            _engine.Accept([_engine.Receive("q").ShouldHaveSingleItem()]);
        }
    }

    /// <summary>The honest twin: each worker acknowledges only when it has all that its prefetch allows.</summary>
    [Fact]
    public void Workers_with_a_prefetch_get_their_whole_batches()
    {
        _engine.PublishMany("q", Backlog);
        _engine.Do(new PauseQueue(Name, IsPaused: true));
        ulong[] workers = [.. Enumerable.Range(1, 4).Select(id => _engine.Subscribe("q", (uint)id, prefetch: 150))];

        _engine.Do(new PauseQueue(Name, IsPaused: false));
        _engine.Wait(0);

        workers.Select(worker => _engine.HeldBy(worker, "q").Length).ShouldBe([150, 150, 150, 150]);
    }

    [Fact, Slow]
    public void A_consumer_without_a_prefetch_gets_a_large_batch_in_a_full_broker()
    {
        // Consumers may use 1/128 of the used memory beyond the limit for publishes. Empty queues fill it fastest.
        _engine.PublishMany("q", Backlog);
        _engine.Limit(EngineLimit.MaxMemoryBytes, 100 * LimitBytes);
        foreach (QueueName[] names in Enumerable.Range(0, 2_500).Select(number => QueueName.Of($"{number}")).Chunk(1_000))
        {
            _engine.DoTogether([.. names.Select(name => Request.Encode(new DeclareQueue(name, QueueSettings.Default)))]);
        }

        _engine.FillTo(85);
        _engine.Wait(0);

        SubscribeGreedy();
        _engine.Wait(0);

        _engine.Queue("q").Held.ShouldBeGreaterThan(32 * Positions);
    }

    [Fact]
    public void A_length_limit_sends_dead_letters_at_once_while_a_consumer_yields()
    {
        _engine.PublishMany("q", Backlog);
        SubscribeGreedy();
        _engine.Wait(0);
        long ready = _engine.Queue("q").Ready;
        QueueSettings limited = QueueSettings.Default with
        {
            MaxMessages = ready,
            Overflow = QueueOverflow.DropOldest,
            DeadLetters = new DeadLetterTarget(default, Utf8Text.Of("other")),
        };
        _engine.Do(new ChangeQueue(Name, SettingChanges.To(limited)));

        _engine.PublishMany("q", 5);

        _engine.Queue("q").Ready.ShouldBe(ready);
        _engine.Queue("other").Ready.ShouldBeInRange(1, 5);
    }

    /// <summary>The honest twin: holding such messages back saves nothing, because too few wait to be packed.</summary>
    [Fact]
    public void A_consumer_that_waits_for_the_last_messages_gets_them_after_a_minute()
    {
        const int Batch = (16 * Positions) + 10;
        SubscribeGreedy();
        _engine.PublishMany("q", Batch - 20);
        _engine.FillTo(50);
        _engine.PublishMany("q", 20);
        _engine.Queue("q").Ready.ShouldBe(10);

        _engine.Wait(59_000);
        _engine.Queue("q").Ready.ShouldBe(10);
        _engine.Wait(1_000);

        _engine.Queue("q").Held.ShouldBe(Batch);
    }

    [Fact]
    public void Transactions_cannot_move_a_packed_backlog_into_a_queue_that_does_not_pack()
    {
        _engine.Do(TestEngine.Message("other", "keyed") with { Key = new MessageKey(Utf8Text.Of("k"), User: 1) });
        _engine.PublishMany("other", 40);
        _engine.PublishMany("q", Backlog);
        _engine.FillTo(85);

        RequestResult result = default;
        for (int moved = 0; moved < Backlog / 50 && !result.IsRefused; moved++)
        {
            Delivery[] held = _engine.Receive("q", max: 50);
            var receipts = ReceiptList.Of([.. held.Select(each => TestEngine.ReceiptOf(each))]);
            Publish[] results = [.. held.Select(_ => TestEngine.Message("other", "result"))];
            result = _engine.Do(new Transaction([new Settle(held[0].Queue, SettleOutcome.Accept, receipts)], results));
        }

        result.Resource.ShouldBe(Resource.MemoryBytes);
        _engine.Engine.MemoryBytes.ShouldBeLessThanOrEqualTo(_engine.Engine.Limits.MaxMemoryBytes);
    }

    private ulong SubscribeGreedy() => _engine.Subscribe("q", consumer: 1, Subscribe.MaxPrefetch);
}
