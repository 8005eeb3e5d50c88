using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.DeadLetters;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Exchanges;
using RaftMQ.Queues.Keys;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Messages;
using RaftMQ.Queues.Mqtt;
using RaftMQ.Queues.Properties;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.Snapshots;
using RaftMQ.Queues.Tests.Groups;
using RaftMQ.Queues.Tests.Mqtt;
using RaftMQ.Queues.Tests.Pages;
using RaftMQ.Queues.VirtualHosts;

namespace RaftMQ.Queues.Tests.Limits;

/// <summary>
/// The engine's estimates of its memory and of its snapshots. These tests measure the heap of the process, so they run alone.
/// </summary>
[Collection("memory")]
public sealed class FootprintTests
{
    private const int RequestsPerBatch = 100;

    private readonly QueueEngine _engine = new();
    private readonly BatchWriter _writer = new();
    private EngineResults _results = new();
    private ulong _batch;

    public FootprintTests() => _engine.Apply(new CommittedEntry(1, 1_000_000, BatchWriter.Alone(new OpenRun(1, 0, 1))), _results);

    [Theory, Slow]
    [InlineData(1, 200_000, 0, 0, 0)]
    [FullData(1, 100_000, 100_000, 0, 0)]
    [InlineData(9_000, 9_000, 0, 0, 0)]
    [InlineData(10, 50_000, 0, 50_000, 0)]
    [InlineData(10, 0, 0, 0, 20_000)]
    [InlineData(5_000, 0, 0, 0, 5_000)]
    [InlineData(2_000, 34_000, 0, 0, 0)]
    public void The_engine_estimates_its_memory(int queues, int messages, int held, int keys, int consumers)
    {
        long before = GC.GetTotalMemory(forceFullCollection: true) - _engine.MemoryBytes;

        Fill(queues, messages, held, keys, consumers);

        long taken = GC.GetTotalMemory(forceFullCollection: true) - before;

        // A ready message counts as if it were held.
        _engine.MemoryBytes.ShouldBeInRange(taken, 7 * taken / 2);
    }

    [Theory, Slow]
    [InlineData(1, 1_000_000, false)]
    [InlineData(5_000, 5_000, false)]
    [InlineData(5_000, 5_000, true)]
    public void The_engine_estimates_the_memory_of_the_trash(int queues, int messages, bool deletes)
    {
        long before = GC.GetTotalMemory(forceFullCollection: true) - _engine.MemoryBytes;
        Fill(queues, messages, 0, 0, 0);
        QueueName[] names = [.. _engine.QueueNames()];

        while (_engine.MessageCount > 0)
        {
            Send(queues, i => deletes ? Request.Encode(new DeleteQueue(names[i])) : Request.Encode(new PurgeQueue(names[i])));
        }

        names = [];
        long taken = GC.GetTotalMemory(forceFullCollection: true) - before;
        _engine.TrashUse.Messages.ShouldBe(messages);
        _engine.MemoryBytesWithTrash.ShouldBeInRange(taken, 7 * taken / 2);
    }

    /// <summary>Each message is alone in its entry. The pod's 302 MB then hold ten million messages of the usual kinds.</summary>
    [Theory, Slow]
    [FullData(8, 1, 30)]
    [FullData(100_000, 1, 40)]
    [InlineData(8, 10, 50)]
    [FullData(8, 255, 220)]
    public void The_engine_estimates_the_memory_of_blocks(int keys, int priorities, int maxBytesOfEach)
    {
        const int Messages = 200_000;
        var random = new Random(1);
        Send(1, _ => Request.Encode(new DeclareQueue(Name(0), QueueSettings.Default with { MaxPriority = priorities - 1 })));
        Send(1, _ => Request.Encode(new Bind(0, Utf8Text.Of("amq.fanout"), new Utf8Text(Name(0).Utf8), default)));

        // The first messages also fill the router's cache, whose size is fixed.
        PublishAll();
        (long before, long countedBefore) = (GC.GetTotalMemory(forceFullCollection: true), _engine.MemoryBytes);

        PublishAll();

        long taken = GC.GetTotalMemory(forceFullCollection: true) - before;
        long counted = _engine.MemoryBytes - countedBefore;
        long ofLists = (long)Messages * Footprint.BodyPart;
        TestContext.Current.TestOutputHelper!.WriteLine($"{counted / Messages} counted, {taken / Messages} taken");
        (counted - ofLists).ShouldBeInRange(taken, 2 * taken);
        counted.ShouldBeLessThan((long)maxBytesOfEach * Messages);

        void PublishAll()
        {
            for (int i = 0; i < Messages; i++)
            {
                Utf8Text key = Utf8Text.Of($"order.{random.Next(keys)}");
                var content = new MessageContent("amq.fanout"u8.ToArray(), key.Bytes, default);
                Send(1, _ => Request.Encode(new Publish(content) { Priority = (byte)random.Next(priorities) }));
            }
        }
    }

