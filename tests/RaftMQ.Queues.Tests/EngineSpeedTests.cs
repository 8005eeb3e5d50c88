using System.Diagnostics;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Exchanges;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.Snapshots;

namespace RaftMQ.Queues.Tests;

/// <summary>
/// Measures time and memory of the engine. Runs only when asked for: <c>dotnet run -c Release --project tests/RaftMQ.Queues.Tests
/// -- --explicit only --filter-class "*EngineSpeedTests" --show-live-output on</c>
/// </summary>
[Collection("memory")]
public sealed class EngineSpeedTests(ITestOutputHelper output)
{
    private const int Messages = 2_000_000;
    private const int RequestsPerBatch = 100;
    private static readonly QueueName Name = QueueName.Of("a");

    private readonly QueueEngine _engine = new();
    private readonly EngineResults _results = new();
    private readonly BatchWriter _writer = new();
    private ulong _index;
    private ulong _batch;
    private long _nowMs = 1_000;
    private long _spent;
    private long _allocated;

    [Fact(Explicit = true)]
    public void Publish_take_and_settle()
    {
        Apply(BatchWriter.Alone(new OpenRun(1, 0, 1)));
        Send([Request.Encode(new DeclareQueue(Name, QueueSettings.Default))]);
        byte[] publish = Request.Encode(new Publish(MessageContent.For(Name, new byte[100])));
        long before = GC.GetTotalMemory(forceFullCollection: true);

        Measure("publish", Messages, () => Send(Enumerable.Repeat(publish, RequestsPerBatch)));
        CheckMemory("a ready message", GC.GetTotalMemory(forceFullCollection: true) - before, Messages, goal: 64);

        byte[] receive = Request.Encode(new Receive(Name, RequestsPerBatch, 60_000));
        var settles = new List<byte[]>(Messages / RequestsPerBatch);
        Measure("take", Messages, () =>
        {
            Send([receive]);
            settles.Add(AcceptAll());
        });
        long heldBytes = GC.GetTotalMemory(forceFullCollection: true) - before - settles.Sum(settle => settle.Length + 32L);
        CheckMemory("a held message", heldBytes, Messages, goal: 200);

        int next = 0;
        Measure("settle", Messages, () => Send([settles[next++]]));
        _engine.FindQueue(Name)!.Counters.Accepted.ShouldBe(Messages);

        Send([Request.Encode(new Subscribe(Name, 1, 1, 1_000))]);
        Measure("publish, deliver and settle", Messages, () =>
        {
            Send(Enumerable.Repeat(publish, RequestsPerBatch));
            Send([AcceptAll()]);
        });
    }

    [Fact(Explicit = true)]
    public void Capture_and_publish_with_many_queues()
    {
        const int Queues = 10_000;
        const int Consumers = 50_000;
        Apply(BatchWriter.Alone(
            new ChangeLimits(LimitChanges.To(new EngineLimits { MaxQueues = 2 * Queues, MaxConsumers = 2 * Consumers }))));
        Apply(BatchWriter.Alone(new OpenRun(1, 0, 1)));
        QueueName[] names = [.. Enumerable.Range(0, Queues).Select(i => QueueName.Of($"queue {i}"))];
        foreach (QueueName name in names)
        {
            Send([Request.Encode(new DeclareQueue(name, QueueSettings.Default))]);
        }

        for (uint i = 0; i < Consumers; i++)
        {
            Send([Request.Encode(new Subscribe(names[i % Queues], i + 1, 1 + (i / 10), Prefetch: 10))]);
        }

        byte[][] publishes = [.. names.Select(name => Request.Encode(new Publish(MessageContent.For(name, new byte[100]))))];
        int next = 0;
        Measure("publish and deliver, in 10,000 queues in turn", 400_000, () =>
        {
            Send(publishes.Skip(next).Take(RequestsPerBatch));
            next = (next + RequestsPerBatch) % Queues;
        });

        var times = new double[21];
        var hashTimes = new double[21];
        for (int i = 0; i < times.Length; i++)
        {
            // A queue that has not changed since the last capture costs nothing.
            for (next = 0; next < Queues; next += RequestsPerBatch)
            {
                Send(publishes.Skip(next).Take(RequestsPerBatch));
            }

            long start = Stopwatch.GetTimestamp();
            _ = _engine.StateHash;
            hashTimes[i] = Stopwatch.GetElapsedTime(start).TotalMilliseconds;
            start = Stopwatch.GetTimestamp();
            using EngineSnapshot snapshot = _engine.Capture();
            times[i] = Stopwatch.GetElapsedTime(start).TotalMilliseconds;
        }

        Array.Sort(times);
        Array.Sort(hashTimes);
        output.WriteLine($"hash 10,000 queues that have all changed: {hashTimes[hashTimes.Length / 2]:F1} ms");
        output.WriteLine($"capture 10,000 queues that have all changed, and 50,000 consumers: {times[times.Length / 2]:F1} ms");
    }

