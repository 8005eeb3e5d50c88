using RaftMQ.Replica.Requests;

namespace RaftMQ.Node;

/// <summary>The part of the budget that the messages of one receive use.</summary>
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

    /// <summary>The receive has ended. Its messages stay reserved if the client gets them.</summary>
    public void Settle(in OperationResult result)
    {
        if (result.Messages.Count == 0)
        {
            budget.Release(_bytes);
        }
    }
}