    [Theory, Slow]
    [InlineData(1)]
    [InlineData(100)]
    [FullData(20_000)]
    [FullData(200_000)]
    public void A_message_of_a_group_needs_at_most_140_bytes(int groups)
    {
        const int Messages = 200_000;
        Send(1, _ => Request.Encode(new DeclareQueue(QueueName.Of("q"), QueueSettings.Default with { MaxPerGroup = 1 })));
        long before = GC.GetTotalMemory(forceFullCollection: true);

        Send(Messages, i => Request.Encode(GroupingTests.Grouped("m", $"{i % groups}")));

        long taken = GC.GetTotalMemory(forceFullCollection: true) - before;
        TestContext.Current.TestOutputHelper!.WriteLine($"{groups} groups: {taken / Messages} bytes for a message");
        _engine.Totals().Blocked.ShouldBe(Messages - groups);
        taken.ShouldBeLessThanOrEqualTo(Math.Min(140L * Messages, _engine.MemoryBytes));
    }

    /// <summary>Each step fills other paged collections, with keys in the order that the client chooses.</summary>
    [Theory, Slow]
    [MemberData(nameof(SortedPagesTests.Orders), MemberType = typeof(SortedPagesTests))]
    public void The_estimate_holds_for_keys_in_any_order_and_after_sparse_removals(KeyOrder order)
    {
        const int Messages = 20_000;
        int[] keys = order.Keys(Messages);
        var queue = QueueName.Of("q");
        QueueSettings settings = QueueSettings.Default with { MaxPerGroup = 1, MaxPriority = 9, DeduplicationWindowMs = 600_000 };
        Send(1, _ => Request.Encode(new DeclareQueue(queue, settings)));
        Send(1, _ => Request.Encode(new DeclareQueue(Name(0), QueueSettings.Default)));
        Send(1, _ => Request.Encode(new Bind(0, Utf8Text.Of("amq.fanout"), new Utf8Text(queue.Utf8), default)));
        Send(1, _ => Request.Encode(new Bind(0, Utf8Text.Of("amq.fanout"), new Utf8Text(Name(0).Utf8), default)));
        var receipts = new Receipt[Messages];

        ShouldFit("deadlines of delays", i => Request.Encode(
            new Publish(MessageContent.For(Name(0), default)) { DelayMs = 60_000 + (keys[i] * 100L) }));
        ShouldFit("groups, ids, keys, origins and shared bodies", i => Request.Encode(
            new Publish(GroupingTests.Grouped("m", $"{keys[i]}").Content with { Exchange = "amq.fanout"u8.ToArray() })
            {
                Id = BitConverter.GetBytes(keys[i]),
                Priority = (byte)(keys[i] % 10),
            },
            BitConverter.GetBytes(keys[i])));
        ShouldFit("leases", i => Request.Encode(new Receive(queue, 1, 60_000 + (keys[i] * 100L))));
        int count = 0;
        foreach (StoredMessage held in _engine.State.Queues.Find(queue)!.Messages.In(MessageState.Held))
        {
            receipts[count++] = new Receipt(held.Position, 1);
        }

        count.ShouldBe(Messages);
        int[] removed = [.. keys.Where(key => key < Messages && key % 5 > 1)];
        Send(removed.Length, i => Request.Encode(new Settle(1, SettleOutcome.Accept, ReceiptList.Of(receipts[removed[i]]))));
        _engine.State.Queues.Find(queue)!.Messages.Count.ShouldBe(Messages - removed.Length);
        ShouldBeDense("sparse removals");

        void ShouldFit(string what, Func<int, byte[]> request)
        {
            (long before, long counted) = (GC.GetTotalMemory(forceFullCollection: true), _engine.MemoryBytes);
            Send(Messages, request);
            ShouldBeDense(what);

            // A receive adds nothing to the estimate, because a ready message counts as if it were held.
            (GC.GetTotalMemory(forceFullCollection: true) - before)
                .ShouldBeLessThan(Math.Max(_engine.MemoryBytes - counted, Messages * (long)Footprint.Message), what);
        }

        void ShouldBeDense(string what) =>
            PagesInspection.CollectionsIn(_engine).ShouldAllBe(pages => pages.Leaves <= 2 + (pages.Items / 51), what);
    }

