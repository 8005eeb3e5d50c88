namespace RaftMQ.Queues.State;

/// <summary>All queues, with derived indexes that find the queues with deadlines or unfinished work.</summary>
internal sealed class QueueTable(EngineMemory memory)
{
    private readonly Dictionary<QueueName, Queue> _byName = [];
    private readonly Dictionary<uint, Queue> _byId = new(KeyedHash.ComparerOf<uint>());

    /// <summary>All queues in creation order, for snapshots. Deleted queues are removed lazily, many at a time.</summary>
    private readonly List<Queue> _inOrder = [];

    private readonly SortedDictionary<uint, Queue> _pendingCleanup = [];
    private readonly PairSet _byHost = new(memory.Indexes);
    private readonly PairSet _byOwner = new(memory.Indexes);
    private readonly PairSet _due = new(memory.Indexes);
    private readonly PairSet _oldIds = new(memory.Indexes);
    private readonly PairSet _withWork = new(memory.Indexes);
    private readonly PairSet _withoutHeaders = new(memory.Indexes);
    private readonly PairSet _sessionEnds = new(memory.Indexes);
    private readonly PairSet _awaitingFirstMessage = new(memory.Indexes);
    private readonly PairSet _toPack = new(memory.Indexes);

    /// <summary>The queues that changed since the hash was read last.</summary>
    private readonly HashSet<Queue> _changed = [];
    private ulong _hash;

    public int Count => _byId.Count;

    /// <summary>Where the search for the next queue id begins.</summary>
    public uint NextId { get; set; } = 1;

    public uint FreeId =>
        Collections.FreeId(NextId, each => _byId.ContainsKey(each) || _pendingCleanup.ContainsKey(each));

    /// <summary>
    /// The log time of the earliest deadline in any queue, in milliseconds; 0 if a queue has unfinished work now.
    /// </summary>
    public long NextDueMs => !_withWork.IsEmpty ? 0 : Math.Min(First(_due), First(_oldIds));

    /// <summary>The log time at which the next offline MQTT session expires, in milliseconds.</summary>
    public long NextSessionEndMs => First(_sessionEnds);

    public Queue? FirstToPack => _toPack.TryGetFirst(out Pair pair) ? _byId[(uint)pair.Second] : null;

    public Queue? Find(QueueName name) => _byName.GetValueOrDefault(name);

    public Queue? Find(uint id) => _byId.GetValueOrDefault(id);

    /// <summary>
    /// Deleted queues that still have messages or bindings, sorted by id. Their shared bodies and bindings must be released one
    /// by one, which would take too long for one request. Until the cleanup is complete, these messages and bindings count
    /// towards the usage of their virtual host.
    /// </summary>
    public IReadOnlyCollection<Queue> PendingCleanup => _pendingCleanup.Values;

    public Queue? FirstPendingCleanup => _pendingCleanup.Count == 0 ? null : _pendingCleanup.Values.First();

    public Queue? FindPendingCleanup(uint id) => _pendingCleanup.GetValueOrDefault(id);

    public Queue? FirstOf(VirtualHostState host) =>
        _byHost.TryGetWithin(host.Id, 0, out Pair pair) ? _byId[(uint)pair.Second] : null;

    /// <summary>The queues of a virtual host, also its delay queues, by id.</summary>
    public IEnumerable<Queue> Of(uint virtualHost, uint fromId = 0) =>
        _byHost.SecondsOf(virtualHost, fromId).Select(id => _byId[(uint)id]);

    /// <summary>The queues of a virtual host that have <see cref="Queue.AwaitsFirstMessage"/>, by id.</summary>
    public IEnumerable<Queue> AwaitingFirstMessage(uint virtualHost) =>
        _awaitingFirstMessage.SecondsOf(virtualHost).Select(id => _byId[(uint)id]);

    /// <summary>The virtual hosts for which <see cref="AwaitingFirstMessage"/> is not empty.</summary>
    public IEnumerable<uint> HostsAwaitingFirstMessage()
    {
        for (ulong host = 0; _awaitingFirstMessage.TryGetFrom(host, 0, out Pair pair); host = pair.First + 1)
        {
            yield return (uint)pair.First;
        }
    }

    /// <summary>Adds a queue. A queue that a snapshot marks as deleted goes to the <see cref="PendingCleanup"/>.</summary>
    public void Add(Queue queue)
    {
        _changed.Add(queue);
        CountSize(queue, 1);
        if (queue.IsDeleted)
        {
            _pendingCleanup.Add(queue.Id, queue);
            return;
        }

        queue.Host.Count(queue.Traits.CountsAs, 1);
        _byHost.Add(queue.Host.Id, queue.Id);
        _byName.Add(queue.Name, queue);
        _byId.Add(queue.Id, queue);
        _inOrder.Add(queue);
        if (queue.Owner != 0)
        {
            _byOwner.Add(queue.Owner, queue.Id);
        }
    }

