using BenchmarkDotNet.Attributes;
using RaftMQ.Queues;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Settings;
using RaftMQ.Storage.Checksums;

namespace RaftMQ.Bench.Micro;

/// <summary>The work for each message, without disk and network. Times are per message of 1 KiB, in batches of 100.</summary>
public class Microbenchmarks
{
    private const int Count = 100;
    private const uint Run = 1;
    private static readonly QueueName Name = QueueName.Of("a");

    private readonly byte[] _body = new byte[1024];
    private readonly CoreTrio _cores = new();
    private readonly QueueEngine _engine = new();
    private readonly EngineResults _results = new();
    private readonly BatchWriter _writer = new();
    private readonly Receipt[] _receipts = new Receipt[Count];
    private readonly byte[] _publish;
    private readonly byte[] _batch;
    private ulong _index;
    private ulong _batchNumber;

    public Microbenchmarks()
    {
        _publish = Request.Encode(new Publish(MessageContent.For(Name, _body)));
        _batch = EncodeBatch();
        Apply(BatchWriter.Alone(new OpenRun(1, 0, 1)));
        Send(Request.Encode(new DeclareQueue(Name, QueueSettings.Default)), 1);
        Send(Request.Encode(new Subscribe(Name, 1, 1, Count)), 1);
    }

    /// <summary>The time of all three cores, for each entry.</summary>
    [Benchmark(OperationsPerInvoke = Count)]
    public void ProposeAndCommit() => _cores.Propose(Count, _body);

    /// <summary>Includes copying the encoded requests into a batch.</summary>
    [Benchmark(OperationsPerInvoke = Count)]
    public void PublishDeliverAccept()
    {
        Send(_publish, Count);
        int delivered = 0;
        foreach (Delivery delivery in _results.Deliveries)
        {
            _receipts[delivered++] = new Receipt(delivery.Position, delivery.Message.DeliveryCount);
        }

        Send(Request.Encode(new Settle(1, SettleOutcome.Accept, ReceiptList.Of(_receipts))), 1);
        if (delivered != Count || _engine.MessageCount != 0)
        {
            throw new BenchFailedException($"{delivered} of {Count} messages were delivered, and {_engine.MessageCount} remain");
        }
    }

    [Benchmark(OperationsPerInvoke = Count)]
    public byte[] EncodeBatch()
    {
        for (int i = 0; i < Count; i++)
        {
            _writer.TryAdd(Request.Encode(new Publish(MessageContent.For(Name, _body))));
        }

        return _writer.Complete(Run, 1);
    }

    [Benchmark(OperationsPerInvoke = Count)]
    public int CheckBatch() =>
        Batch.TryRead(_batch, out Batch batch) && batch.Count == Count
            ? batch.Count
            : throw new BenchFailedException("the batch is not valid");

    [Benchmark]
    public uint Checksum() => Crc32C.Compute(0, _body);

    private void Send(byte[] request, int times)
    {
        for (int i = 0; i < times; i++)
        {
            _writer.TryAdd(request);
        }

        Apply(_writer.Complete(Run, ++_batchNumber));
    }

    private void Apply(byte[] entry) => _engine.Apply(new CommittedEntry(++_index, 1_000, entry), _results);
}
