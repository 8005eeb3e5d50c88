using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Exchanges;
using RaftMQ.Queues.Keys;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Messages;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.Snapshots;
using RaftMQ.Queues.Streams;
using RaftMQ.Queues.Tests.Groups;
using RaftMQ.Queues.Trash;
using RaftMQ.Queues.VirtualHosts;

namespace RaftMQ.Queues.Tests.Trash;

/// <summary>What the model cannot check: the room of the trash, and what its entries say.</summary>
public sealed class TrashingTests
{
    private static readonly QueueName Orders = QueueName.Of("orders");

    private readonly TestEngine _engine = new();

    private IEnumerable<TrashInfo> Entries => _engine.Engine.VirtualHosts().SelectMany(host => _engine.Engine.TrashOf(host.Id));

    [Fact]
    public void Cluster_version_2_has_no_trash()
    {
        var engine = new TestEngine(version: 2);
        engine.Declare("orders");
        engine.Publish("orders", "m");

        engine.Do(new PurgeQueue(Orders));
        engine.Do(new DeleteQueue(Orders));

        engine.Engine.TrashOf(0).ShouldBeEmpty();
    }

    [Theory]
    [InlineData(4, 0)]
    [InlineData(5, 1)]
    public void The_purge_and_the_deletion_of_a_queue_that_is_not_durable_go_to_the_trash(int version, int kept)
    {
        var engine = new TestEngine(version);
        engine.Do(new DeclareQueue(Orders, new QueueDeclaration(QueueType.Classic, default, durable: false, autoDelete: false)));
        engine.Publish("orders", "purged");
        engine.Do(new PurgeQueue(Orders));
        engine.Engine.TrashUse.Messages.ShouldBe(kept);

        engine.Publish("orders", "deleted");
        engine.Do(new DeleteQueue(Orders));

        engine.Engine.TrashUse.Messages.ShouldBe(2 * kept);
    }

    [Fact]
    public void An_empty_queue_that_is_not_durable_leaves_no_entry()
    {
        _engine.Do(new DeclareQueue(Orders, new QueueDeclaration(QueueType.Classic, default, durable: false, autoDelete: false)));

        _engine.Do(new DeleteQueue(Orders));

        Entries.ShouldBeEmpty();
    }

    [Fact]
    public void A_publisher_fills_the_memory_as_far_with_a_full_trash_as_with_none()
    {
        Limit(EngineLimit.MaxMemoryBytes, 100_000);
        _engine.Declare("orders");
        int withoutTrash = Fill(Orders, int.MaxValue);
        _engine.Do(new PurgeQueue(Orders) { IsPermanent = true });
        Fill(Orders, withoutTrash / 2);
        _engine.Do(new PurgeQueue(Orders));
        _engine.Wait(1);
        Entries.ShouldHaveSingleItem().Messages.ShouldBe(withoutTrash / 2);

        Fill(Orders, withoutTrash / 2);
        _engine.Wait(1);

        // The eviction comes while the publisher is far from its limit.
        (Entries.Single().State, Entries.Single().Lost).ShouldBe((TrashState.Evicted, withoutTrash / 2));
        ((withoutTrash / 2) + Fill(Orders, int.MaxValue)).ShouldBe(withoutTrash);
    }

    [Fact]
    public void A_snapshot_keeps_which_entries_were_evicted_after_they_were_kept()
    {
        _engine.Declare("orders");
        FillAndPurge(Orders, 40);
        Limit(EngineLimit.MaxTrashBytes, 1);
        _engine.Wait(1);
        FillAndPurge(Orders, 40);

        using EngineSnapshot snapshot = _engine.Engine.Capture();
        IEnumerable<ReadOnlyMemory<byte>> chunks = snapshot.Encode(1_000).Select(chunk => (ReadOnlyMemory<byte>)chunk.ToArray());
        var restored = QueueEngine.Restore(chunks, _engine.Engine.StateHash, _engine.Engine.Features);

        restored.State.Trash.InOrder.Select(entry => (entry.State, entry.WasEvictedEarly))
            .ShouldBe([(TrashState.Evicted, true), (TrashState.Evicted, false)]);
    }

