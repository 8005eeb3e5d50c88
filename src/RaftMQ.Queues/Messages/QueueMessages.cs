namespace RaftMQ.Queues.Messages;

/// <summary>
/// The messages of a queue. Each message is either ready or held, and keeps its position in both states. The indexes by deadline
/// and by holder are derived from the held messages.
/// </summary>
internal sealed partial class QueueMessages(EngineMemory memory, VirtualHostState host, uint queue, bool isDelayQueue)
{
    private readonly SortedPages<ulong, Message> _ready = new(memory.Ready, HashSeeds.Of(HashSeeds.Ready, queue));
    private readonly SortedPages<ulong, Hold> _held = new(memory.Held, HashSeeds.Of(HashSeeds.Held, queue));
    private readonly PairSet _deadlines = new(memory.Indexes);
    private readonly PairSet _byHolder = new(memory.Indexes);
    private readonly OriginPages _origins = new(memory, host, queue);

    /// <summary>
    /// The number of messages that the queue itself holds, indexed by holder id (<see cref="Holder.Delayed"/> to
    /// <see cref="Holder.Retried"/>).
    /// </summary>
    private readonly long[] _heldByQueue = new long[Holder.Retried + 1];

    /// <summary>
    /// The total size of the message bodies for each holder, in bytes, indexed like <see cref="_heldByQueue"/>. Index 0 is for
    /// the ready messages.
    /// </summary>
    private readonly long[] _bodyBytes = new long[Holder.Retried + 1];

    /// <summary>
    /// The number of messages for which <see cref="CountNew"/> was called, but not yet <see cref="Forget"/>. A detached message
    /// is included.
    /// </summary>
    private long _counted;

    /// <summary>The ready messages by the end of their time to live. Null without <see cref="IndexExpiries"/>.</summary>
    private PairSet? _expiries;

    public long Count => _ready.Count + _held.Count + Packed;

    public long Bytes => _ready.Bytes + _held.Bytes + (_packedReady?.Bytes ?? 0) + (_packedParked?.Bytes ?? 0);

    public long Ready => _ready.Count + (_packedReady?.Count ?? 0);

    public long Delayed => _heldByQueue[Holder.Delayed];

    public long Isolated => _heldByQueue[Holder.Isolated];

    public long Blocked => _heldByQueue[Holder.Blocked];

    public long Parked => _heldByQueue[Holder.Parked] + (_packedParked?.Count ?? 0);

    public long DeadLetters => _heldByQueue[Holder.DeadLetter];

    /// <summary>How many dead letters have found no queue with space, and are retried.</summary>
    public long Retried => _heldByQueue[Holder.Retried];

    public long Held => _held.Count - Delayed - Isolated - Blocked - _heldByQueue[Holder.Parked] - DeadLetters - Retried;

    /// <summary>How many messages a receive holds with a lease.</summary>
    public long Leased { get; private set; }

    /// <summary>The <see cref="Footprint"/> of one more message, without its origin and its body.</summary>
    public int BytesOfNext => Footprint.Message + (_counted < Footprint.EarlyMessages ? Footprint.EarlyMessage : 0);

    /// <summary>How many messages wait for a delivery.</summary>
    public long Waiting => Ready + Delayed + Isolated + Blocked;

    /// <summary>The total body size of all messages, in bytes.</summary>
    public long BodyBytes => _bodyBytes.Sum() + HeldBodyBytes + (_packedReady?.BodyBytes ?? 0) + (_packedParked?.BodyBytes ?? 0);

    /// <summary>The total body size of the messages that clients hold, in bytes.</summary>
    public long HeldBodyBytes { get; private set; }

    /// <summary>The <see cref="Footprint"/> of all messages, without the origins of ordinary ones.</summary>
    public long MemoryBytes => BytesOf(_counted) + PackedMemoryBytes + QueueGroups.BytesOf(Groups?.Count ?? 0);

    /// <summary>The <see cref="Footprint"/> of the origins of ordinary messages.</summary>
    public long OriginBytes => _origins.MemoryBytes;

    /// <summary>What the messages add to <see cref="TrashUse.DiskBytes"/> at least.</summary>
    public long DiskBytes => Bytes + (2 * (((Count - Packed) * SnapshotSize.Message) + PackedSnapshotBytes));

    /// <summary>
    /// How many messages count their bodies together with other messages. None does in the trash, so that an eviction takes
    /// constant time.
    /// </summary>
    public long Shared { get; private set; }

    /// <summary>Null until a message of the queue has had a group.</summary>
    public QueueGroups? Groups { get; private set; }

