using System.Runtime.CompilerServices;
using RaftMQ.Broker.Consumers;
using RaftMQ.Queues.State;

namespace RaftMQ.Connections.Channels;

/// <summary>The unsettled messages of a channel, by delivery tag.</summary>
/// <param name="memory">
/// Counts the memory of the table. No other limit bounds the table, because a delivery tag stays here even after its queue is
/// deleted.
/// </param>
public sealed class UnsettledMessages(ByteBudget.Holder memory, ConnectedSession session) : IDisposable
{
    /// <summary>The memory of one entry of the table: its value, and its key, hash, link and bucket.</summary>
    private static readonly int PlaceBytes = Unsafe.SizeOf<UnsettledMessage>() + 20;

    /// <summary>
    /// The capacity up to which the table is not shrunk, unless memory is scarce. So a consumer with a usual prefetch causes no
    /// repeated allocations.
    /// </summary>
    private const int KeptCapacity = 8_192;
    private const int ScarceKeptCapacity = 64;

    private readonly Dictionary<ulong, UnsettledMessage> _byTag = new(KeyedHash.ComparerOf<ulong>());
    private readonly Reservation _memory = memory.Reserve(MemoryUse.Buffered);
    private ulong _last;

    /// <summary>The lowest delivery tag that may be unsettled. All lower tags are settled.</summary>
    private ulong _lowest = 1;

    public int Count => _byTag.Count;

    /// <summary>The tag of the latest message; 0 before the first.</summary>
    public ulong LastTag => _last;

    /// <summary>How many more messages the table takes before it must grow.</summary>
    public int FreePlaces => _byTag.Capacity - _byTag.Count;

    /// <summary>The messages, in no order.</summary>
    public IEnumerable<UnsettledMessage> All => _byTag.Values;

    /// <summary>The <see cref="ConnectedSession.ClientTimeMs"/> of the latest settlement or commit.</summary>
    public long SettledMs { get; private set; }

    public UnsettledMessage? Find(ulong tag) => _byTag.TryGetValue(tag, out UnsettledMessage message) ? message : null;

    /// <summary>Called when settlements take effect.</summary>
    public void OnSettled() => SettledMs = session.ClientTimeMs;

    /// <summary>The tag for a message that the client does not settle.</summary>
    public ulong NextTag() => ++_last;

    /// <summary>Gives a message the next tag, and remembers the message until the client settles it.</summary>
    /// <param name="consumer">See <see cref="UnsettledMessage.Consumer"/>.</param>
    /// <param name="expiresInMs">See <see cref="UnsettledMessage.ExpiresInMs"/>.</param>
    /// <param name="group">See <see cref="UnsettledMessage.Group"/>.</param>
    public ulong Add(in DeliveryReceipt receipt, uint consumer = 0, uint expiresInMs = 0, uint group = 0)
    {
        _last++;
        if (TryMakeRoom(1))
        {
            _byTag.Add(_last, new UnsettledMessage(_last, receipt, session.ClientTimeMs)
            {
                Consumer = consumer,
                ExpiresInMs = expiresInMs,
                Group = group,
            });
        }

        return _last;
    }

    /// <summary>Removes the message that the client settles. Returns null if the tag is unknown.</summary>
    public UnsettledMessage? Take(ulong tag)
    {
        OnSettled();
        return Remove(tag, out UnsettledMessage message) ? message : null;
    }

    /// <summary>Removes a message and all earlier messages, in the order of their tags.</summary>
    /// <returns>Null if the tag is unknown. Then nothing is removed.</returns>
    public List<UnsettledMessage>? TakeUpTo(ulong tag) => _byTag.ContainsKey(tag) ? RemoveUpTo(tag) : null;

    /// <summary>Removes the messages of a range of tags, in order. The range may have billions of unknown tags.</summary>
    public List<UnsettledMessage> TakeRange(ulong first, ulong last)
    {
        first = Math.Max(first, _lowest);
        last = Math.Min(last, _last);
        if (first > last)
        {
            return [];
        }

        return first == _lowest ? RemoveUpTo(last) : Remove(TagsBetween(first, last), capacity: 0);
    }

