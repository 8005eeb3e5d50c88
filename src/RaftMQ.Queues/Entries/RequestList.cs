using RaftMQ.Queues.Operations;

namespace RaftMQ.Queues.Entries;

/// <summary>
/// Puts requests of a client together, so that they go into one batch and are answered as one. In
/// the batch they are requests like all others: each is applied whole or not at all.
/// </summary>
public sealed class RequestList
{
    private const int InitialBytes = 4 * 1024;

    /// <summary>No limit counts the memory of an empty list.</summary>
    private const int LargestKeptBytes = 64 * 1024;

    private readonly PayloadWriter _requests = new(InitialBytes, LargestKeptBytes);
    private readonly PayloadWriter _next = new(largestKeptBytes: LargestKeptBytes);

    /// <summary>How many requests it has, at most <see cref="BatchWriter.MaxRequests"/>.</summary>
    public int Count { get; private set; }

    /// <summary>The bytes of all requests.</summary>
    public int Bytes => _requests.Count;

    /// <summary>Adds a request. Nothing of the operation is kept.</summary>
    /// <param name="operation">The operation.</param>
    /// <param name="epoch">See <see cref="Request.Epoch"/>.</param>
    /// <exception cref="ArgumentException">A field is outside its limits.</exception>
    public void Add<T>(in T operation, uint? epoch = null)
        where T : IOperation
    {
        ArgumentOutOfRangeException.ThrowIfEqual(Count, BatchWriter.MaxRequests);
        _next.Clear();
        Request.Write(_next, operation, key: default, epoch);
        _requests.Number(_next.Count);
        _requests.Bytes(_next.Written.Span);
        Count++;
    }

    /// <summary>The requests, each after its length. The list is empty afterwards.</summary>
    public byte[] Complete()
    {
        _next.Clear();
        Count = 0;
        return _requests.Complete();
    }

    /// <summary>Some of the requests that <see cref="Complete"/> returned, in the same form.</summary>
    public static ReadOnlySpan<byte> Slice(ReadOnlyMemory<byte> requests, int skip, int count)
    {
        var reader = new PayloadReader(requests);
        int start = 0;
        for (int i = 0; i < skip + count; i++)
        {
            start = i == skip ? reader.Offset : start;
            reader.Bytes((int)reader.Number(int.MaxValue));
        }

        return reader.Since(start).Span;
    }

    /// <summary>Reads what <see cref="Complete"/> returned.</summary>
    public static IEnumerable<Request> Read(ReadOnlyMemory<byte> requests)
    {
        var each = new Batch.Enumerator(requests, isChecked: true, start: 0);
        while (each.MoveNext())
        {
            yield return each.Current;
        }
    }
}
