using System.Text;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.DeadLetters;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Exchanges;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Messages;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.Trash;

namespace RaftMQ.Queues.Tests.Blocks;

/// <summary>Packed messages without spare memory. The random histories compare all other rules with the model.</summary>
public sealed class PackingTests
{
    private const int Positions = 16;
    private const int Backlog = 400;

    /// <summary>For about 60 ordinary messages.</summary>
    private const int SpareBytes = 20_000;

    private static readonly QueueName Name = QueueName.Of("q");
    private static readonly string[] Bodies = [.. Enumerable.Range(0, Backlog).Select(number => $"{number}")];

    private TestEngine _engine = new();

    private QueueMessages Messages => _engine.Engine.State.Queues.Find(Name)!.Messages;

    [Theory]
    [InlineData(2_047, 0)]
    [InlineData(2_048, 1_857)]
    public void A_queue_is_packed_from_2048_messages_on(int messages, int leastPacked)
    {
        _engine.Declare("q");

        Publish(0, messages, perEntry: 1_000);

        Messages.Packed.ShouldBeInRange(leastPacked, leastPacked == 0 ? 0 : messages);
    }

    [Fact]
    public void Consumers_that_never_acknowledge_stop_at_the_limit_and_then_get_all_in_order()
    {
        long limit = FillMemory(QueueSettings.Default);
        List<string> received = [];
        _engine.Do(new PauseQueue(Name, IsPaused: true));
        for (uint consumer = 1; consumer <= 3; consumer++)
        {
            _engine.Subscribe("q", consumer, Subscribe.MaxPrefetch);
        }

        _engine.Do(new PauseQueue(Name, IsPaused: false));
        List<Delivery> held = [.. _engine.Results.Deliveries];
        _engine.Wait(5_000);
        held.Count.ShouldBeInRange(20, Backlog / 2);
        _engine.Engine.MemoryBytes.ShouldBeLessThanOrEqualTo(limit);
        _engine.Engine.ViewOf(Name)!.Value.YieldsMemory.ShouldBeTrue();
        while (held.Count > 0)
        {
            received.AddRange(held.Select(delivery => _engine.BodyOf(delivery.Message)));
            _engine.Do(new Settle(held[0].Queue, SettleOutcome.Accept, ReceiptList.Of([.. held.Select(ReceiptOf)])));
            held = [.. _engine.Results.Deliveries];
        }

        received.ShouldBe(Bodies);
    }

    [Fact]
    public void A_queue_that_waits_for_memory_goes_on_when_another_queue_has_freed_some()
    {
        FillMemory(QueueSettings.Default);
        _engine.Subscribe("q", 1, Subscribe.MaxPrefetch);
        long before = _engine.Queue("q").Held;

        _engine.Do(new ChangeLimits(new LimitChanges().Set(EngineLimit.MaxMemoryBytes, EngineLimits.Highest)));
        _engine.Wait(999);
        _engine.Queue("q").Held.ShouldBe(before);
        _engine.Wait(1);

        _engine.Queue("q").Held.ShouldBe(Backlog);
    }

    [Fact]
    public void A_queue_delivers_in_order_even_far_above_the_limit()
    {
        FillMemory(QueueSettings.Default);
        _engine.Do(new ChangeLimits(new LimitChanges().Set(EngineLimit.MaxMemoryBytes, 1)));

        List<string> received = [];
        while (_engine.Receive("q", max: 100) is [_, ..] some)
        {
            received.AddRange(some.Select(delivery => _engine.BodyOf(delivery.Message)));
            _engine.Do(new Settle(some[0].Queue, SettleOutcome.Accept, ReceiptList.Of([.. some.Select(ReceiptOf)])));
        }

        received.ShouldBe(Bodies);
    }

