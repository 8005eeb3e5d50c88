using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Exchanges;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Messages;
using RaftMQ.Queues.Policies;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.Snapshots;
using RaftMQ.Queues.Statistics;

namespace RaftMQ.Queues.Tests.Snapshots;

/// <summary>Snapshots of the engine. All other tests check after each entry that a snapshot restores the whole state.</summary>
public sealed class SnapshotTests
{
    private const int Messages = 20_000;
    private static readonly QueueName Name = QueueName.Of("a");

    [Fact]
    public void A_restored_engine_continues_the_work_that_was_left_with_the_same_queue()
    {
        var engine = new TestEngine();
        engine.Do(new ChangeLimits(LimitChanges.To(new EngineLimits { WorkPerRequest = 0, WorkPerAdvance = 2 })));
        foreach (string queue in (string[])["a", "b"])
        {
            uint id = engine.Declare(queue);
            Enumerable.Range(0, 5).ToList().ForEach(_ => engine.Publish(queue, queue));
            engine.Subscribe(queue, consumer: id, prefetch: 5);
        }

        // Every third entry is followed by a restore, and the copy must give the same deliveries.
        for (int step = 0; step < 10; step++)
        {
            engine.Apply(BatchWriter.Alone(default(AdvanceTime)));
            engine.Delivered().ShouldBe([step % 2 == 0 ? "a" : "b"]);
        }
    }

    [Fact]
    public void A_snapshot_keeps_that_a_consumer_does_not_acknowledge()
    {
        var engine = new TestEngine();
        uint queue = engine.Declare("a");
        engine.Do(new Subscribe(Name, Consumer: 1, Session: 1, Prefetch: 5) { AutoAck = true });
        using EngineSnapshot snapshot = engine.Engine.Capture();
        QueueEngine restored = QueueEngine.Restore(snapshot.Encode(10_000), snapshot.StateHash, snapshot.Features);

        Send(restored, new EngineResults(), restored.LastRunOf(1)!.Value.LastBatch + 1, TestEngine.Message("a", "m"));

        DeliveryCounters counted = restored.StatisticsOf(queue)!.Value.Deliveries;
        (counted.Pushed, counted.PushedAutoAck).ShouldBe((0, 1));
    }

    [Fact]
    public async Task A_snapshot_is_written_on_another_thread_while_the_engine_goes_on()
    {
        var (engine, results) = FilledEngine();
        ulong hash = engine.ComputeStateHash();
        using EngineSnapshot snapshot = engine.Capture();

        Task<byte[][]> writing = Task.Run(() => Encode(snapshot), TestContext.Current.CancellationToken);
        ulong batch = engine.LastRunOf(1)!.Value.LastBatch;
        do
        {
            // Removes messages at the front, changes them, and adds others.
            Send(engine, results, ++batch, new Receive(Name, 500, 1_000));
            Receipt[] receipts =
            [
                .. results.Deliveries.Where((_, i) => i % 3 == 0).Select(delivery => TestEngine.ReceiptOf(delivery)),
            ];
            Send(
                engine,
                results,
                ++batch,
                receipts.Length == 0 ? new SetPrefetch(1, 1) : new Settle(1, SettleOutcome.Accept, ReceiptList.Of(receipts)));
            Send(engine, results, ++batch, TestEngine.Message("a", "new"));
        }
        while (!writing.IsCompleted);

        snapshot.StateHash.ShouldBe(hash);
        Restore(await writing, hash).FindQueue(Name)!.Ready.ShouldBe(Messages);
    }

    [Fact]
    public void A_waiting_message_takes_about_ten_bytes()
    {
        var (engine, _) = FilledEngine();
        using EngineSnapshot snapshot = engine.Capture();

        Encode(snapshot).Sum(chunk => (double)chunk.Length).ShouldBeLessThan(10.0 * Messages);
        Message[] contents = [.. snapshot.Messages()];
        contents.Length.ShouldBeLessThan(Messages / 20, "neighbours in a block are listed together");
        engine.Messages(Name).Count(stored => contents.Any(content => content.Entry == stored.Message.Entry
            && stored.Message.Offset >= content.Offset
            && stored.Message.Offset + stored.Message.Length <= content.Offset + content.Length)).ShouldBe(Messages);
    }

    [Fact]
    public void A_snapshot_lists_ready_and_held_messages()
    {
        var engine = new TestEngine();
        engine.Declare("a");
        engine.Publish("a", "held");
        engine.Receive("a");
        engine.Publish("a", "ready");

        using EngineSnapshot snapshot = engine.Engine.Capture();

        snapshot.Messages().Select(message => engine.BodyOf(message)).ShouldBe(["ready", "held"], ignoreOrder: true);
    }

