namespace RaftMQ.Node.Limits;

/// <summary>
/// Lets the replica reserve the messages of one receive in the budget, before it loads their payloads. The replica cannot wait.
/// So the messages return to their queue if there is no memory, and the caller waits with <see cref="WaitAsync"/> and retries.
/// </summary>
public sealed class ReceivedBytes(ByteBudget budget, ByteBudget.Holder holder) : IBodyReservation, IDisposable
{
    private readonly Reservation _memory = holder.Reserve(MemoryUse.Consuming);
    private long _wantedBytes;

    /// <inheritdoc/>
    public LimitReached? Reserve(long bytes)
    {
        _wantedBytes = bytes;
        if (bytes > _memory.Bytes && !_memory.TryAdd(bytes - _memory.Bytes))
        {
            return new LimitReached(NodeLimit.ReceivedBytes, budget.Limit);
        }

        _memory.Resize(bytes);
        return null;
    }

    /// <summary>Waits for the bytes that <see cref="Reserve"/> has refused, and keeps them for the next call.</summary>
    /// <inheritdoc cref="Reservation.AddAsync" path="/exception"/>
    public Task WaitAsync(CancellationToken cancellation)
    {
        _memory.Resize(0);
        return _memory.AddAsync(_wantedBytes, cancellation);
    }

    public void Dispose() => _memory.Dispose();
}