    /// <inheritdoc cref="OriginPages.Keys"/>
    public KeyIndex? Keys => _origins.Keys;

    public ulong Hash => _ready.Hash + _held.Hash + _origins.Hash + (Groups?.Hash ?? 0)
        + (_packedReady?.Hash ?? 0) + (_packedParked?.Hash ?? 0) + HashOfPacking;

    /// <summary>
    /// The total body size of the messages of one holder, in bytes. The holder is one of <see cref="Holder.Delayed"/> to
    /// <see cref="Holder.Retried"/>, or 0 for the ready messages.
    /// </summary>
    public long BodyBytesOf(ulong holder) => _bodyBytes[holder] + (PackedOf(holder)?.BodyBytes ?? 0);

    /// <summary>Lets each ready message expire at its own time, and not only as the head. The queue must be empty.</summary>
    public void IndexExpiries() => _expiries = new PairSet(memory.Indexes);

    public void AddReady(ulong position, in Message message)
    {
        _ready.Add(position, message);
        _bodyBytes[0] += message.BodyLength;
        if (_expiries is not null && message.TimeToLiveMs is not null)
        {
            _expiries.Add((ulong)message.ExpiresMs, position);
        }
    }

    /// <param name="untilMs">The end of the hold; <see cref="long.MaxValue"/> for never.</param>
    public void AddHeld(ulong position, in Message message, ulong holder, long untilMs)
    {
        _held.Add(position, new Hold(message, holder, untilMs));
        _byHolder.Add(holder, position);
        host.CountSize(0, SnapshotSize.Hold);
        if (untilMs != long.MaxValue)
        {
            _deadlines.Add((ulong)untilMs, position);
            Leased += Holder.IsReceive(holder) ? 1 : 0;
        }

        if (Holder.IsQueue(holder))
        {
            CountHeldByQueue(holder, position, message, 1);
        }
        else
        {
            HeldBodyBytes += message.BodyLength;
        }
    }

    /// <summary>Detaches a message. It keeps its origin, and counts as an ordinary message until <see cref="Forget"/>.</summary>
    /// <returns>Whether the message was packed.</returns>
    public bool Remove(in StoredMessage stored)
    {
        bool wasPacked = IsPacked(stored);
        if (wasPacked)
        {
            _lastUnpacked = (stored.Position, Unpack(PackedOf(stored.Holder)!, stored));
        }
        else
        {
            RemoveOrdinary(stored);
            _lastUnpacked = _lastUnpacked.Position == stored.Position ? default : _lastUnpacked;
        }

        OnDetached(stored.Holder, wasPacked);
        return wasPacked;
    }

    /// <summary>
    /// Adds a new message to the resource usage of the virtual host. <see cref="Forget"/> subtracts the message again.
    /// </summary>
    public void CountNew(in Message message)
    {
        CountOrdinary(message, 1);
        CountShared(message, 1);
    }

    /// <summary>Stores the group of a message. Call this before the message is blocked.</summary>
    public void AddGroup(ulong position, GroupMember member) =>
        (Groups ??= new QueueGroups(memory, host, queue)).Add(position, member);

    public void AddOrigin(ulong position, Origin origin) => _origins.Add(position, origin);

    /// <inheritdoc cref="OriginPages.Replace"/>
    public void ReplaceOrigin(ulong position, Origin origin) => _origins.Replace(position, origin);

    /// <inheritdoc cref="OriginPages.BytesOfReplacing"/>
    public long BytesOfReplacingOrigin(ulong position, Origin origin) => _origins.BytesOfReplacing(position, origin);

    /// <inheritdoc cref="OriginPages.Append"/>
    public void AppendOrigin(ulong position, Origin origin, bool beginsGroup) => _origins.Append(position, origin, beginsGroup);

    /// <summary>The origin of a message; null if the message was published directly to the queue by name.</summary>
    public Origin? OriginOf(ulong position, in Message message) =>
        message.HasOrigin ? _origins.Find(position) ?? PackedWith(position)?.OriginOf(position) : null;

    /// <summary>
    /// Subtracts a message that has left the queue from the usage of the virtual host, and removes its origin and group.
    /// </summary>
    public void Forget(ulong position, in Message message)
    {
        if (!_hasPacking)
        {
            Release(position, message);
            return;
        }

        long bytesBefore = OrdinaryBytes - (_lastUnpacked.Position == position ? _lastUnpacked.Bytes : 0);
        Release(position, message);
        Repay(bytesBefore - OrdinaryBytes);
        if (_counted + Packed == 0)
        {
            Packing = default;
        }
    }