    /// <summary>Removes the messages of one consumer, in the order of their tags.</summary>
    public List<UnsettledMessage> TakeAllOf(uint consumer) =>
        Remove([.. _byTag.Values.Where(each => each.Consumer == consumer).Select(each => each.Tag).Order()], 0);

    /// <summary>Removes all messages, in the order of their tags.</summary>
    public List<UnsettledMessage> TakeAll() => RemoveUpTo(_last);

    /// <summary>Puts back the messages of a transaction that was rolled back.</summary>
    public void Return(IEnumerable<UnsettledMessage> messages, int count)
    {
        foreach (UnsettledMessage message in TryMakeRoom(count) ? messages : [])
        {
            _byTag.Add(message.Tag, message);
            _lowest = Math.Min(_lowest, message.Tag);
        }
    }

    /// <summary>Forgets all messages. Paused publishes and the outbox may keep the channel in memory after its end.</summary>
    public void Dispose()
    {
        _byTag.Clear();
        _byTag.TrimExcess();
        _memory.Dispose();
    }

    private List<UnsettledMessage> RemoveUpTo(ulong last)
    {
        ConnectionInvariant.Require(
            _lowest <= last + 1 && last <= _last, "the settled tags lie between the lowest and the last tag");
        List<UnsettledMessage> taken = Remove(TagsBetween(_lowest, last), (int)Math.Min((ulong)_byTag.Count, last + 1 - _lowest));
        _lowest = last + 1;
        return taken;
    }

    private List<UnsettledMessage> Remove(IEnumerable<ulong> tags, int capacity)
    {
        OnSettled();
        var taken = new List<UnsettledMessage>(capacity);
        foreach (ulong next in tags)
        {
            if (Remove(next, out UnsettledMessage message))
            {
                taken.Add(message);
            }
        }

        return taken;
    }

    private bool Remove(ulong tag, out UnsettledMessage message)
    {
        bool isFound = _byTag.Remove(tag, out message);
        ConnectionInvariant.Require(!isFound || tag >= _lowest, "all tags below the lowest tag are settled");
        int capacity = _byTag.Capacity;
        if (_byTag.Count < capacity / 4 && capacity > ScarceKeptCapacity
            && (capacity > KeptCapacity || memory.IsScarce))
        {
            _byTag.TrimExcess(2 * _byTag.Count);
            CountCapacity();
        }

        return isFound;
    }

    /// <summary>Pays for a larger table before it is allocated, because one step of its growth may exceed the heap.</summary>
    /// <returns>False if the connection is evicted. The end of its session then returns the messages.</returns>
    private bool TryMakeRoom(int messages)
    {
        if (messages <= FreePlaces)
        {
            return true;
        }

        int capacity = Math.Max(2 * _byTag.Count, _byTag.Count + messages);
        _memory.Resize((long)capacity * PlaceBytes);
        bool mayGrow = !memory.IsEvicted;
        _byTag.EnsureCapacity(mayGrow ? capacity : 0);
        CountCapacity();
        return mayGrow;
    }

    private void CountCapacity() => _memory.Resize((long)_byTag.Capacity * PlaceBytes);

    /// <summary>
    /// The tags of a range that may be unsettled, in order. A long range is not enumerated, because the client may have settled
    /// billions of its tags one by one.
    /// </summary>
    private IEnumerable<ulong> TagsBetween(ulong first, ulong last) => last < first + (ulong)_byTag.Count && last >= first
        ? Enumerable.Sequence(first, last, 1UL)
        : [.. _byTag.Keys.Where(tag => tag >= first && tag <= last).Order()];
}

/// <summary>A message that the client has received and not settled.</summary>
/// <param name="SentMs">The <see cref="ConnectedSession.ClientTimeMs"/> at which the message was sent.</param>
public readonly record struct UnsettledMessage(ulong Tag, DeliveryReceipt Receipt, long SentMs)
{
    public uint Queue => Receipt.Queue;

    /// <summary>The <see cref="Subscription.Id"/> of the consumer that has the message; 0 for none.</summary>
    public uint Consumer { get; init; }

    /// <summary>When the time to live ends, from <see cref="SentMs"/>; 0 for never, or if the protocol needs none.</summary>
    public uint ExpiresInMs { get; init; }

    /// <summary>The <see cref="Delivery.Group"/>, if the protocol needs it.</summary>
    public uint Group { get; init; }
}
