using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Exchanges;
using RaftMQ.Queues.Groups;
using RaftMQ.Queues.Properties;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.Snapshots;
using RaftMQ.Queues.Tests.Model;

namespace RaftMQ.Queues.Tests.Snapshots;

/// <summary>All other tests of the engine show that the check accepts each valid snapshot.</summary>
[Collection("memory")]
public sealed class SnapshotCheckTests
{
    private static readonly Utf8Text Fanout = Utf8Text.Of("amq.fanout");

    /// <summary>The error for a wrong hash names the hash that was found. So equal errors also mean equal states.</summary>
    [Fact]
    public void The_check_refuses_a_changed_snapshot_for_the_same_reason_as_a_restore()
    {
        HashSet<string?> errors = [];

        // Seed 23 has a queue whose head is packed.
        foreach (int seed in Enumerable.Range(1, Effort.Of(quick: 1, gate: 7, full: 50)).Union([23]))
        {
            var comparison = new Comparison();
            var history = new RandomHistory(seed, comparison.Model);
            Enumerable.Range(0, 50).ToList().ForEach(_ => comparison.Apply(history.Next(isTimeDue: false)));
            using EngineSnapshot snapshot = comparison.Engine.Capture();
            byte[] bytes = [.. snapshot.Encode(1_000).SelectMany(chunk => chunk.ToArray())];
            for (int i = 0; i < bytes.Length; i++)
            {
                byte[] changed = [.. bytes[..i], (byte)(bytes[i] ^ (1 << (seed % 3))), .. bytes[(i + 1)..]];
                Exception? ofCheck = Record.Exception(() => Check(snapshot, [changed], checkedUpTo: ulong.MaxValue).Complete());
                Exception? withBlocks = Record.Exception(() => Check(snapshot, [changed]).Complete());
                (withBlocks?.GetType()).ShouldBe(ofCheck?.GetType(), $"seed {seed}, byte {i}");
                Exception? ofRestore =
                    Record.Exception(() => QueueEngine.Restore([changed], snapshot.StateHash, snapshot.Features));
                (ofCheck?.Message).ShouldBe(ofRestore?.Message, $"seed {seed}, byte {i}");
                errors.Add(ofCheck?.Message.Split("hash")[0]);
            }
        }

        errors.Count.ShouldBeGreaterThan(8);
    }

    [Theory, Slow]
    [InlineData("messages", 100_000)]
    [InlineData("delayed messages with ids and groups", 30_000)]
    [InlineData("shared messages with sparse positions", 50_000)]
    [InlineData("queues", 3_000)]
    [InlineData("exchanges", 5_000)]
    [InlineData("bindings", 5_000)]
    public void The_check_needs_less_than_a_third_of_the_memory_of_the_state(string contents, int count)
    {
        long empty = GC.GetTotalMemory(forceFullCollection: true);
        QueueEngine engine = EngineWith(Enumerable.Range(0, count).Select(number => OperationOf(contents, $"{number}")));
        using EngineSnapshot snapshot = engine.Capture();
        long stateBytes = GC.GetTotalMemory(forceFullCollection: true) - empty;
        ReadOnlyMemory<byte>[] chunks = [.. snapshot.Encode(16 * 1024).Select(chunk => (ReadOnlyMemory<byte>)chunk.ToArray())];
        long filled = GC.GetTotalMemory(forceFullCollection: true);

        // Before the last chunk, the check is still inside the largest list.
        SnapshotCheck check = Check(snapshot, chunks[..^1]);

        (GC.GetTotalMemory(forceFullCollection: true) - filled).ShouldBeLessThan(stateBytes / 3);
        check.Add(chunks[^1]);
        check.Complete().LastIndex.ShouldBe(engine.LastIndex);
    }

    private static SnapshotCheck Check(EngineSnapshot snapshot, ReadOnlyMemory<byte>[] chunks, ulong checkedUpTo = 0)
    {
        var check = new SnapshotCheck(snapshot.StateHash, snapshot.Features, checkedUpTo);
        Array.ForEach(chunks, check.Add);
        return check;
    }

    private static IOperation OperationOf(string contents, string name) => contents switch
    {
        "messages" => TestEngine.Message("q", name),
        "shared messages with sparse positions" => new Publish(new MessageContent(Fanout.Bytes, default, default))
        {
            Priority = (byte)name.Sum(digit => digit * digit),
        },
        "queues" => new DeclareQueue(QueueName.Of(name), QueueSettings.Default),
        "exchanges" => new DeclareExchange(0, Utf8Text.Of(name), new ExchangeSettings(ExchangeType.Topic)),
        "bindings" => new Bind(0, Utf8Text.Of("amq.topic"), Utf8Text.Of("q"), Utf8Text.Of(name)),
        _ => new Publish(MessageContent.For(QueueName.Of("q"), default) with
        {
            Properties = new MessageProperties { Headers = FieldTable.Of([new(MessageGroup.Header, name)]) }.Encode(),
        })
        {
            DelayMs = 1_000,
            Id = Utf8Text.Of(name).Bytes,
        },
    };

    private static QueueEngine EngineWith(IEnumerable<IOperation> operations)
    {
        var engine = new QueueEngine();
        var results = new EngineResults();
        var writer = new BatchWriter();
        QueueSettings settings = QueueSettings.Default with { MaxPerGroup = 1, DeduplicationWindowMs = 1_000, MaxPriority = 99 };
        IEnumerable<IOperation> topology = ((string[])["q", "r"]).SelectMany(queue => (IOperation[])
            [new DeclareQueue(QueueName.Of(queue), settings), new Bind(0, Fanout, Utf8Text.Of(queue), default)]);
        engine.Apply(new CommittedEntry(1, 0, BatchWriter.Alone(new OpenRun(1, 0, 1))), results);
        foreach (IOperation[] batch in topology.Concat(operations).Chunk(100))
        {
            byte[] entry = HistoryStep.Pack(writer, batch.Select(operation => Request.Encode(operation)), 1, engine.LastIndex);
            engine.Apply(new CommittedEntry(engine.LastIndex + 1, 0, entry), results);
            results.Requests.Count(result => result.Refusal == Refusal.None).ShouldBe(batch.Length);
        }

        return engine;
    }
}
