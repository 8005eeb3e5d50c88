namespace RaftMQ.Amqp.Connections;

/// <summary>
/// The memory of one large frame or body. It begins as a grant, which must give way if the client stalls. Only the reader of the
/// connection uses it.
/// </summary>
internal sealed class Upload(ByteBudget.Holder memory, long bytes)
{
    /// <summary>An upload makes progress with each of these bytes. A trickle must not keep its grant.</summary>
    private const int ProgressBytes = 64 * 1024;

    private MemoryUse _use = MemoryUse.Uploading;

    /// <summary>The bytes of the body in complete frames. Heartbeats and frames of other channels do not count.</summary>
    private long _bodyBytes;
    private long _bytesAtProgress;

    /// <summary>
    /// All time since this timestamp is a stall, also while the node handles the frames of a flood. The timestamp is that of the
    /// last progress, plus the waits for the cluster since then.
    /// </summary>
    private long _stalledSince = memory.Budget.Clock.GetTimestamp();

    public bool IsGrant => _use == MemoryUse.Uploading && bytes > 0;

    private TimeProvider Clock => memory.Budget.Clock;

    /// <summary>Backpressure: waits for the memory. The frame or body stays in the socket meanwhile.</summary>
    /// <exception cref="AmqpException">The connection is evicted, or has waited <see cref="AmqpOptions.PublishMs"/>.</exception>
    public static async ValueTask<Upload> BeginAsync(AmqpConnection connection, long bytes)
    {
        ByteBudget.Holder memory = connection.Memory;
        memory.PartialFrameSince = 0;
        long untilMs = connection.Clock.NowMs() + connection.Options.PublishMs;
        Task grant = memory.WaitForGrantAsync(bytes, MemoryUse.Uploading);
        while (!grant.IsCompleted && connection.Clock.NowMs() < untilMs && await connection.Session.WaitUnreadAsync(grant))
        {
            // The loop condition does the waiting.
        }

        // A client that has disconnected gets no grant. Only the bytes that it has sent already are still read.
        memory.CancelGrant(MemoryUse.Uploading);
        bool isRefused = memory.IsEvicted || (memory.UploadBytes == 0 && connection.Clock.NowMs() >= untilMs);
        return isRefused ? throw Refusals.Of(memory) : new Upload(memory, memory.UploadBytes);
    }

    public void OnBodyFrame(int frameBytes) => _bodyBytes += frameBytes;

    /// <summary>Waits until the node has taken the requests of the connection. That time is not the client's fault.</summary>
    public async ValueTask WaitForClusterAsync(ValueTask submitted)
    {
        long began = Clock.GetTimestamp();
        await submitted;
        _stalledSince += Clock.GetTimestamp() - began;
    }

    /// <summary>Waits for more input.</summary>
    /// <param name="partialBytes">The incomplete frame that the last read has left. It counts only until it is complete.</param>
    public async ValueTask<ReadResult> ReadAsync(PipeReader input, long partialBytes)
    {
        if (_bodyBytes + partialBytes >= _bytesAtProgress + ProgressBytes)
        {
            (_bytesAtProgress, _stalledSince) = (_bodyBytes + partialBytes, Clock.GetTimestamp());
        }

        Task<ReadResult> reading = input.ReadAsync().AsTask();
        await WaitForClientAsync(reading);
        return await reading;
    }

    /// <summary>Waits until the client sends or reads. The budget evicts a stalled client if others need its memory.</summary>
    public async Task WaitForClientAsync(Task client)
    {
        TimeSpan stalled = Clock.GetElapsedTime(_stalledSince);
        memory.PartialFrameSince = _stalledSince;
        await memory.WaitForClientAsync(client, MemoryUse.Uploading, waited: stalled, stalled);
        memory.PartialFrameSince = 0;
    }

    /// <summary>
    /// Turns the grant into a reservation, if the share allows. A paused reader must not keep the next upload waiting: a worker's
    /// acknowledgements, which could end the pause, may be behind that upload.
    /// </summary>
    public void GiveUpGrant()
    {
        if (_use == MemoryUse.Uploading && memory.TryReserve(bytes, MemoryUse.Incoming, earlierBytes: bytes))
        {
            memory.Add(-bytes, _use);
            _use = MemoryUse.Incoming;
        }
    }

    /// <summary>Frees the memory. Idempotent.</summary>
    public void End()
    {
        memory.Add(-bytes, _use);
        (bytes, _use) = (0, MemoryUse.Incoming);
    }
}