    /// <summary>Removes all messages at once. No message may have a shared body.</summary>
    public void Clear()
    {
        CountAll(-1);
        _ready.Clear();
        _held.Clear();
        _deadlines.Clear();
        _expiries?.Clear();
        _byHolder.Clear();
        _origins.Clear();
        Groups?.Clear();
        _packedReady = null;
        _packedParked = null;
        _packing = default;
        _hasPacking = false;
        Array.Clear(_heldByQueue);
        Array.Clear(_bodyBytes);
        (_counted, HeldBodyBytes, Leased) = (0, 0, 0);
    }

    /// <summary>Lets all messages count for another virtual host or ledger. No message may have a shared body.</summary>
    public void MoveTo(VirtualHostState other)
    {
        CountAll(-1);
        host = other;
        CountAll(1);
        _origins.MoveTo(other);
        Groups?.MoveTo(other);
    }

    /// <summary>Moves the deadline of a held message. The message must already have a deadline.</summary>
    public void Extend(in StoredMessage stored, long untilMs)
    {
        _deadlines.Remove((ulong)stored.UntilMs, stored.Position);
        _deadlines.Add((ulong)untilMs, stored.Position);
        _held.Replace(stored.Position, new Hold(stored.Message, stored.Holder, untilMs));
    }

    public bool TryGet(ulong position, out StoredMessage stored)
    {
        if (_held.TryGet(position, out Hold hold))
        {
            stored = new StoredMessage(position, hold.Message, hold.Holder, hold.UntilMs);
            return true;
        }

        if (PackedWith(position) is { } packed)
        {
            stored = packed.Get(position);
            return true;
        }

        bool isReady = _ready.TryGet(position, out Message message);
        stored = new StoredMessage(position, message, 0, 0);
        return isReady;
    }

    /// <summary>Finds the head: the ready message that leaves next.</summary>
    public bool TryGetHead(out StoredMessage head) => TryGetReadyFrom(0, out head);

    /// <summary>Finds the only ready message that can expire next. That is the head, unless expiries are indexed.</summary>
    public bool TryGetNextToExpire(out StoredMessage next)
    {
        next = default;
        return _expiries is null ? TryGetHead(out next) : _expiries.TryGetFirst(out Pair first) && TryGet(first.Second, out next);
    }

    public bool TryGetReadyOrBlocked(ulong position, out StoredMessage stored)
    {
        bool isReady = TryGetReadyFrom(position, out stored);
        if (Blocked > 0 && TryGetFirstOf(Holder.Blocked, position, out StoredMessage blocked)
            && (!isReady || blocked.Position < stored.Position))
        {
            stored = blocked;
            return true;
        }

        return isReady;
    }

    public bool TryGetReadyFrom(ulong position, out StoredMessage stored) => TryGetFirstOf(0, position, out stored);

    /// <summary>Finds the last ready message before a position.</summary>
    public bool TryGetReadyBefore(ulong position, out StoredMessage stored)
    {
        bool found = _ready.TryGetBefore(position, out ulong place, out Message message);
        if (_packedReady?.LastBefore(position) is { } last && (!found || last > place))
        {
            stored = _packedReady.Get(last);
            return true;
        }

        stored = new StoredMessage(place, message, 0, 0);
        return found;
    }

    /// <summary>Finds the first message of a holder at or after a position. The holder 0 stands for ready messages.</summary>
    public bool TryGetFirstOf(ulong holder, ulong position, out StoredMessage stored)
    {
        bool isFound = TryGetOrdinary(holder, position, out stored);
        return OrPacked(PackedOf(holder), position, isFound, ref stored);
    }

    public bool TryGetFirstDeadline(out StoredMessage stored)
    {
        stored = default;
        return _deadlines.TryGetFirst(out Pair pair) && TryGet(pair.Second, out stored);
    }

    public CapturedPages<ulong, Message> CaptureReady() => _ready.Capture();

    public CapturedPages<ulong, Hold> CaptureHeld() => _held.Capture();

    public CapturedPages<ulong, OriginPages.Reference> CaptureOrigins() => _origins.Capture();

    /// <inheritdoc cref="SortedPages{TKey, TValue}.Borrow"/>
    public void Borrow(CapturedQueue lender)
    {
        _ready.Borrow(lender.Ready);
        _held.Borrow(lender.Held);
        _origins.Borrow(lender.Origins);
    }

