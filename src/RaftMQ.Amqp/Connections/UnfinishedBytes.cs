using RaftMQ.Amqp.Wire;
using RaftMQ.Node;

namespace RaftMQ.Amqp.Connections;

/// <summary>
/// The memory of one channel for its incomplete message and its open transaction. Clients do not
/// wait for it, because they could wait for each other for ever.
/// </summary>
/// <param name="budget">The limit of all channels. A channel that is alone always fits.</param>
internal sealed class UnfinishedBytes(BodyBudget budget)
{
    private long _bytes;

    /// <exception cref="AmqpException">The limit is reached.</exception>
    public void Reserve(long bytes)
    {
        if (!budget.TryRaise(_bytes, _bytes + bytes))
        {
            throw new AmqpException(
                ReplyCode.ResourceError,
                $"incomplete messages and open transactions use {budget.Limit} bytes, the limit of this node; try again later");
        }

        _bytes += bytes;
    }

    public void Release(long bytes)
    {
        budget.Release(bytes);
        _bytes -= bytes;
    }
}
