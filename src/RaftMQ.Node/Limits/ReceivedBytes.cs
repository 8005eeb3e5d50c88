namespace RaftMQ.Node.Limits;

/// <summary>Lets the replica reserve the messages of one receive in the budget, before it loads their payloads.</summary>
internal sealed class ReceivedBytes(ByteBudget.Holder holder) : IBodyReservation, IDisposable
{
    private long _bytes;

    public LimitReached? Reserve(long bytes)
    {
        if (bytes <= ByteBudget.SmallBytes)
        {
            return null;
        }

        _bytes = holder.TryReserve(bytes, MemoryUse.Consuming) ? bytes : 0;
        return _bytes == 0 ? new LimitReached(NodeLimit.ReceivedBytes, holder.Budget.Limit) : null;
    }

    public void Dispose() => holder.Add(-Interlocked.Exchange(ref _bytes, 0), MemoryUse.Consuming);
}