    [Fact]
    public void A_consumer_that_parks_everything_needs_no_more_memory_and_a_redrive_brings_all_back()
    {
        long limit = FillMemory(QueueSettings.Default with { MaxFailures = 1, DeadLetterStrategy = DeadLetterStrategy.Park });

        while (_engine.Receive("q", max: 20) is [_, ..] some)
        {
            _engine.Do(new Settle(some[0].Queue, SettleOutcome.Reject, ReceiptList.Of([.. some.Select(ReceiptOf)])));
        }

        _engine.Queue("q").Parked.ShouldBe(Backlog);
        _engine.Engine.MemoryBytes.ShouldBeLessThanOrEqualTo(limit);
        for (int requests = 0; _engine.Queue("q").Parked > 0 && requests < Backlog; requests++)
        {
            _engine.Do(new RedriveQueue(Name));
        }

        _engine.Engine.Messages(Name, MessageState.Ready).Select(stored => _engine.BodyOf(stored.Message)).ShouldBe(Bodies);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Dead_letters_for_a_full_target_wait_packed_and_none_is_lost(bool expire)
    {
        _engine.Declare("dead", QueueSettings.Default with { MaxMessages = 0, Overflow = QueueOverflow.Reject });
        long limit = FillMemory(QueueSettings.Default with
        {
            TimeToLiveMs = 60_000,
            DeadLetters = new DeadLetterTarget(default, Utf8Text.Of("dead")),
            DeadLetterStrategy = DeadLetterStrategy.AtLeastOnce,
            Overflow = QueueOverflow.DropOldest,
        });

        _engine.Do(new ChangeQueue(Name, new SettingChanges().Set(QueueSetting.MaxMessages, expire ? Backlog : 0)));
        _engine.Wait(expire ? 60_001 : 0);

        _engine.Engine.MemoryBytes.ShouldBeLessThanOrEqualTo(limit);
        (Messages.Count, Messages.Packed > Backlog / 2).ShouldBe((Backlog, true));
        _engine.Do(new ChangeLimits(new LimitChanges().Set(EngineLimit.MaxMemoryBytes, 2 * limit)));
        _engine.Do(new ChangeQueue(QueueName.Of("dead"), new SettingChanges().Set(QueueSetting.MaxMessages, Backlog)));
        for (int seconds = 0; Messages.Count > 0 && seconds < 60; seconds++)
        {
            _engine.Wait(1_000);
        }

        _engine.Engine.Messages(QueueName.Of("dead")).Select(stored => _engine.BodyOf(stored.Message))
            .ShouldBe(Bodies, ignoreOrder: true);
    }

    [Fact]
    public void Dead_letters_can_leave_after_a_consumer_has_unpacked_and_rejected_all_that_it_could()
    {
        _engine.Declare("dead", QueueSettings.Default);
        _engine.Publish("dead", "nobody consumes this queue");
        FillMemory(QueueSettings.Default with { DeadLetters = new DeadLetterTarget(default, Utf8Text.Of("dead")) });
        Delivery[] all = _engine.Receive("q", max: Backlog);
        _engine.Engine.CanReceiveFrom(Name).ShouldBeFalse();

        _engine.Settle(all[0], SettleOutcome.Reject);

        _engine.Queue("dead").Ready.ShouldBe(2);
    }

    [Fact]
    public void Messages_expire_and_are_purged_without_any_memory()
    {
        FillMemory(QueueSettings.Default with { TimeToLiveMs = 60_000 });
        _engine.Do(new ChangeLimits(new LimitChanges().Set(EngineLimit.MaxMemoryBytes, 1)));
        _engine.Receive("q", max: 100, leaseMs: 600_000).Length.ShouldBeInRange(1, 99);

        _engine.Do(new PurgeQueue(Name) { Below = Backlog / 2 });
        _engine.Queue("q").Ready.ShouldBe((Backlog / 2) + 1);
        _engine.Wait(60_001);

        _engine.Queue("q").Ready.ShouldBe(0);
    }

    [Fact]
    public void A_change_of_one_packed_message_is_refused_without_memory_but_its_deletion_is_not()
    {
        _engine.Declare("other");
        FillMemory(QueueSettings.Default);
        _engine.Do(new ChangeLimits(new LimitChanges().Set(EngineLimit.MaxMemoryBytes, 1)));
        var handle = new MessageHandle(_engine.Queue("q").Id, Position.Of(0, 100));

        _engine.Do(new ChangeMessage(Name, handle, MessageAction.Move) { Target = Utf8Text.Of("other") })
            .Resource.ShouldBe(Resource.MemoryBytes);

        _engine.Do(new ChangeMessage(Name, handle, MessageAction.Delete)).Refusal.ShouldBe(Refusal.None);
        _engine.Queue("q").Ready.ShouldBe(Backlog - 1);
    }

    [Fact]
    public void A_purge_stays_packed_in_the_trash_and_returns_in_order()
    {
        FillMemory(QueueSettings.Default);
        long packedBytes = _engine.Engine.MemoryBytes;
        _engine.Do(new ChangeLimits(new LimitChanges().Set(EngineLimit.MaxMemoryBytes, 3 * packedBytes)
            .Set(EngineLimit.MaxMessagesPerPurge, 50)));

        while (!_engine.Do(new PurgeQueue(Name) { Below = Backlog + 1 }).Purged.IsComplete)
        {
            _engine.Wait(0);
        }

        _engine.Engine.TrashUse.Messages.ShouldBe(Backlog);
        _engine.Engine.TrashUse.MemoryBytes.ShouldBeLessThan(packedBytes);
        for (int requests = 0; requests < Backlog / 50; requests++)
        {
            _engine.Do(new RestoreTrash(1, Name)).Refusal.ShouldBe(Refusal.None);
        }

        _engine.Engine.Messages(Name).Select(stored => _engine.BodyOf(stored.Message)).ShouldBe(Bodies);
        Messages.Packed.ShouldBeGreaterThan(Backlog - (2 * Positions));
    }

    [Fact]
    public void The_backlog_of_an_older_version_is_packed_in_bounded_steps()
    {
        const int Old = 12_000;
        _engine = new TestEngine(version: 3);
        _engine.Declare("q");
        Publish(0, Old, perEntry: 1_000);
        long before = _engine.Engine.MemoryBytes;
        Messages.Packed.ShouldBe(0);

        _engine.SetVersion(4);
        _engine.Engine.NextAdvanceMs.ShouldBe(0);
        _engine.Apply(BatchWriter.Alone(default(AdvanceTime)));

        Messages.Packed.ShouldBeInRange(1_000, Old * 2 / 3);
        _engine.Wait(0);
        _engine.Engine.MemoryBytes.ShouldBeLessThan(before / 5);
    }

    [Fact]
    public void The_forgotten_copy_of_a_fan_out_needs_no_count_once_the_other_copy_is_gone()
    {
        _engine.Do(new ChangeLimits(new LimitChanges().Set(EngineLimit.BlockPositions, Positions)));
        foreach (string queue in (string[])["q", "healthy"])
        {
            _engine.Declare(queue);
            _engine.Do(new Bind(0, Utf8Text.Of("amq.topic"), Utf8Text.Of(queue), Utf8Text.Of("#")));
        }

        for (int first = 0; first < 100; first += 4)
        {
            Publish(first, 4, isRouted: true);
            _engine.Do(new PurgeQueue(QueueName.Of("healthy")) { IsPermanent = true });
        }

        Messages.Shared.ShouldBeLessThan(2 * Positions);
        _engine.Engine.MessageBytes.ShouldBe(Messages.Bytes);
    }

    private static Receipt ReceiptOf(Delivery delivery) => TestEngine.ReceiptOf(delivery);

    /// <returns>The limit of memory.</returns>
    private long FillMemory(QueueSettings settings)
    {
        _engine.Do(new ChangeLimits(new LimitChanges().Set(EngineLimit.BlockPositions, Positions)));
        _engine.Declare("q", settings);
        _engine.Do(new Bind(0, Utf8Text.Of("amq.topic"), Utf8Text.Of("q"), Utf8Text.Of("#")));
        Publish(0, Backlog, isRouted: true);
        Messages.Packed.ShouldBeGreaterThan(Backlog - (2 * Positions));

        // A virtual host gets nine tenths.
        long limit = (_engine.Engine.MemoryBytes + SpareBytes) * 10 / 9;
        _engine.Do(new ChangeLimits(new LimitChanges().Set(EngineLimit.MaxMemoryBytes, limit)));
        return limit;
    }

    private void Publish(int first, int count, bool isRouted = false, int perEntry = 100)
    {
        foreach (int[] numbers in Enumerable.Range(first, count).Chunk(perEntry))
        {
            _engine.DoTogether([.. numbers.Select(number => Request.Encode(isRouted
                ? new Publish(new MessageContent(Bytes("amq.topic"), Bytes($"key{number % 8}"), Bytes($"{number}")))
                : TestEngine.Message("q", $"{number}")))]);
        }

        static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);
    }
}
