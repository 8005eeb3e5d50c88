namespace RaftMQ.Node;

/// <summary>The part of the <see cref="BodyBudget"/> that is reserved for the messages of one receive request.</summary>
internal sealed class BodyReservation(BodyBudget budget) : IBodyReservation
{
    private long _bytes;

    public LimitReached? Reserve(long bytes)
    {
        long counted = BodyBudget.CountedBytes(bytes);
        if (!budget.TryRaise(0, counted))
        {
            return new LimitReached(NodeLimit.ReceivedBytes, budget.Limit);
        }

        _bytes = counted;
        return null;
    }

    /// <summary>
    /// Called when the receive request has ended. Releases the reservation if the client gets no messages. Otherwise the bytes
    /// stay reserved until the messages are sent.
    /// </summary>
    public void Settle(in OperationResult result)
    {
        if (result.Messages.Count == 0)
        {
            budget.Release(_bytes);
        }
    }
}
