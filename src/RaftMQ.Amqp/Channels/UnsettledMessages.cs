using RaftMQ.Amqp.Wire;
using RaftMQ.Queues.Operations;

namespace RaftMQ.Amqp.Channels;

/// <summary>
/// The messages that a channel has sent and the client has not settled, by delivery tag. The outbox
/// adds to it while the client settles others.
/// </summary>
/// <param name="memory">Counts the table. A tag stays in it after its queue is deleted, so no other limit covers it.</param>
internal sealed class UnsettledMessages(ChannelMemory memory)
{
    /// <summary>An entry of the table and its bucket.</summary>
    private const int PlaceBytes = 64;

    /// <summary>A table of this size does not shrink, so that a usual prefetch allocates nothing.</summary>
    private const int KeptCapacity = 8_192;
    private const int ScarceKeptCapacity = 64;

    private readonly Lock _gate = new();
    private readonly Dictionary<ulong, UnsettledMessage> _byTag = [];
    private ulong _last;
    private int _gets;
    private int _uncommitted;
    private int _countedCapacity;

    /// <summary>All tags below were settled.</summary>
    private ulong _lowest = 1;

    public int Count
    {
        get
        {
            lock (_gate)
            {
                return _byTag.Count;
            }
        }
    }

    /// <summary>How many of them did not come from <c>basic.get</c>, with those that the open transaction has settled.</summary>
    public int OfConsumers
    {
        get
        {
            lock (_gate)
            {
                return _byTag.Count - _gets + _uncommitted;
            }
        }
    }

    /// <summary>The earliest <see cref="UnsettledMessage.SentMs"/>, by the number of the queue.</summary>
    public IEnumerable<KeyValuePair<uint, long>> OldestOfEachQueue()
    {
        lock (_gate)
        {
            return _byTag.Count == 0 ? []
                : [.. _byTag.Values.AggregateBy(each => each.Queue, long.MaxValue, (ms, each) => Math.Min(ms, each.SentMs))];
        }
    }

    /// <summary>Gives a message the next tag.</summary>
    /// <param name="queue">The number of its queue.</param>
    /// <param name="receipt">Its receipt.</param>
    /// <param name="isRemembered">Whether the client will settle it.</param>
    /// <param name="isGet">Whether it is a message of <c>basic.get</c>.</param>
    public ulong Add(uint queue, Receipt receipt, bool isRemembered, bool isGet = false)
    {
        lock (_gate)
        {
            _last++;
            if (isRemembered)
            {
                _byTag.Add(_last, new UnsettledMessage(_last, queue, isGet, receipt, Environment.TickCount64));
                _gets += isGet ? 1 : 0;
                CountCapacity();
            }

            return _last;
        }
    }

    /// <summary>Takes the message that the client settles.</summary>
    /// <exception cref="AmqpException">There is no such message.</exception>
    public UnsettledMessage Take(ulong tag)
    {
        lock (_gate)
        {
            return Remove(tag, out UnsettledMessage message) ? message : throw Unknown(tag);
        }
    }

    /// <summary>Takes the messages that the client settles, in the order of their tags.</summary>
    /// <param name="tag">The tag of the last one; 0 for all messages.</param>
    /// <exception cref="AmqpException">There is no such message.</exception>
    public List<UnsettledMessage> TakeUpTo(ulong tag)
    {
        lock (_gate)
        {
            if (tag != 0 && !_byTag.ContainsKey(tag))
            {
                throw Unknown(tag);
            }

            var taken = new List<UnsettledMessage>();
            ulong last = tag == 0 ? _last : tag;
            foreach (ulong next in TagsUpTo(last))
            {
                if (Remove(next, out UnsettledMessage message))
                {
                    taken.Add(message);
                }
            }

            _lowest = last + 1;
            return taken;
        }
    }

    /// <summary>Takes the messages that a transaction settles. They count until <see cref="EndTransaction"/>.</summary>
    /// <exception cref="AmqpException">There is no such message.</exception>
    public List<UnsettledMessage> TakeForTransaction(ulong tag, bool isMultiple)
    {
        lock (_gate)
        {
            List<UnsettledMessage> taken = isMultiple ? TakeUpTo(tag) : [Take(tag)];
            _uncommitted += taken.Count(message => !message.IsGet);
            return taken;
        }
    }

    public void EndTransaction() => Volatile.Write(ref _uncommitted, 0);

    /// <summary>The client has not settled these messages after all.</summary>
    public void Return(IEnumerable<UnsettledMessage> messages)
    {
        lock (_gate)
        {
            foreach (UnsettledMessage message in messages)
            {
                _byTag.Add(message.Tag, message);
                _gets += message.IsGet ? 1 : 0;
                _lowest = Math.Min(_lowest, message.Tag);
            }

            CountCapacity();
        }
    }

    private bool Remove(ulong tag, out UnsettledMessage message)
    {
        bool isFound = _byTag.Remove(tag, out message);
        _gets -= isFound && message.IsGet ? 1 : 0;
        int capacity = _byTag.Capacity;
        if (_byTag.Count < capacity / 4 && capacity > ScarceKeptCapacity && (capacity > KeptCapacity || memory.IsScarce))
        {
            _byTag.TrimExcess(2 * _byTag.Count);
            CountCapacity();
        }

        return isFound;
    }

    private void CountCapacity()
    {
        if (_byTag.Capacity != _countedCapacity)
        {
            memory.Add((long)(_byTag.Capacity - _countedCapacity) * PlaceBytes);
            _countedCapacity = _byTag.Capacity;
        }
    }

    /// <summary>The tags to look at. The client may have settled billions one by one.</summary>
    private IEnumerable<ulong> TagsUpTo(ulong last) => last < _lowest + (ulong)_byTag.Count && last >= _lowest
        ? Enumerable.Sequence(_lowest, last, 1UL)
        : [.. _byTag.Keys.Where(tag => tag <= last).Order()];

    private static AmqpException Unknown(ulong tag) => new(ReplyCode.PreconditionFailed, $"unknown delivery tag {tag}");
}
