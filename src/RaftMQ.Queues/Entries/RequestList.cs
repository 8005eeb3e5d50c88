namespace RaftMQ.Queues.Entries;

/// <summary>
/// Groups requests of one client, so that they go into one batch and get one reply. In the batch they are ordinary requests: each
/// request is atomic, but the list is not.
/// </summary>
public sealed class RequestList
{
    private const int InitialBytes = 4 * 1024;

    /// <summary>
    /// The maximum size of a buffer that the list keeps for reuse, in bytes. The size is small, because a kept buffer does not
    /// count towards any memory limit.
    /// </summary>
    private const int LargestKeptBytes = 64 * 1024;

    private readonly PayloadWriter _requests = new(InitialBytes, LargestKeptBytes);

    /// <summary>The number of requests, at most <see cref="BatchWriter.MaxRequests"/>.</summary>
    public int Count { get; private set; }

    public int Bytes => _requests.Count;

    /// <summary>Adds a request. The list keeps no reference to the memory of the operation.</summary>
    /// <param name="epoch">See <see cref="Request.Epoch"/>.</param>
    /// <param name="key">The idempotency key; empty for none. A request with an epoch has no key.</param>
    /// <param name="fence">See <see cref="Request.Fence"/>.</param>
    /// <exception cref="ArgumentException">A field is outside its limits.</exception>
    public void Add<T>(in T operation, uint? epoch = null, ReadOnlySpan<byte> key = default, uint fence = 0)
        where T : IOperation
    {
        ArgumentOutOfRangeException.ThrowIfEqual(Count, BatchWriter.MaxRequests);
        int before = _requests.Count;
        try
        {
            int start = _requests.BeginSized();
            Request.Write(_requests, operation, key, epoch, fence);
            _requests.EndSized(start);
        }
        catch
        {
            _requests.Truncate(before);
            throw;
        }

        Count++;
    }

    /// <summary>Returns the requests, each with a length prefix, and empties the list.</summary>
    public byte[] Complete()
    {
        Count = 0;
        return _requests.Complete();
    }

    /// <summary>A range of the requests that <see cref="Complete"/> returned, in the same encoding.</summary>
    public static ReadOnlyMemory<byte> Slice(ReadOnlyMemory<byte> requests, int skip, int count)
    {
        var reader = new PayloadReader(requests);
        int start = 0;
        for (int i = 0; i < skip + count; i++)
        {
            start = i == skip ? reader.Offset : start;
            reader.Bytes((int)reader.Number(int.MaxValue));
        }

        return reader.Since(start);
    }

    /// <summary>Reads the requests from the bytes that <see cref="Complete"/> returned.</summary>
    public static IEnumerable<Request> Read(ReadOnlyMemory<byte> requests)
    {
        var each = new Batch.Enumerator(requests, isChecked: true, start: 0);
        while (each.MoveNext())
        {
            yield return each.Current;
        }
    }
}
