namespace RaftMQ.Queues.Trash;

/// <summary>
/// The entries of the trash (src/RaftMQ.Queues/README.md#trash). Their queues are in no <see cref="QueueTable"/>. Their usage is
/// counted in a <em>ledger</em>: a separate set of counters for each virtual host, which no limit reads. So no other rule and no
/// list can see these queues.
/// </summary>
internal sealed class TrashTable
{
    private readonly SortedDictionary<uint, TrashEntry> _entries = [];
    private readonly SortedDictionary<uint, HostTrash> _hosts = [];

    /// <summary>The entries that take further messages, by the id of their source and <see cref="Removal.Below"/>.</summary>
    private readonly Dictionary<Pair, TrashEntry> _open = new(KeyedHash.ComparerOf<Pair>());

    /// <summary>Used only to add up the usage of all ledgers. It contains no virtual hosts.</summary>
    private readonly VirtualHostTable _sums = new();

    /// <summary>The entries that changed since the hash was read last.</summary>
    private readonly HashSet<TrashEntry> _changed = [];

    /// <summary>The ids of the entries whose messages have <see cref="QueueMessages.NeedsPacking"/>.</summary>
    private readonly SortedSet<uint> _toPack = [];

    /// <summary>The entries that changed since <see cref="UpdateEvictionOrder"/>.</summary>
    private readonly HashSet<TrashEntry> _toRank = [];

    /// <summary>The kept entries with a <see cref="Removal.DeletedHost"/>, by that id.</summary>
    private readonly Dictionary<uint, TrashEntry> _ofDeletedHosts = [];
    private readonly HashSet<TrashEntry> _unloaded = [];
    private ulong _hash;
    private int _kept;

    public uint NextId { get; set; } = 1;

    /// <summary>Whether there has ever been an entry. Until then, snapshots and the hash do not mention the trash.</summary>
    public bool IsUsed => NextId > 1;

    /// <summary>The oldest first.</summary>
    public IReadOnlyCollection<TrashEntry> InOrder => _entries.Values;

    public TrashEntry? Oldest { get; private set; }

    /// <summary>The virtual hosts that have entries, by id.</summary>
    public IEnumerable<HostTrash> Hosts => _hosts.Values;

    public TrashEntry? FirstToPack => _toPack.Count == 0 ? null : _entries[_toPack.Min];

    public int HostCount => _hosts.Count;

    /// <summary>The entries that are <see cref="TrashEntry.IsUnloaded"/>.</summary>
    public IReadOnlyCollection<TrashEntry> Unloaded => _unloaded;

    public TrashUse Use => new(
        _kept, _sums.Used(Resource.Messages), _sums.Used(Resource.Bytes), _sums.Used(Resource.MemoryBytes),
        _sums.SnapshotBytes + ((long)_kept * TrashRecord.MaxEncodedBytes));

    public long SnapshotBytes =>
        IsUsed ? SnapshotSize.TrashCounts + _sums.SnapshotBytes + ((long)_entries.Count * TrashRecord.MaxEncodedBytes) : 0;

    /// <summary>How many messages were restored, and how many were evicted for lack of space. Not replicated.</summary>
    public (long Restored, long Evicted) Counters { get; set; }

    public TrashEntry? Find(uint id) => _entries.GetValueOrDefault(id);

    public TrashEntry? FindOpen(uint queue, ulong below = 0) =>
        _open.Count == 0 ? null : _open.GetValueOrDefault(new Pair(queue, below));

    /// <summary>The kept entry with the definitions of a deleted virtual host.</summary>
    public TrashEntry? OfDeletedHost(uint virtualHost) => _ofDeletedHosts.GetValueOrDefault(virtualHost);

    /// <summary>What the entries of a deleted virtual host hold; nothing for any other entry.</summary>
    public TrashUse UseBehind(TrashEntry entry) => entry.Removal.DeletedHost is { } id && Of(id) is { } host ? host.Use : default;

    public HostTrash? Of(uint virtualHost) => _hosts.GetValueOrDefault(virtualHost);

    /// <summary>The <see cref="Queue.Host"/> for the queue of a new entry.</summary>
    public VirtualHostState LedgerOf(uint virtualHost) => HostOf(virtualHost).Ledger;

    public void Add(TrashEntry entry)
    {
        HostTrash host = HostOf(entry.Removal.Queue.VirtualHost);
        _entries.Add(entry.Id, entry);
        Oldest = Oldest?.Id < entry.Id ? Oldest : entry;
        (entry.Queue is null ? host.Notices : host.Kept).Add(entry.Id);
        if (entry.Removal.IsRoutine)
        {
            host.Routine.Add(entry.Id);
        }

        if (entry is { Queue: not null, Removal.DeletedHost: { } deleted })
        {
            _ofDeletedHosts.Add(deleted, entry);
        }

        if (entry.IsUnloaded)
        {
            _unloaded.Add(entry);
        }

        CountSize(entry, 1);
        if (entry.IsOpen)
        {
            _open.Add(KeyOf(entry), entry);
        }

        MarkChanged(entry);
    }

    public void Close(TrashEntry entry)
    {
        if (entry.IsOpen)
        {
            _open.RemoveAndShrink(KeyOf(entry));
            entry.IsOpen = false;
            MarkChanged(entry);
        }
    }

    /// <param name="request">See <see cref="TrashedDefinitions.Requests"/>.</param>
    public void AddDefinition(TrashEntry entry, byte[] request)
    {
        TrashedDefinitions before = entry.Definitions;
        TrashedDefinitions after = before.With(request);
        entry.Definitions = after;
        entry.Queue!.Host.CountSize(after.MemoryBytes - before.MemoryBytes, after.EncodedBytes - before.EncodedBytes);
        MarkChanged(entry);
    }