    public ulong ComputeHash() => _ready.ComputeHash() + _held.ComputeHash() + _origins.ComputeHash()
        + (Groups?.ComputeHash() ?? 0) + (_packedReady?.ComputeHash() ?? 0) + (_packedParked?.ComputeHash() ?? 0)
        + HashOfPacking;

    /// <summary>Finds the first message at or after a position, whoever holds it.</summary>
    public bool TryGetFrom(ulong position, out StoredMessage stored)
    {
        bool isFound = TryGetReadyFrom(position, out stored);
        if (_held.TryGetFrom(position, out ulong place, out Hold hold) && (!isFound || place < stored.Position))
        {
            stored = new StoredMessage(place, hold.Message, hold.Holder, hold.UntilMs);
            isFound = true;
        }

        return OrPacked(_packedParked, position, isFound, ref stored);
    }

    private void Release(ulong position, in Message message)
    {
        CountOrdinary(message, -1);
        CountShared(message, -1);
        Groups?.Remove(position);
        if (message.HasOrigin)
        {
            _origins.Remove(position);
        }
    }

    private void RemoveOrdinary(in StoredMessage stored)
    {
        if (stored.Holder == 0)
        {
            _ready.Remove(stored.Position);
            _bodyBytes[0] -= stored.Message.BodyLength;
            if (_expiries is not null && stored.Message.TimeToLiveMs is not null)
            {
                _expiries.Remove((ulong)stored.Message.ExpiresMs, stored.Position);
            }

            return;
        }

        _held.Remove(stored.Position);
        _byHolder.Remove(stored.Holder, stored.Position);
        host.CountSize(0, -SnapshotSize.Hold);
        if (stored.UntilMs != long.MaxValue)
        {
            _deadlines.Remove((ulong)stored.UntilMs, stored.Position);
            Leased -= Holder.IsReceive(stored.Holder) ? 1 : 0;
        }

        if (Holder.IsQueue(stored.Holder))
        {
            CountHeldByQueue(stored.Holder, stored.Position, stored.Message, -1);
        }
        else
        {
            HeldBodyBytes -= stored.Message.BodyLength;
        }
    }

    private bool TryGetOrdinary(ulong holder, ulong position, out StoredMessage stored)
    {
        if (holder != 0)
        {
            stored = default;
            return _byHolder.TryGetWithin(holder, position, out Pair pair) && TryGet(pair.Second, out stored);
        }

        bool found = position == 0 ? _ready.TryGetFirst(out ulong place, out Message message)
            : _ready.TryGetFrom(position, out place, out message);
        stored = new StoredMessage(place, message, 0, 0);
        return found;
    }

    private void CountAll(int sign)
    {
        Invariant.Require(Shared == 0, "shared bodies are released one by one");
        host.Count(Resource.Messages, sign * Count);
        host.InDelayQueues += isDelayQueue ? sign * Count : 0;
        host.Count(Resource.Bytes, sign * Bytes);
        host.CountSize(sign * BytesOf(_counted), sign * ((_counted * SnapshotSize.Message) + (_held.Count * SnapshotSize.Hold)));
        host.CountSize(sign * PackedMemoryBytes, sign * PackedSnapshotBytes);
    }

    private void CountOrdinary(in Message message, int sign)
    {
        host.Count(Resource.Messages, sign);
        host.InDelayQueues += isDelayQueue ? sign : 0;
        host.CountSize(BytesOf(_counted + sign) - BytesOf(_counted), sign * SnapshotSize.Message);
        _counted += sign;
        host.Count(Resource.Bytes, sign * (long)message.Length);
    }

    /// <summary>Each message has counted its bytes. Of the copies of a body, only one may do that.</summary>
    private void CountShared(in Message message, int sign)
    {
        if (!message.IsShared || host.IsLedger)
        {
            return;
        }

        Shared += sign;
        if (memory.SharedBodies.Count(message, sign))
        {
            host.CountSize(sign * Footprint.SharedBody, 0);
        }
        else
        {
            host.Count(Resource.Bytes, -sign * (long)message.Length);
        }
    }

    private static long BytesOf(long messages) =>
        (messages * Footprint.Message) + (Math.Min(messages, Footprint.EarlyMessages) * Footprint.EarlyMessage);

    private void CountHeldByQueue(ulong holder, ulong position, in Message message, int sign)
    {
        _heldByQueue[holder] += sign;
        _bodyBytes[holder] += sign * (long)message.BodyLength;
        if (holder == Holder.Blocked && memory.Indexes.StoresItems)
        {
            Groups!.IndexBlocked(position, sign);
        }
    }
}