    /// <summary>Deletes a queue. If it still has messages or bindings, it goes to <see cref="PendingCleanup"/>.</summary>
    public void Remove(Queue queue)
    {
        CountSize(queue, -1);
        queue.IsDeleted = true;
        CountSize(queue, 1);
        Reindex(queue, QueueIndexEntry.Nothing);
        queue.Host.Count(queue.Traits.CountsAs, -1);
        _byHost.Remove(queue.Host.Id, queue.Id);
        _byName.RemoveAndShrink(queue.Name);
        _byId.RemoveAndShrink(queue.Id);
        if (queue.Owner != 0)
        {
            _byOwner.Remove(queue.Owner, queue.Id);
        }

        if (_inOrder.Count > Count + (Count / 16))
        {
            _inOrder.RemoveAll(each => each.IsDeleted);
        }

        UpdatePendingCleanup(queue);
    }

    /// <summary>
    /// Keeps a deleted queue in <see cref="PendingCleanup"/> while it has messages or bindings, and forgets the queue otherwise.
    /// Call this method after each change of a deleted queue.
    /// </summary>
    public void UpdatePendingCleanup(Queue queue)
    {
        if (queue.Messages.Count > 0 || queue.Bindings.Count > 0)
        {
            _pendingCleanup[queue.Id] = queue;
            MarkChanged(queue);
            return;
        }

        _pendingCleanup.Remove(queue.Id);
        _changed.Remove(queue);
        _hash -= queue.Hash;
        CountSize(queue, -1);
    }

    /// <param name="owner">0 for none.</param>
    public void SetOwner(Queue queue, ulong owner)
    {
        Move(_byOwner, queue.Owner == 0 ? long.MaxValue : (long)queue.Owner, owner == 0 ? long.MaxValue : (long)owner, queue.Id);
        queue.Owner = owner;
    }

    /// <summary>Gives a queue other overrides or policies.</summary>
    /// <param name="settings">The result of the layers, if it is known already.</param>
    public static void Change(Queue queue, SettingLayers layers, EngineState state, QueueSettings? settings = null)
    {
        CountSize(queue, -1);
        queue.Change(layers, settings ?? layers.ToSettings(state.Features), state.NowMs);
        queue.LastRepeatableEntry = state.LastIndex;
        CountSize(queue, 1);
    }

    public void Reindex(Queue queue)
    {
        MarkChanged(queue);
        bool needsHeaders = queue.NextDeadLetterMs == long.MaxValue;
        long sessionEndsMs = queue.Claim is null ? long.MaxValue : queue.UnusedAtMs;
        Reindex(
            queue,
            new(queue.NextDeadlineMs, queue.Ids.NextDropMs, queue.HasWork, needsHeaders, sessionEndsMs)
            {
                AwaitsFirstMessage = queue.AwaitsFirstMessage,
                NeedsPacking = queue.Messages.NeedsPacking,
            });
    }

    /// <summary>The sum of the hashes of all queues. Only queues that changed since the last call are hashed.</summary>
    public ulong UpdateHash(Func<Queue, ulong> hashOf)
    {
        foreach (Queue queue in _changed)
        {
            ulong hash = hashOf(queue);
            _hash += hash - queue.Hash;
            (queue.Hash, queue.IsHashed) = (hash, true);
        }

        _changed.Clear();
        return _hash;
    }

    public IReadOnlyList<Queue> InOrder
    {
        get
        {
            if (_inOrder.Count > Count)
            {
                _inOrder.RemoveAll(each => each.IsDeleted);
            }

            return _inOrder;
        }
    }

    /// <summary>The queues that clients see, in the order of their creation: all but the delay queues.</summary>
    public IEnumerable<Queue> Visible => InOrder.Where(queue => queue.Traits.IsListed);

    /// <summary>The first exclusive queue whose owner id is at least <paramref name="owner"/>, or null.</summary>
    public Queue? FirstOwnedFrom(ulong owner) =>
        _byOwner.TryGetFrom(owner, 0, out Pair pair) ? _byId[(uint)pair.Second] : null;

    public Queue? FirstOwnedBy(ulong owner) => FirstOwnedFrom(owner) is { } queue && queue.Owner == owner ? queue : null;

    /// <summary>The queue of the MQTT session that a connection owns; null if the connection has lost it.</summary>
    /// <param name="session">The id of the connection's session within the run.</param>
    public Queue? ClaimedBy(uint run, uint session) =>
        FirstOwnedBy(Holder.Of(run, session)) is { Role: QueueRole.Session } queue ? queue : null;

    /// <summary>The queue of a virtual host with the earliest deadline, if log time has reached that deadline.</summary>
    public Queue? FirstDue(VirtualHostState host, long nowMs) => host.Due is { } due ? FirstUntil(due, nowMs) : null;

    /// <summary>The queue whose deduplication ids can be evicted first, if log time has reached that moment.</summary>
    public Queue? FirstWithOldIds(long nowMs) => FirstUntil(_oldIds, nowMs);

