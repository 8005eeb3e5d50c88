namespace RaftMQ.Amqp.Channels;

/// <summary>The part of a connection's memory that belongs to one channel, and is freed with it.</summary>
internal sealed class ChannelMemory(AmqpConnection connection)
{
    /// <summary>
    /// The memory of the objects of a channel. This memory is counted only after the channel is closed; until then, the limit on
    /// the number of channels bounds it.
    /// </summary>
    private const int ChannelBytes = 4 * 1024;

    private readonly Lock _gate = new();
    private long _reserved;
    private long _added;
    private bool _isClosed;

    /// <inheritdoc cref="ClientMemory.Account.IsScarce"/>
    public bool IsScarce => connection.Memory.IsScarce;

    /// <summary>Reserves memory for a part of the incomplete message or of the open transaction.</summary>
    /// <exception cref="Wire.AmqpException">The virtual host has used up its share of the memory.</exception>
    public void Reserve(long bytes)
    {
        connection.Memory.Reserve(bytes, _reserved);
        _reserved += bytes;
    }

    /// <summary>Frees memory that <see cref="Reserve"/> has reserved.</summary>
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

    /// <summary>
    /// Stops counting the memory of an object, but only after the outbox has sent the messages that wait now. These messages may
    /// still refer to the object.
    /// </summary>
    public void FreeAfterOutbox(long bytes)
    {
        Add(-bytes);
        connection.Outbox.CountUntilSent(bytes);
    }

    /// <summary>
    /// Stops counting the memory of the closed channel, but only after the outbox has sent the messages that wait now. These
    /// messages keep the channel in memory.
    /// </summary>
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