    [Theory, Slow]
    [InlineData("amq.topic", 2, 0)]
    [InlineData("amq.topic", 250, 0)]
    [InlineData("amq.headers", 0, 300)]
    public void The_engine_estimates_the_memory_of_bindings(string exchange, int dots, int arguments)
    {
        Fill(queues: 1, messages: 0, held: 0, keys: 0, consumers: 0);
        FieldTable table = FieldTable.Join(Enumerable.Repeat(new Field(default, 'V', default), arguments));
        long before = GC.GetTotalMemory(forceFullCollection: true) - _engine.MemoryBytes;

        Send(2_000, i => Request.Encode(
            new Bind(0, Utf8Text.Of(exchange), new Utf8Text(Name(0).Utf8), Utf8Text.Of(i + new string('.', dots)))
            {
                Arguments = table,
            }));

        long taken = GC.GetTotalMemory(forceFullCollection: true) - before;
        _engine.MemoryBytes.ShouldBeInRange(taken, 2 * taken);
    }

    [Theory]
    [InlineData("all", 1)]
    [InlineData("all", 2)]
    [InlineData("all", 33)]
    [InlineData("any", 5)]
    [InlineData("any", 8)]
    public void The_engine_estimates_the_memory_of_the_index_of_headers(string match, int conditions)
    {
        Fill(queues: 1, messages: 0, held: 0, keys: 0, consumers: 0);
        long before = GC.GetTotalMemory(forceFullCollection: true) - _engine.MemoryBytes;

        Send(5_000, i => Request.Encode(new Bind(0, Utf8Text.Of("amq.headers"), new Utf8Text(Name(0).Utf8), default)
        {
            Arguments = FieldTable.Of(
                [new("x-match", match), new($"{i}", true), .. Enumerable.Range(1, conditions - 1).Select(Condition)]),
        }));

        GC.GetTotalMemory(forceFullCollection: true).ShouldBeLessThan(before + _engine.MemoryBytes);

        static KeyValuePair<string, object?> Condition(int number) => new($"{(char)('A' + number)}", true);
    }

    [Fact]
    public void The_engine_estimates_the_memory_of_prefetch_pools()
    {
        const int Pools = 5_000;
        Fill(queues: Pools, messages: Pools, held: 0, keys: 0, consumers: Pools);
        long before = GC.GetTotalMemory(forceFullCollection: true) - _engine.MemoryBytes;

        Send(Pools, i => Request.Encode(new SharePrefetch((uint)i + 1, 1) { Consumer = (uint)i + 1 }));

        GC.GetTotalMemory(forceFullCollection: true).ShouldBeLessThan(before + _engine.MemoryBytes);
    }