    [Fact(Explicit = true)]
    public void Five_thousand_keys_a_second_for_half_an_hour()
    {
        const int PerSecond = 5_000;
        const int Seconds = 1_800;
        Apply(BatchWriter.Alone(new OpenRun(1, 0, 1)));
        Send([Request.Encode(new DeclareQueue(Name, QueueSettings.Default))]);
        var publish = new Publish(MessageContent.For(Name, new byte[100]));
        long before = GC.GetTotalMemory(forceFullCollection: true);
        int key = 0;
        for (int second = 0; second < Seconds; second++)
        {
            _nowMs += 1_000;
            for (int sent = 0; sent < PerSecond; sent += RequestsPerBatch)
            {
                Send(Enumerable.Range(0, RequestsPerBatch).Select(_ => Request.Encode(publish, BitConverter.GetBytes(key++))));
                _results.Requests.ShouldAllBe(result => result.Refusal == Refusal.None);
            }

            Send(Enumerable.Repeat(Request.Encode(new PurgeQueue(Name)), 3));
            while (_engine.NextAdvanceMs <= _nowMs)
            {
                Apply(BatchWriter.Alone(default(AdvanceTime)));
            }
        }

        _engine.MessageCount.ShouldBe(0);
        long bytes = GC.GetTotalMemory(forceFullCollection: true) - before;
        output.WriteLine($"{bytes / 1e6:F0} MB for {_engine.RequestKeyCount:#,0} keys");
        CheckMemory("a key", bytes, _engine.RequestKeyCount, goal: 60);
    }

    [Theory(Explicit = true)]
    [InlineData(10)]
    [InlineData(10_000)]
    public void Publish_to_an_exchange_with_many_bindings(int bindings)
    {
        const int Queues = 10;
        const int Routes = 20_000;
        Apply(BatchWriter.Alone(new OpenRun(1, 0, 1)));
        for (int i = 0; i < Queues; i++)
        {
            Send([Request.Encode(new DeclareQueue(QueueName.Of($"queue {i}"), QueueSettings.Default))]);
        }

        // Both cases use the same number of routes in turn, spread over 2,000 exchanges or over 2. The router caches half as
        // many, so each publish is looked up in the index of its exchange.
        var publishes = new byte[Routes][];
        for (int i = 0; i < Routes; i++)
        {
            var exchange = Utf8Text.Of($"exchange {i / bindings}");
            var key = Utf8Text.Of($"key {i}");
            if (i % bindings == 0)
            {
                Send([Request.Encode(new DeclareExchange(0, exchange, new ExchangeSettings(ExchangeType.Direct)))]);
            }

            Send([Request.Encode(new Bind(0, exchange, Utf8Text.Of($"queue {i % Queues}"), key))]);
            publishes[i] = Request.Encode(new Publish(new MessageContent(exchange.Bytes, key.Bytes, new byte[100])));
        }

        int next = 0;
        Measure($"publish to a direct exchange with {bindings:#,0} bindings", 500_000, () =>
            Send(Enumerable.Range(0, RequestsPerBatch).Select(_ => publishes[next++ % Routes])));
        _engine.MessageCount.ShouldBe(500_000);
    }

    /// <summary>A request that accepts all deliveries of the last entry.</summary>
    private byte[] AcceptAll()
    {
        Receipt[] receipts = [.. _results.Deliveries.Select(delivery => TestEngine.ReceiptOf(delivery))];
        return Request.Encode(new Settle(1, SettleOutcome.Accept, ReceiptList.Of(receipts)));
    }

    /// <summary>Memory is asserted. Times are only printed: they depend on the machine.</summary>
    private void CheckMemory(string what, long bytes, int count, double goal)
    {
        double each = bytes / (double)count;
        output.WriteLine($"{each:F1} bytes {what}");
        each.ShouldBeLessThanOrEqualTo(goal, $"bytes {what}");
    }

    /// <summary>
    /// Measures the time of the engine, without the encoding of entries. The median leaves out pauses of the machine.
    /// </summary>
    private void Measure(string what, int messages, Action batch)
    {
        var times = new long[messages / RequestsPerBatch];
        _allocated = 0;
        for (int i = 0; i < times.Length; i++)
        {
            _spent = 0;
            batch();
            times[i] = _spent;
        }

        Array.Sort(times);
        double median = Stopwatch.GetElapsedTime(0, times[times.Length / 2]).TotalNanoseconds / RequestsPerBatch;
        output.WriteLine($"{what}: {median:F0} ns and {_allocated / (double)messages:F1} allocated bytes a message");
    }

    private void Send(IEnumerable<byte[]> requests)
    {
        foreach (byte[] request in requests)
        {
            _writer.TryAdd(request);
        }

        Apply(_writer.Complete(1, ++_batch));
    }

    private void Apply(byte[] payload)
    {
        long allocated = GC.GetAllocatedBytesForCurrentThread();
        long start = Stopwatch.GetTimestamp();
        _engine.Apply(new CommittedEntry(++_index, _nowMs, payload), _results);
        _spent += Stopwatch.GetTimestamp() - start;
        _allocated += GC.GetAllocatedBytesForCurrentThread() - allocated;
        _results.IsSkipped.ShouldBeFalse();
    }
}