    /// <summary>
    /// The next queue with work in a virtual host, after the queue that was served last. The search wraps around.
    /// </summary>
    public Queue? NextWithWork(VirtualHostState host) =>
        _withWork.TryGetWithin(host.Id, host.ServedLast + 1UL, out Pair pair)
            || _withWork.TryGetWithin(host.Id, 0, out pair)
            ? _byId[(uint)pair.Second]
            : null;

    /// <summary>The next virtual host in which dead letters wait for their headers. The search wraps around.</summary>
    public uint? NextHostWithoutHeaders(uint after) =>
        _withoutHeaders.TryGetFrom(after + 1UL, 0, out Pair pair) || _withoutHeaders.TryGetFirst(out pair)
            ? (uint)pair.First
            : null;

    /// <summary>The next queue of a virtual host in which dead letters wait for their headers. The search wraps around.</summary>
    public Queue? NextWithoutHeaders(uint host, uint after) =>
        _withoutHeaders.TryGetWithin(host, after + 1UL, out Pair pair) || _withoutHeaders.TryGetWithin(host, 0, out pair)
            ? _byId[(uint)pair.Second]
            : null;

    public static int MemoryBytesOf(QueueName name, SettingLayers layers, QueueRole role = QueueRole.Ordinary) =>
        Footprint.Queue + NameBytesOf(name, layers) + (role == QueueRole.Session ? Footprint.Claim : 0)
        + (layers.Declaration.IsShared ? 0 : Footprint.QueueArguments + layers.Declaration.TextBytes)
        + (layers.Overrides.IsEmpty ? 0 : Footprint.QueueSettings + (layers.Overrides.Count * Footprint.QueueSetting));

    /// <summary>Adds a queue without its contents to the usage of its virtual host (1), or subtracts it (−1).</summary>
    public static void CountSize(Queue queue, int sign)
    {
        SettingLayers layers = queue.Layers;

        // A snapshot does not name the policies of a deleted queue.
        int policyBytes = queue.IsDeleted ? 0 : NameBytesOf(layers.Policy) + NameBytesOf(layers.OperatorPolicy);
        int snapshotBytes = SnapshotSize.Queue + NameBytesOf(queue.Name, layers) + policyBytes
            + (queue.Role == QueueRole.Ordinary ? 0 : SnapshotSize.Role)
            + (queue.Traits.LimitsQos0 ? Qos0Run.MaxEncodedBytes : 0);
        queue.Host.CountSize(sign * MemoryBytesOf(queue.Name, layers, queue.Role), sign * snapshotBytes);
    }

    private void MarkChanged(Queue queue)
    {
        queue.Captured = null;
        if (queue.IsHashed)
        {
            queue.IsHashed = false;
            _changed.Add(queue);
        }
    }

    private static int NameBytesOf(QueueName name, SettingLayers layers) =>
        name.Utf8.Length + layers.Declaration.TextBytes + layers.Overrides.TextBytes;

    private static int NameBytesOf(Policy? policy) => policy?.Name.Bytes.Length ?? 0;

    private static long First(PairSet times) => times.TryGetFirst(out Pair pair) ? (long)pair.First : long.MaxValue;

    private Queue? FirstUntil(PairSet times, long nowMs) =>
        times.TryGetFirst(out Pair pair) && (long)pair.First <= nowMs ? _byId[(uint)pair.Second] : null;

    private void Reindex(Queue queue, QueueIndexEntry now)
    {
        QueueIndexEntry before = queue.Indexed;
        if (now == before)
        {
            return;
        }

        queue.Indexed = now;
        Move(_due, before.DueMs, now.DueMs, queue.Id);
        Move(queue.Host.Due ??= new PairSet(memory.Indexes), before.DueMs, now.DueMs, queue.Id);
        Move(_oldIds, before.OldIdsMs, now.OldIdsMs, queue.Id);
        Move(_sessionEnds, before.SessionEndsMs, now.SessionEndsMs, queue.Id);
        long host = queue.Host.Id;
        Move(_withoutHeaders, before.NeedsHeaders ? host : long.MaxValue, now.NeedsHeaders ? host : long.MaxValue, queue.Id);
        Move(_withWork, before.HasWork ? host : long.MaxValue, now.HasWork ? host : long.MaxValue, queue.Id);
        Move(_toPack, before.NeedsPacking ? 0 : long.MaxValue, now.NeedsPacking ? 0 : long.MaxValue, queue.Id);
        Move(
            _awaitingFirstMessage, before.AwaitsFirstMessage ? host : long.MaxValue,
            now.AwaitsFirstMessage ? host : long.MaxValue, queue.Id);
    }

    /// <summary>
    /// Changes the key of a queue in an index. <see cref="long.MaxValue"/> means that the queue is not in the index.
    /// </summary>
    private static void Move(PairSet index, long from, long to, uint queue)
    {
        if (from == to)
        {
            return;
        }

        if (from != long.MaxValue)
        {
            index.Remove((ulong)from, queue);
        }

        if (to != long.MaxValue)
        {
            index.Add((ulong)to, queue);
        }
    }
}
