namespace RaftMQ.Amqp.Connections;

/// <summary>The memory of one large frame or body. It begins as a lease. Only the reader of the connection uses it.</summary>
internal sealed class Upload(ByteBudget.Holder memory, long bytes)
{
    private MemoryUse _use = MemoryUse.Uploading;

    /// <summary>
    /// Turns the lease into a reservation, if the share allows. A paused reader must not keep the next upload waiting: a worker's
    /// acknowledgements, which could end the pause, may be behind that upload.
    /// </summary>
    public void GiveUpLease()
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
