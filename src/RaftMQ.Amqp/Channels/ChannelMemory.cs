namespace RaftMQ.Amqp.Channels;

/// <summary>Records which part of a connection's <see cref="ByteBudget.Holder"/> is freed with one channel.</summary>
internal sealed class ChannelMemory
{
    /// <summary>The fixed cost of a channel. After the channel is closed, no limit on channels bounds it any more.</summary>
    private const int ChannelBytes = 4 * 1024;

    private readonly AmqpConnection _connection;
    private readonly Lock _gate = new();
    private long _reserved;
    private long _added;
    private bool _isClosed;

    public ChannelMemory(AmqpConnection connection)
    {
        _connection = connection;
        connection.Memory.Add(ChannelBytes, MemoryUse.Fixed);
    }

    /// <inheritdoc cref="ByteBudget.Holder.IsScarce"/>
    public bool IsScarce => _connection.Memory.IsScarce;

    /// <summary>Reserves memory for a part of the incomplete message or of the open transaction.</summary>
    /// <exception cref="Wire.AmqpException">The virtual host has used up its share of the memory.</exception>
    public void Reserve(long bytes)
    {
        if (!_connection.Memory.TryReserve(bytes, MemoryUse.Incoming, _reserved + _connection.Memory.UploadBytes))
        {
            throw Refusals.Of(_connection.Memory);
        }

        _reserved += bytes;
    }

    public void Release(long bytes)
    {
        _reserved -= bytes;
        _connection.Memory.Add(-bytes, MemoryUse.Incoming);
    }

    /// <summary>Counts memory that is in use already. A negative amount frees memory. Thread-safe.</summary>
    public void Add(long bytes)
    {
        lock (_gate)
        {
            if (!_isClosed)
            {
                _added += bytes;
                _connection.Memory.Add(bytes);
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
        _connection.Outbox.CountUntilSent(bytes);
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

        _connection.Memory.Add(-_added);
        _connection.Memory.Add(-ChannelBytes, MemoryUse.Fixed);
        _connection.Outbox.CountUntilSent(_added + ChannelBytes);
    }
}