    [Theory, Slow]
    [InlineData(1)]
    [InlineData(200)]
    public void The_engine_estimates_the_memory_and_the_snapshot_of_MQTT_and_of_message_keys(int nameBytes)
    {
        const int Sessions = 4_000;
        Fill(queues: 1, messages: 0, held: 0, keys: 0, consumers: 0);
        long before = GC.GetTotalMemory(forceFullCollection: true) - _engine.MemoryBytes;

        ShouldFit("keys in one queue", (_, name) => Keyed(Name(0), name));
        ShouldFit("sessions", (id, name) => MqttRequests.Connect(name, id, prefetch: 0) with { MaxMessages = 1_000 + id });
        ShouldFit("wills", (id, name) => MqttRequests.Connect(name, Sessions + id, prefetch: 0) with
        {
            Will = MqttRequests.Retained(name, "w"),
            MaxMessages = 1_000 + id,
        });
        ShouldFit("filters", (id, name) => MqttRequests.Filter(name, Sessions + id, $"{name}/+"));
        ShouldFit("shared subscriptions", (id, name) => MqttRequests.Filter(name, Sessions + id, $"$share/{name}/none"));
        ShouldFit("packet ids", (id, _) => MqttRequests.Message("none/x/y", "") with { Session = Sessions + id, PacketId = 1 });
        ShouldFit("retained messages", (_, name) => MqttRequests.Retained($"{name}/a", "m"));
        ShouldFit("copies", (id, name) => new CopyRetained(Sessions + id, Utf8Text.Of($"{name}/+"), long.MaxValue));
        ShouldFit("scans", (id, name) =>
            MqttRequests.Filter(name, Sessions + id, $"{name}/+") with { Retained = RetainHandling.Always });
        ShouldFit("scanned copies", (id, _) => new ScanRetained(Sessions + id));
        ShouldFit(
            "queues with one key",
            (id, _) => new DeclareQueue(Name((int)id), QueueSettings.Default), (id, name) => Keyed(Name((int)id), name));
        using EngineSnapshot snapshot = _engine.Capture();
        snapshot.Encode(10_000).Sum(chunk => (long)chunk.Length).ShouldBeLessThanOrEqualTo(_engine.MaxSnapshotBytes);

        static Publish Keyed(QueueName queue, string key) =>
            new(MessageContent.For(queue, default)) { Key = new MessageKey(Utf8Text.Of(key), User: 1) };

        void ShouldFit(string what, params Func<uint, string, IOperation>[] operations)
        {
            foreach (Func<uint, string, IOperation> operation in operations)
            {
                Send(Sessions, i => Request.Encode(operation((uint)i + 1, $"{i}".PadRight(nameBytes, 'x'))));
                _results.Requests.ShouldAllBe(result => result.Refusal == Refusal.None, what);
            }

            GC.GetTotalMemory(forceFullCollection: true).ShouldBeLessThan(before + _engine.MemoryBytes, what);
        }
    }

    [Fact]
    public void A_long_header_is_not_decoded_for_each_binding()
    {
        Fill(queues: 1, messages: 0, held: 0, keys: 0, consumers: 0);
        var wanted = FieldTable.Of(new Dictionary<string, object?> { ["h"] = true });
        Send(1_000, i => Request.Encode(
            new Bind(0, Utf8Text.Of("amq.headers"), new Utf8Text(Name(0).Utf8), Utf8Text.Of($"{i}")) { Arguments = wanted }));
        var headers = FieldTable.Of(new Dictionary<string, object?> { ["h"] = new string('a', 100_000) });
        var content = new MessageContent("amq.headers"u8.ToArray(), default, default)
        {
            Properties = new MessageProperties { Headers = headers }.Encode(),
        };
        long before = GC.GetAllocatedBytesForCurrentThread();

        Send(1, _ => Request.Encode(new Publish(content)));

        (GC.GetAllocatedBytesForCurrentThread() - before).ShouldBeLessThan(2_000_000);
    }

