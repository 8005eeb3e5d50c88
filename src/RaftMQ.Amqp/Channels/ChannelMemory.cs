using RaftMQ.Amqp.Connections;

namespace RaftMQ.Amqp.Channels;

/// <summary>The part of a connection's memory that belongs to one channel, and is freed with it.</summary>
internal sealed class ChannelMemory(AmqpConnection connection)
{
    /// <summary>
    /// The objects of a channel. They count only after the close; until then the limit of channels covers them.
    /// </summary>
    private const int ChannelBytes = 4 * 1024;

    private readonly Lock _gate = new();
    private long _reserved;
    private long _added;
    private bool _isClosed;

    /// <inheritdoc cref="ClientMemory.Account.IsScarce"/>
    public bool IsScarce => connection.Memory.IsScarce;

    /// <summary>Counts a part of the incomplete message or of the open transaction.</summary>
    /// <exception cref="Wire.AmqpException">The virtual host has used up its share.</exception>
    public void Reserve(long bytes)
    {
        connection.Memory.Reserve(bytes, _reserved);
        _reserved += bytes;
    }

    /// <summary>Frees what <see cref="Reserve"/> has counted.</summary>
    public void Release(long bytes)
    {
        if (bytes != 0)
        {
            _reserved -= bytes;
            connection.Memory.Release(bytes);
        }
    }

    /// <summary>Counts memory that is in use already. A negative amount frees memory. Thread-safe.</summary>
    public void Add(long bytes)
    {
        lock (_gate)
        {
            if (!_isClosed)
            {
                _added += bytes;
                connection.Memory.Add(bytes);
            }
        }
    }

    /// <summary>Frees the memory of an object after the outbox has sent its messages, which may refer to the object.</summary>
    public void FreeAfterOutbox(long bytes)
    {
        Add(-bytes);
        connection.Outbox.CountUntilSent(bytes);
    }

    /// <summary>Frees the closed channel after the outbox has sent its messages, which keep the channel in memory.</summary>
    public void Close()
    {
        lock (_gate)
        {
            _isClosed = true;
        }

        connection.Memory.Add(-_added);
        connection.Outbox.CountUntilSent(_added + ChannelBytes);
    }
}