    [Fact]
    public void The_virtual_host_that_uses_most_loses_the_oldest_of_its_equal_entries()
    {
        Limit(EngineLimit.MaxTrashBytes, 30_000);
        QueueName ofOther = QueueName.Of("orders", _engine.Do(new CreateVirtualHost(Utf8Text.Of("other"))).Declared.Id);
        Array.ForEach([Orders, ofOther], name => _engine.Do(new DeclareQueue(name, QueueSettings.Default)));
        FillAndPurge(ofOther, 20);

        for (int i = 0; i < 10; i++)
        {
            FillAndPurge(Orders, 40);
        }

        _engine.Engine.TrashOf(ofOther.VirtualHost).ShouldHaveSingleItem().Messages.ShouldBe(20);
        TrashState[] newestFirst = [.. _engine.Engine.TrashOf(0).Select(entry => entry.State)];
        newestFirst.ShouldBeInOrder();
        (newestFirst[0], newestFirst[^1]).ShouldBe((TrashState.Kept, TrashState.Evicted));
        _engine.Engine.TrashUse.DiskBytes.ShouldBeInRange(20_000, 30_000);
    }

    [Theory]
    [InlineData(EngineLimit.MaxTrashBytes)]
    [InlineData(EngineLimit.MaxMemoryBytes)]
    public void Small_entries_outlive_a_large_one_that_is_in_the_way(EngineLimit limit)
    {
        _engine.Declare("orders");
        Array.ForEach([1, 2, 1_000, 3], messages => FillAndPurge(Orders, messages));
        TrashUse use = _engine.Engine.TrashUse;

        Limit(limit, limit == EngineLimit.MaxTrashBytes ? use.DiskBytes / 2 : _engine.Engine.MemoryBytes + use.MemoryBytes);
        _engine.Wait(1);

        Entries.Select(entry => (entry.Messages, entry.Lost)).ShouldBe([(3, 0), (0, 1_000), (2, 0), (1, 0)]);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_permanent_removal_erases_the_earlier_entries_of_its_queue_only(bool deletes)
    {
        QueueName other = QueueName.Of("other");
        _engine.Declare("other");
        _engine.Declare("orders");
        FillAndPurge(other, 1);
        Fill(Orders, 2);
        _engine.Do(new DeleteQueue(Orders));
        _engine.Declare("orders");
        FillAndPurge(Orders, 3);

        _engine.Do<IOperation>(
            deletes ? new DeleteQueue(Orders) { IsPermanent = true } : new PurgeQueue(Orders) { IsPermanent = true });

        Entries.ShouldHaveSingleItem().Removal.Queue.ShouldBe(other);
    }

    [Fact]
    public void A_purge_that_is_too_large_for_the_trash_frees_its_space_at_once_and_pushes_nothing_out()
    {
        Limit(EngineLimit.MaxTrashBytes, 5_000);
        _engine.Declare("orders");
        FillAndPurge(Orders, 2);
        long used = _engine.Engine.TrashUse.DiskBytes;
        Fill(Orders, 100);

        _engine.Do(new PurgeQueue(Orders));

        _engine.Engine.TrashUse.DiskBytes.ShouldBe(used);
        _engine.Wait(1);
        Entries.Select(entry => (entry.Messages, entry.Lost)).ShouldBe([(0, 100), (2, 0)]);
    }

    [Fact]
    public void A_restore_leaves_an_old_receipt_stale()
    {
        _engine.Declare("orders");
        _engine.Publish("orders", "m");
        Delivery first = _engine.Receive("orders", leaseMs: 10).ShouldHaveSingleItem();
        _engine.Wait(20);
        _engine.Wait(60_000);
        _engine.Do(new PurgeQueue(Orders));

        _engine.Do(new RestoreTrash(1, Orders)).Restored.ShouldBe(new(1, IsComplete: true));

        _engine.Settle(first, SettleOutcome.Accept).ShouldBe(SettleResult.Stale);
        _engine.Do(new RestoreTrash(1, Orders)).Restored.ShouldBe(new(0, IsComplete: true));
        _engine.Receive("orders", max: 5).ShouldHaveSingleItem().Message.DeliveryCount.ShouldBe(2);
    }

    [Fact]
    public void An_unacked_message_of_a_deleted_queue_is_delivered_again_after_the_restore()
    {
        _engine.Declare("orders");
        _engine.Publish("orders", "m");
        Delivery first = _engine.Receive("orders", leaseMs: 60_000).ShouldHaveSingleItem();
        _engine.Do(new DeleteQueue(Orders));
        _engine.Declare("orders");

        _engine.Do(new RestoreTrash(1, Orders)).Restored.ShouldBe(new(1, IsComplete: true));

        Delivery second = _engine.Receive("orders", max: 5).ShouldHaveSingleItem();
        second.IsRedelivered.ShouldBeTrue();
        _engine.Settle(first, SettleOutcome.Accept).ShouldNotBe(SettleResult.Done);
        _engine.Settle(second, SettleOutcome.Accept).ShouldBe(SettleResult.Done);
    }

    [Fact]
    public void Only_the_drops_of_a_change_go_to_the_trash_and_return_when_the_limit_is_gone()
    {
        _engine.Declare("orders", QueueSettings.Default with { Overflow = QueueOverflow.DropOldest });
        Fill(Orders, 5);
        _engine.Do(new ChangeQueue(Orders, new SettingChanges().Set(QueueSetting.MaxMessages, 2)));
        _engine.Publish("orders", "pushes out 3");

        Entries.ShouldHaveSingleItem().Messages.ShouldBe(3);
        RequestResult refused = _engine.Do(new RestoreTrash(1, Orders));
        (refused.Refusal, refused.Setting, refused.Limit).ShouldBe((Refusal.QueueFull, QueueSetting.MaxMessages, 2));

        _engine.Do(new ChangeQueue(Orders, new SettingChanges().Set(QueueSetting.MaxMessages, null)));
        _engine.Do(new RestoreTrash(1, Orders));
        _engine.Receive("orders", max: 9);
        _engine.Delivered().ShouldBe(["0", "1", "2", "4", "pushes out 3"]);
    }

    /// <summary>The memory of origins counts by groups of neighbours. Each step is also applied to a restored snapshot.</summary>
    [Fact]
    public void Messages_return_into_the_middle_and_to_the_front_of_messages_with_the_same_origin()
    {
        uint id = _engine.Declare("orders");
        var fanout = Utf8Text.Of("amq.fanout");
        _engine.Do(new Bind(0, fanout, Utf8Text.Of("orders"), default));
        Enumerable.Range(0, 8).ToList().ForEach(_ => _engine.Do(new Publish(new MessageContent(fanout.Bytes, default, default))));
        long memoryBytes = _engine.Engine.MemoryBytes;
        ulong[] positions = [.. _engine.Engine.Messages(Orders).Select(stored => stored.Position)];
        Array.ForEach([4, 1, 0, 5], i => _engine.Do(new ChangeMessage(Orders, new(id, positions[i]), MessageAction.Delete)));

        Array.ForEach([3U, 4U, 1U, 2U], entry => _engine.Do(new RestoreTrash(entry, Orders)).Restored.Messages.ShouldBe(1));

        _engine.Engine.Messages(Orders).Select(stored => stored.Position).ShouldBe(positions);
        _engine.Engine.MemoryBytes.ShouldBeGreaterThanOrEqualTo(memoryBytes);
        _engine.Do(new PurgeQueue(Orders) { IsPermanent = true }).Purged.Messages.ShouldBe(8);
    }

    [Fact]
    public void A_deleted_stream_returns_at_its_offsets()
    {
        var declare = new DeclareQueue(Orders, QueueDeclaration.WithPresets(QueueType.Stream));
        _engine.Do(declare);
        FillAndPurge(Orders, 3);
        Fill(Orders, 2);
        _engine.Do(new StoreOffset(Orders, Utf8Text.Of("audit"), 4));
        _engine.Do(new DeleteQueue(Orders));
        _engine.Do(declare);

        _engine.Do(new RestoreTrash(2, Orders));

        _engine.Queue("orders").Offsets.ShouldBe((3, 5));
        _engine.Engine.FindTrash(2)!.Offsets[Utf8Text.Of("audit")].ShouldBe(4);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void Restored_messages_come_before_the_newer_messages_of_their_group(int perGroup)
    {
        _engine.Do(new DeclareQueue(QueueName.Of("q"), QueueSettings.Default with { MaxPerGroup = perGroup }));
        Array.ForEach(["1", "2", "3"], body => _engine.Do(GroupingTests.Grouped(body, "a")));
        _engine.Do(new PurgeQueue(QueueName.Of("q")));
        Array.ForEach(["4", "5"], body => _engine.Do(GroupingTests.Grouped(body, "a")));

        _engine.Do(new RestoreTrash(1, QueueName.Of("q")));

        _engine.Engine.Messages(QueueName.Of("q")).Select(stored => stored.Holder == 0)
            .ShouldBe([true, perGroup == 2, false, false, false]);
    }

    [Fact]
    public void A_message_does_not_return_if_a_newer_one_would_have_replaced_it()
    {
        var keyed = new Publish(MessageContent.For(Orders, default)) { Key = new MessageKey(Utf8Text.Of("x"), User: 0) };
        _engine.Declare("orders");
        _engine.Do(keyed);
        _engine.Do(new PurgeQueue(Orders));
        _engine.Do(keyed);

        _engine.Do(new RestoreTrash(1, Orders)).Restored.ShouldBe(new Restored(0, IsComplete: true));

        (_engine.Queue("orders").Ready, Entries.Single().Lost).ShouldBe((1, 1));
    }

    [Fact]
    public void A_newer_message_of_the_same_log_entry_also_keeps_an_older_one_from_returning()
    {
        byte[] keyed = Request.Encode(
            new Publish(MessageContent.For(Orders, default)) { Key = new MessageKey(Utf8Text.Of("x"), User: 0) });
        _engine.Declare("orders");
        _engine.DoTogether(keyed, Request.Encode(new PurgeQueue(Orders)), keyed);

        _engine.Do(new RestoreTrash(1, Orders)).Restored.ShouldBe(new Restored(0, IsComplete: true));
    }

    [Fact, Slow]
    public void Deleted_empty_queues_do_not_push_out_an_entry_with_messages()
    {
        (QueueEngine engine, EngineResults results, BatchWriter writer) = (new(), new(), new());
        var declare = new DeclareQueue(Orders, QueueSettings.Default);
        Apply(BatchWriter.Alone(new OpenRun(1, 0, 1)));
        for (ulong batch = 1; batch <= 10_010; batch++)
        {
            IOperation[] filling =
                batch == 1 ? [new Publish(MessageContent.For(Orders, default))] : [BindTo("amq.direct"), BindTo("amq.topic")];
            Array.ForEach(
                [declare, .. filling, new DeleteQueue(Orders)], (IOperation each) => writer.TryAdd(Request.Encode(each)));
            Apply(writer.Complete(1, batch));
        }

        Apply(BatchWriter.Alone(new AdvanceTime()));

        (engine.TrashUse.Entries, engine.TrashUse.Messages).ShouldBe((10_000, 1));

        static Bind BindTo(string exchange) => new(0, Utf8Text.Of(exchange), Utf8Text.Of("orders"), default);

        void Apply(byte[] payload) => engine.Apply(new CommittedEntry(engine.LastIndex + 1, 1_000, payload), results);
    }

    private void Limit(EngineLimit limit, long value) => _engine.Do(new ChangeLimits(new LimitChanges().Set(limit, value)));

    /// <returns>How many messages the queue has accepted.</returns>
    private int Fill(QueueName queue, int most) => Enumerable.Range(0, most)
        .Select(i => new Publish(MessageContent.For(queue, Utf8Text.Of($"{i}").Bytes)) { VirtualHost = queue.VirtualHost })
        .TakeWhile(publish => !_engine.Do(publish).IsRefused).Count();

    private void FillAndPurge(QueueName queue, int messages)
    {
        Fill(queue, messages).ShouldBe(messages);
        _engine.Do(new PurgeQueue(queue));
        _engine.Wait(1);
    }
}
