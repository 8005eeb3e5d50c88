using RaftMQ.Amqp.Wire;
using RaftMQ.Broker;
using RaftMQ.Queues;

namespace RaftMQ.Amqp.Connections;

/// <summary>
/// The memory of one channel for its incomplete message and its open transaction. Clients do not
/// wait for it, because they could wait for each other for ever.
/// </summary>
/// <param name="session">Its connection. The virtual hosts share the limit. A channel that is alone always fits.</param>
internal sealed class UnfinishedBytes(ClientSession session)
{
    private long _bytes;

    /// <exception cref="AmqpException">The limit is reached.</exception>
    public void Reserve(long bytes)
    {
        ClientUse use = Count(bytes);
        long limit = session.Limits.Counts.Limits[Resource.Bytes];
        if (use.OfAll != _bytes && !use.IsWithinShareOf(limit))
        {
            Count(-bytes);
            throw new AmqpException(
                ReplyCode.ResourceError,
                $"incomplete messages and open transactions of this vhost use its share of {limit} bytes, "
                + "the limit of this node; try again later");
        }
    }

    public void Release(long bytes)
    {
        if (bytes != 0)
        {
            Count(-bytes);
        }
    }

    private ClientUse Count(long bytes)
    {
        _bytes += bytes;
        return session.Limits.Counts.Add(ClientLimits.KeyOf(session, Resource.Bytes), bytes);
    }
}