    [Fact]
    public void The_state_hash_is_recalculated_only_for_changed_parts()
    {
        const int Queues = 1_000;
        var engine = new QueueEngine();
        var results = new EngineResults();
        engine.Apply(new CommittedEntry(1, 1_000_000, BatchWriter.Alone(new OpenRun(1, 0, 7))), results);
        for (uint i = 1; i <= Queues; i++)
        {
            Send(engine, results, i, new DeclareQueue(QueueName.Of($"{i}"), QueueSettings.Default));
        }

        AllocatedByHash().ShouldBeGreaterThan(100 * Queues);
        Send(engine, results, Queues + 1, TestEngine.Message("7", "a message"));

        AllocatedByHash().ShouldBeLessThan(10 * Queues);
        engine.StateHash.ShouldBe(engine.ComputeStateHash());

        long AllocatedByHash()
        {
            long before = GC.GetAllocatedBytesForCurrentThread();
            _ = engine.StateHash;
            return GC.GetAllocatedBytesForCurrentThread() - before;
        }
    }

    /// <summary>Release 0.1.0 made such states, and a cluster that began with it may still have one.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Only_a_deleted_exchange_may_name_a_policy_that_is_gone(bool isDeleted)
    {
        var engine = new TestEngine();
        Utf8Text name = Utf8Text.Of("events");
        engine.Do(new DeclareExchange(0, name, new ExchangeSettings(ExchangeType.Fanout)));
        Topology topology = engine.Engine.State.Topology;
        Exchange exchange = topology.Find(0, name)!;
        exchange.IsDeleted = isDeleted;
        topology.SetPolicy(exchange, Policy.Placeholder(0, Utf8Text.Of("gone")));
        using EngineSnapshot snapshot = engine.Engine.Capture();

        Exception? refusal = Record.Exception(() => Restore(Encode(snapshot), engine.Engine.ComputeStateHash()));

        (refusal is null).ShouldBe(isDeleted, refusal?.Message);
    }

    [Fact]
    public void A_damaged_snapshot_is_refused()
    {
        var engine = new TestEngine();
        engine.Declare("a", QueueSettings.Default with { MaxFailures = 3 });
        engine.Publish("a", "1", key: "k");
        engine.Subscribe("a", consumer: 1, prefetch: 1);
        ulong hash = engine.Engine.ComputeStateHash();
        using EngineSnapshot snapshot = engine.Engine.Capture();
        byte[] bytes = [.. Encode(snapshot).SelectMany(chunk => chunk)];
        Restore([bytes], hash).LastIndex.ShouldBe(engine.Engine.LastIndex);

        for (int i = 0; i < bytes.Length; i++)
        {
            bytes[i] ^= 1;
            Should.Throw<Exception>(() => Restore([bytes], hash)).ShouldBeOfType<FormatException>($"byte {i}");
            bytes[i] ^= 1;
        }

        Should.Throw<FormatException>(() => Restore([bytes[..^1]], hash));
    }

    private static (QueueEngine Engine, EngineResults Results) FilledEngine()
    {
        var (engine, results) = (new QueueEngine(), new EngineResults());
        engine.Apply(new CommittedEntry(1, 1_000_000, BatchWriter.Alone(new OpenRun(1, 0, 7))), results);
        Send(engine, results, 1, new DeclareQueue(Name, QueueSettings.Default));
        Send(engine, results, 2, new ChangeLimits(new LimitChanges()));
        ulong batch = 3;
        byte[] request = Request.Encode(TestEngine.Message("a", "a message"));
        for (int i = 0; i < Messages; i += 1_000)
        {
            var writer = new BatchWriter();
            Enumerable.Repeat(request, 1_000).ShouldAllBe(message => writer.TryAdd(message));
            engine.Apply(new CommittedEntry(engine.LastIndex + 1, engine.LastTimeMs + 3, writer.Complete(1, batch++)), results);
        }

        engine.LastRunOf(1)!.Value.LastBatch.ShouldBe(batch - 1);
        return (engine, results);
    }

    private static void Send(QueueEngine engine, EngineResults results, ulong batch, IOperation operation)
    {
        var writer = new BatchWriter();
        writer.TryAdd(Request.Encode(operation)).ShouldBeTrue();
        engine.Apply(
            new CommittedEntry(engine.LastIndex + 1, Math.Max(engine.LastTimeMs, 1_000_000), writer.Complete(1, batch)),
            results);
        results.IsSkipped.ShouldBeFalse();
    }

    private static byte[][] Encode(EngineSnapshot snapshot) => [.. snapshot.Encode(10_000).Select(chunk => chunk.ToArray())];

    private static QueueEngine Restore(byte[][] chunks, ulong hash) =>
        QueueEngine.Restore(chunks.Select(chunk => new ReadOnlyMemory<byte>(chunk)), hash, ClusterFeatures.Newest);
}
