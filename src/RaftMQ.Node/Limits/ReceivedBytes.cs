namespace RaftMQ.Node.Limits;

/// <summary>Lets the replica reserve the messages of one receive in the budget, before it loads their payloads.</summary>
public sealed class ReceivedBytes(ByteBudget budget, ByteBudget.Holder holder) : IBodyReservation, IDisposable
{
    private readonly Reservation _memory = holder.Reserve(MemoryUse.Consuming);

    /// <inheritdoc/>
    public LimitReached? Reserve(long bytes) =>
        _memory.TryAdd(bytes) ? null : new LimitReached(NodeLimit.ReceivedBytes, budget.Limit);

    public void Dispose() => _memory.Dispose();
}
