namespace RaftMQ.Broker.Publishing;

/// <summary>
/// The messages of one connection that wait until the broker has space, in their order. Their memory counts against the
/// connection's pause buffer.
/// </summary>
internal sealed class PausedPublishes : IDisposable
{
    /// <summary>
    /// The memory that is counted for each message's slot in the queue, in bytes. The queue grows by doubling, so the value
    /// includes unused slots.
    /// </summary>
    private const int PlaceBytes = 320;

    /// <summary>The memory that is counted for the loop of the pause and its retry, in bytes.</summary>
    private const int OwnerBytes = 16 * 1024;

    private readonly Reservation _memory;
    private readonly Queue<(Publish Publish, int Bytes)> _messages = new();

    /// <param name="memory">The connection's reservation for <see cref="MemoryUse.Paused"/>.</param>
    public PausedPublishes(Reservation memory)
    {
        _memory = memory;
        memory.Add(OwnerBytes);
    }

    public int Count => _messages.Count;

    /// <summary>The memory that is counted for the messages of a list, in bytes.</summary>
    public static long BytesOf(PublishListRequest list) => (long)BytesOfEach(list) * list.Count;

    public void Dispose()
    {
        Remove(Count);
        _memory.Release(OwnerBytes);
    }

    /// <summary>Adds the messages of a list, except for the first <paramref name="skip"/>.</summary>
    public void Add(PublishList list, int skip)
    {
        int bytes = BytesOfEach(list.Request);
        foreach (Request request in RequestList.Read(list.Request.Encoded).Skip(skip))
        {
            _messages.Enqueue(((Publish)request.ReadOperation(), bytes));
        }

        // A list that was never submitted is counted already.
        _memory.Add(list.IsSubmitted ? (long)bytes * (list.Request.Count - skip) : 0);
    }

    /// <summary>The oldest messages. They stay paused until <see cref="Remove"/> is called.</summary>
    public Publish[] Peek(int count) => [.. _messages.Take(count).Select(message => message.Publish)];

    /// <summary>The sizes that the oldest messages will have in the log, in bytes.</summary>
    public long[] Sizes(int count) => [.. _messages.Take(count).Select(message => message.Publish.Content.EncodedBytes)];

    /// <summary>Removes the oldest messages.</summary>
    public void Remove(int count)
    {
        long bytes = 0;
        for (int i = 0; i < count; i++)
        {
            bytes += _messages.Dequeue().Bytes;
        }

        _memory.Release(bytes);
    }

    private static int BytesOfEach(PublishListRequest list) => PlaceBytes + (list.Encoded.Length / list.Count);
}