    [Theory]
    [InlineData(1, 50_000, 0, 0, 0)]
    [InlineData(1, 50_000, 50_000, 0, 0)]
    [InlineData(1_000, 1_000, 0, 0, 0)]
    [InlineData(10, 10_000, 0, 10_000, 10_000)]
    public void The_engine_estimates_the_largest_size_of_a_snapshot(int queues, int messages, int held, int keys, int consumers)
    {
        Fill(queues, messages, held, keys, consumers);

        using EngineSnapshot snapshot = _engine.Capture();
        long bytes = snapshot.Encode(10_000).Sum(chunk => (long)chunk.Length);

        // A held message takes 10 bytes here. It can take 66, if its id and its neighbour's are on both sides of a restore.
        _engine.MaxSnapshotBytes.ShouldBeInRange(bytes, 67 * bytes / 10);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(300)]
    public void A_dead_letter_history_is_reserved_as_often_as_it_is_written_and_is_charged_to_its_virtual_host(int routingKeys)
    {
        Send(1, _ => Request.Encode(new CreateVirtualHost(Utf8Text.Of("tenant"))));
        static Utf8Text Hop(int i) => Utf8Text.Of($"{i}".PadRight(255, 'x'));
        for (int i = 0; i <= 8; i++)
        {
            QueueSettings settings = i == 8 ? QueueSettings.Default
                : QueueSettings.Default with { TimeToLiveMs = 0, DeadLetters = new DeadLetterTarget(Hop(i + 1), null) };
            Send(1, _ => Request.Encode(new DeclareExchange(1, Hop(i), new ExchangeSettings(ExchangeType.Fanout))));
            Send(1, _ => Request.Encode(new DeclareQueue(new QueueName(Hop(i).Bytes, 1), settings)));
            Send(1, _ => Request.Encode(new Bind(1, Hop(i), Hop(i), default)));
        }

        (long ofAll, long ofTenant) = (_engine.MaxSnapshotBytes, _engine.MaxSnapshotBytesOf(1));
        Send(300, i => Request.Encode(
            new Publish(new MessageContent(Hop(0).Bytes, Hop(i % routingKeys).Bytes, default)) { VirtualHost = 1 }));

        _engine.CountsOf(new QueueName(Hop(8).Bytes, 1))!.Value.Ready.ShouldBe(300);
        using EngineSnapshot snapshot = _engine.Capture();
        long bytes = snapshot.Encode(10_000).Sum(chunk => (long)chunk.Length);
        _engine.MaxSnapshotBytes.ShouldBeInRange(bytes, 3 * bytes);
        (_engine.MaxSnapshotBytesOf(1) - ofTenant).ShouldBe(_engine.MaxSnapshotBytes - ofAll);
    }

    private void Fill(int queues, int messages, int held, int keys, int consumers)
    {
        Send(queues, i => Request.Encode(new DeclareQueue(Name(i), QueueSettings.Default)));
        Send(consumers, i => Request.Encode(new Subscribe(Name(i % queues), (uint)i + 1, (uint)i + 1, 0)));
        Send(messages, i => Request.Encode(
            new Publish(MessageContent.For(Name(i % queues), new byte[100])), i < keys ? BitConverter.GetBytes(i) : default));
        Send(held / RequestsPerBatch, _ => Request.Encode(new Receive(Name(0), RequestsPerBatch, 60_000)));

        // The engine keeps the last results, which are large after many deliveries.
        _results = new EngineResults();
        Send(1, _ => Request.Encode(new SetPrefetch(1, 1)));
    }

    private static QueueName Name(int i) => QueueName.Of($"a usual name {i}");

    private void Send(int count, Func<int, byte[]> request)
    {
        for (int i = 0; i < count; i++)
        {
            _writer.TryAdd(request(i)).ShouldBeTrue();
            if (i % RequestsPerBatch == RequestsPerBatch - 1 || i == count - 1)
            {
                _engine.Apply(
                    new CommittedEntry(_engine.LastIndex + 1, _engine.LastTimeMs + 1, _writer.Complete(1, ++_batch)), _results);
            }
        }
    }
}
