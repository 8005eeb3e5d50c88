using RaftMQ.Amqp.Connections;

namespace RaftMQ.Amqp.Channels;

/// <summary>The part of a connection's memory that belongs to one channel, and is freed with it.</summary>
internal sealed class ChannelMemory(ClientSession session)
{
    /// <summary>The objects of a channel. The limit of channels covers them while it is open.</summary>
    private const int ChannelBytes = 4 * 1024;

    private readonly Lock _gate = new();
    private long _reserved;
    private long _added;
    private bool _isClosed;

    /// <inheritdoc cref="ClientMemory.Account.IsScarce"/>
    public bool IsScarce => session.Memory.IsScarce;

    /// <summary>Counts a part of the incomplete message or of the open transaction.</summary>
    /// <exception cref="Wire.AmqpException">The virtual host has its share.</exception>
    public void Reserve(long bytes)
    {
        session.Memory.Reserve(bytes, _reserved);
        _reserved += bytes;
    }

    /// <summary>Frees what <see cref="Reserve"/> has counted.</summary>
    public void Release(long bytes)
    {
        if (bytes != 0)
        {
            _reserved -= bytes;
            session.Memory.Release(bytes);
        }
    }

    /// <summary>Counts memory that is in use already. A negative amount frees it. Any thread may call it.</summary>
    public void Add(long bytes)
    {
        lock (_gate)
        {
            if (!_isClosed)
            {
                _added += bytes;
                session.Memory.Add(bytes);
            }
        }
    }

    /// <summary>Frees the memory of an object when the messages in the outbox, which may refer to it, are sent.</summary>
    public void FreeAfterOutbox(long bytes)
    {
        Add(-bytes);
        session.Outbox.CountUntilSent(bytes);
    }

    /// <summary>The channel is closed. Messages in the outbox keep it in memory.</summary>
    public void Close()
    {
        lock (_gate)
        {
            _isClosed = true;
        }

        session.Memory.Add(-_added);
        session.Outbox.CountUntilSent(_added + ChannelBytes);
    }
}