    /// <summary>Call this before you read a <see cref="HostTrash.Order"/>. Only changed entries are ranked again.</summary>
    public void UpdateEvictionOrder()
    {
        foreach (TrashEntry entry in _toRank)
        {
            Of(entry.Removal.Queue.VirtualHost)!.Order.Set(entry, UseBehind(entry).Messages);
        }

        _toRank.Clear();
    }

    /// <summary>Removes the queue of an entry in constant time. The entry stays as a notice of the loss.</summary>
    public void Evict(TrashEntry entry, TrashState state, ClusterFeatures features)
    {
        entry.Lost += entry.Queue!.Messages.Count;
        DropQueue(entry);
        entry.State = state;
        entry.WasEvictedEarly = state == TrashState.Evicted && features.MarksEvictions;
        Of(entry.Removal.Queue.VirtualHost)!.Notices.Add(entry.Id);
        MarkChanged(entry);
    }

    public void Remove(TrashEntry entry)
    {
        Close(entry);
        DropQueue(entry);
        _entries.Remove(entry.Id);
        Oldest = _entries.Values.FirstOrDefault();
        _changed.Remove(entry);
        _toPack.Remove(entry.Id);
        _hash -= entry.Hash;
        HostTrash host = Of(entry.Removal.Queue.VirtualHost)!;
        host.Notices.Remove(entry.Id);
        host.Routine.Remove(entry.Id);
        if (host.Kept.Count + host.Notices.Count == 0)
        {
            _hosts.Remove(host.Ledger.Id);
        }
    }

    public void MarkChanged(TrashEntry entry)
    {
        entry.Captured = null;
        _changed.Add(entry);
        RankAgain(entry);
        if (entry is { IsPackable: true, Queue.Messages.NeedsPacking: true })
        {
            _toPack.Add(entry.Id);
        }
        else
        {
            _toPack.Remove(entry.Id);
        }
    }

    /// <summary>The sum of the hashes of all entries. Only entries that changed since the last call are hashed.</summary>
    public ulong UpdateHash(Func<TrashEntry, ulong> hashOf)
    {
        foreach (TrashEntry entry in _changed)
        {
            ulong hash = hashOf(entry);
            _hash += hash - entry.Hash;
            entry.Hash = hash;
        }

        _changed.Clear();
        return _hash;
    }

    /// <summary>Adds an entry without its messages to its ledger (1), or subtracts it (−1).</summary>
    public void CountSize(TrashEntry entry, int sign)
    {
        if (entry.Queue is { } queue)
        {
            _kept += sign;
            QueueTable.CountSize(queue, sign);
            queue.Host.CountSize(sign * (Footprint.TrashEntry + entry.Bindings.MemoryBytes), sign * entry.Bindings.EncodedBytes);
            queue.Host.CountSize(sign * entry.Definitions.MemoryBytes, sign * entry.Definitions.EncodedBytes);
        }
    }

    private static Pair KeyOf(TrashEntry entry) => new(entry.Removal.QueueId, entry.Removal.Below);

    private HostTrash HostOf(uint id) =>
        Of(id) ?? (_hosts[id] = new HostTrash(new VirtualHostState(new VirtualHostInfo(id, default), _sums) { IsLedger = true }));

    /// <summary>The rank of a deleted virtual host depends on the entries of its queues.</summary>
    private void RankAgain(TrashEntry entry)
    {
        if (entry.Queue is not null)
        {
            _toRank.Add(entry);
        }

        if (_ofDeletedHosts.Count > 0 && OfDeletedHost(entry.Removal.Queue.VirtualHost) is { } ofHost)
        {
            _toRank.Add(ofHost);
        }
    }

    private void DropQueue(TrashEntry entry)
    {
        CountSize(entry, -1);
        entry.Queue?.Messages.Clear();
        entry.Queue?.Offsets = StoredOffsets.None;
        entry.Queue = null;
        entry.Bindings = TrashedBindings.None;
        entry.Definitions = TrashedDefinitions.None;
        entry.IsUnloaded = false;
        HostTrash host = Of(entry.Removal.Queue.VirtualHost)!;
        host.Kept.Remove(entry.Id);
        host.Order.Remove(entry.Id);
        _toRank.Remove(entry);
        _unloaded.Remove(entry);
        RankAgain(entry);
        if (entry.Removal.DeletedHost is { } deleted)
        {
            _ofDeletedHosts.Remove(deleted);
        }
    }
}

/// <summary>The trash of one virtual host. It is derived from the entries, and is not stored in snapshots.</summary>
internal sealed class HostTrash(VirtualHostState ledger)
{
    public VirtualHostState Ledger => ledger;

    /// <summary>The ids of the entries that have a queue.</summary>
    public SortedSet<uint> Kept { get; } = [];

    /// <summary>The part of <see cref="Kept"/> that <see cref="Removal.IsRoutine"/>.</summary>
    public SortedSet<uint> Routine { get; } = [];

    public EvictionOrder Order { get; } = new();

    /// <summary>The ids of the entries without a queue.</summary>
    public SortedSet<uint> Notices { get; } = [];

    public TrashUse Use => new(
        Kept.Count, ledger.Used(Resource.Messages), ledger.Used(Resource.Bytes), ledger.Used(Resource.MemoryBytes),
        ledger.SnapshotBytes + ((long)Kept.Count * TrashRecord.MaxEncodedBytes));
}
