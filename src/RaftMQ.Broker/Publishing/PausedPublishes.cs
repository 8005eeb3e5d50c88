namespace RaftMQ.Broker.Publishing;

/// <summary>
/// The messages of one publisher that wait until the broker has space, in their order. Their memory counts against the
/// connection's pause buffer.
/// </summary>
internal sealed class PausedPublishes : IDisposable
{
    /// <summary>
    /// The memory that is counted for each message's slot in the queue, in bytes. The queue grows by doubling, so the value
    /// includes unused slots.
    /// </summary>
    private const int PlaceBytes = 320;

    /// <summary>
    /// The memory that is counted for the publisher and its connection, in bytes. Paused messages keep both allocated, even after
    /// the client has disconnected.
    /// </summary>
    private const int OwnerBytes = 16 * 1024;

    private readonly PublishPause _pause;
    private readonly Queue<(Publish Publish, int Bytes)> _messages = new();

    public PausedPublishes(PublishPause pause)
    {
        _pause = pause;
        pause.Count(OwnerBytes);
    }

    public int Count => _messages.Count;

    /// <summary>The size that the oldest message will have in the log, in bytes.</summary>
    public int FirstBytes => _messages.Peek().Publish.Content.EncodedBytes;

    /// <summary>The memory that is counted for each message of a list, in bytes.</summary>
    public static int BytesOfEach(in QueueRequest list) => PlaceBytes + (list.Encoded.Length / list.ListCount);

    public void Dispose()
    {
        Remove(Count);
        _pause.Count(-OwnerBytes);
    }

    /// <summary>Adds the messages of a list, except for the first <paramref name="skip"/>.</summary>
    public void Add(in QueueRequest list, int skip, bool isCounted)
    {
        int bytes = BytesOfEach(list);
        foreach (Request request in RequestList.Read(list.Encoded).Skip(skip))
        {
            _messages.Enqueue(((Publish)request.ReadOperation(), bytes));
        }

        _pause.Count(isCounted ? 0 : (long)bytes * (list.ListCount - skip));
    }

    /// <summary>
    /// Builds a request with the oldest messages. The messages stay paused until <see cref="Remove"/> is called.
    /// </summary>
    public QueueRequest First(int maxMessages)
    {
        RequestList list = Publisher.Lists.Get();
        uint epoch = _pause.Epoch;
        foreach ((Publish publish, _) in _messages.Take(maxMessages))
        {
            if (!Publisher.HasSpace(list, publish.Content))
            {
                break;
            }

            list.Add(publish, epoch);
        }

        var request = QueueRequest.Of(list);
        Publisher.Lists.Return(list);
        return request;
    }

    /// <summary>Removes the oldest messages.</summary>
    public void Remove(int count)
    {
        long bytes = 0;
        for (int i = 0; i < count; i++)
        {
            bytes += _messages.Dequeue().Bytes;
        }

        _pause.Count(-bytes);
    }
}
