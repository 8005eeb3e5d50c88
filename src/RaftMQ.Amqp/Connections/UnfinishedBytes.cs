using RaftMQ.Amqp.Wire;

namespace RaftMQ.Amqp.Connections;

/// <summary>
/// Limits the memory of all connections for incomplete messages and open transactions. Clients do
/// not wait for it, because they could wait for each other for ever.
/// </summary>
/// <param name="maxBytes">The most bytes.</param>
internal sealed class UnfinishedBytes(long maxBytes)
{
    private long _bytes;

    /// <exception cref="AmqpException">The limit is reached.</exception>
    public void Reserve(long bytes)
    {
        if (Interlocked.Add(ref _bytes, bytes) > maxBytes)
        {
            Release(bytes);
            throw new AmqpException(
                ReplyCode.ResourceError,
                $"incomplete messages and open transactions use {maxBytes} bytes, the limit of this node; try again later");
        }
    }

    public void Release(long bytes) => Interlocked.Add(ref _bytes, -bytes);
}
