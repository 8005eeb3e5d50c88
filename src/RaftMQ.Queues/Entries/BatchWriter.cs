using System.Buffers.Binary;
using RaftMQ.Queues.Operations;

namespace RaftMQ.Queues.Entries;

/// <summary>Packs requests of one node into log entries.</summary>
public sealed class BatchWriter
{
    /// <summary>The most requests of a batch.</summary>
    public const int MaxRequests = 1_024;

    /// <summary>The usual limit for a batch of several requests: 256 KiB.</summary>
    public const int DefaultMaxBytes = 256 * 1024;

    /// <summary>How much larger than its request an entry with one request is at most.</summary>
    public const int OverheadBytes = Batch.HeaderBytes + MaxLengthBytes;

    private const int MaxLengthBytes = 5;
    private static readonly byte[] Header = new byte[Batch.HeaderBytes];

    private readonly PayloadWriter _writer = new();

    /// <summary>An empty batch.</summary>
    public BatchWriter() => _writer.Bytes(Header);

    /// <summary>
    /// The most bytes of a batch of several requests. A larger request has a batch of its own.
    /// Default 256 KiB.
    /// </summary>
    public int MaxBytes { get; init; } = DefaultMaxBytes;

    /// <summary>How many requests it has.</summary>
    public int Count { get; private set; }

    /// <summary>Adds a request.</summary>
    /// <param name="request">What <see cref="Request.Encode"/> made.</param>
    /// <returns>False if it does not fit: complete this batch first. An empty batch takes any
    /// request.</returns>
    public bool TryAdd(ReadOnlySpan<byte> request)
    {
        if (!HasSpaceFor(1, MaxLengthBytes + request.Length))
        {
            return false;
        }

        _writer.Number(request.Length);
        _writer.Bytes(request);
        Count++;
        return true;
    }

    /// <summary>Adds all requests of a list.</summary>
    /// <param name="requests">What <see cref="RequestList.Complete"/> returned.</param>
    /// <param name="count">How many there are.</param>
    /// <returns>False if they do not fit, as for a single one.</returns>
    public bool TryAddList(ReadOnlySpan<byte> requests, int count)
    {
        if (!HasSpaceFor(count, requests.Length))
        {
            return false;
        }

        _writer.Bytes(requests);
        Count += count;
        return true;
    }

    /// <summary>The payload of the batch. The writer is empty afterwards.</summary>
    /// <param name="run">The run of this node, from 1.</param>
    /// <param name="number">The number of the batch in its run, from 1.</param>
    public byte[] Complete(uint run, ulong number)
    {
        byte[] payload = _writer.Written.ToArray();
        payload[0] = Batch.Format;
        BinaryPrimitives.WriteUInt32LittleEndian(payload.AsSpan(1), run);
        BinaryPrimitives.WriteUInt64LittleEndian(payload.AsSpan(1 + sizeof(uint)), number);
        _writer.Clear();
        _writer.Bytes(Header);
        Count = 0;
        return payload;
    }

    /// <summary>The payload of an entry that belongs to no run.</summary>
    /// <param name="operation">An <see cref="OpenRun"/>, <see cref="EndRun"/>,
    /// <see cref="AdvanceTime"/> or <see cref="ChangeLimits"/>.</param>
    public static byte[] Alone<T>(in T operation)
        where T : IOperation
    {
        if (!OperationFormat.MayStandAlone(operation.Kind))
        {
            throw new ArgumentException($"{operation.Kind} belongs to a run", nameof(operation));
        }

        var writer = new BatchWriter();
        writer.TryAdd(Request.Encode(operation));
        return writer.Complete(0, 0);
    }

    private bool HasSpaceFor(int requests, int bytes) =>
        Count + requests <= MaxRequests && (Count == 0 || _writer.Count + bytes <= MaxBytes);
}
