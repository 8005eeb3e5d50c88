namespace RaftMQ.Queues.VirtualHosts;

/// <summary>The virtual hosts and their total usage. The default virtual host, /, always exists.</summary>
internal sealed class VirtualHostTable
{
    /// <summary>The maximum number of virtual hosts, not counting the default virtual host.</summary>
    public const int MaxHosts = 1_000;

    private readonly Dictionary<uint, VirtualHostState> _byId = [];
    private readonly Dictionary<Utf8Text, VirtualHostState> _byName = [];
    private readonly SortedSet<uint> _deleted = [];
    private readonly long[] _used = new long[ResourceRow.All.Count + 1];
    private readonly PayloadWriter _writer = new();

    public VirtualHostTable() => Default = Set(new VirtualHostInfo(0, Utf8Text.Of("/")));

    public VirtualHostState Default { get; }

    /// <summary>Where the search for the next virtual host id begins.</summary>
    public uint NextId { get; set; } = 1;

    /// <summary>The bytes of all descriptions and tags.</summary>
    public long TextBytes { get; private set; }

    /// <summary>The sum of all <see cref="VirtualHostState.SnapshotBytes"/>.</summary>
    public long SnapshotBytes { get; set; }

    public ulong Hash { get; private set; }

    /// <summary>
    /// All virtual hosts, also those that are being deleted. The list is copied on write, so that other threads can read the old
    /// list.
    /// </summary>
    public VirtualHostList All { get; private set; } = VirtualHostList.Empty;

    public IEnumerable<VirtualHostState> States => All.Select(info => _byId[info.Id]);

    /// <summary>The virtual host with the lowest id that is being deleted, or null.</summary>
    public VirtualHostState? FirstDeleted => _deleted.Count == 0 ? null : _byId[_deleted.Min];

    public long Used(Resource resource) => _used[(int)resource];

    /// <summary>Counts usage that belongs to no virtual host. A negative amount frees the resource.</summary>
    public void CountForCluster(Resource resource, long amount) => _used[(int)resource] += amount;

    /// <summary>Whether the virtual host exists and is not being deleted.</summary>
    public bool Exists(uint id) => Find(id) is { Info.IsDeleted: false };

    public VirtualHostState? Find(uint id) => id == 0 ? Default : _byId.GetValueOrDefault(id);

    public VirtualHostState? Find(Utf8Text name) => _byName.GetValueOrDefault(name);

    /// <summary>
    /// Finds a virtual host, or returns a placeholder if the virtual host was removed. Idempotency keys and the messages of
    /// deleted queues can outlive their virtual host. Through the placeholder, they still count towards the usage of the cluster.
    /// </summary>
    public VirtualHostState FindOrDeleted(uint id) =>
        Find(id) ?? new VirtualHostState(new VirtualHostInfo(id, default) { IsDeleted = true }, this);

    /// <summary>The bytes of all <see cref="VirtualHostInfo.BrokenFences"/> in a snapshot.</summary>
    public long FenceBytes { get; private set; }

    /// <summary>Appends a virtual host, or updates the virtual host with the same id.</summary>
    public VirtualHostState Set(VirtualHostInfo info)
    {
        if (_byId.TryGetValue(info.Id, out VirtualHostState? host))
        {
            TextBytes -= TextBytesOf(host.Info);
            FenceBytes -= FenceBytesOf(host.Info);
            Hash -= HashOf(host);
            host.Info = info;
            All = new([.. All.Select(each => each.Id == info.Id ? info : each)]);
        }
        else
        {
            host = _byId[info.Id] = _byName[info.Name] = new VirtualHostState(info, this);
            All = new([.. All, info]);
        }

        TextBytes += TextBytesOf(info);
        FenceBytes += FenceBytesOf(info);
        Hash += HashOf(host);
        if (info.IsDeleted)
        {
            _deleted.Add(info.Id);
        }

        return host;
    }

    /// <summary>Changes <see cref="VirtualHostState.ServedLast"/>.</summary>
    public void SetServedLast(VirtualHostState host, uint queue)
    {
        Hash -= HashOf(host);
        host.ServedLast = queue;
        Hash += HashOf(host);
    }

    public ulong ComputeHash() => States.Aggregate(0UL, (sum, host) => sum + HashOf(host));

    public void Remove(VirtualHostState host)
    {
        Hash -= HashOf(host);
        TextBytes -= TextBytesOf(host.Info);
        FenceBytes -= FenceBytesOf(host.Info);
        _byId.Remove(host.Id);
        _byName.Remove(host.Info.Name);
        _deleted.Remove(host.Id);
        All = new([.. All.Where(each => each.Id != host.Id)]);
    }

    private ulong HashOf(VirtualHostState host)
    {
        TopologyRecord.Write(_writer, host.Info, host.ServedLast);
        return RecordHash.Take(HashSeeds.VirtualHost, _writer);
    }

    /// <summary>The size of the ids, plus 4 bytes for their count.</summary>
    private static int FenceBytesOf(VirtualHostInfo host) =>
        host.BrokenFences.Count == 0 ? 0 : (host.BrokenFences.Count + 1) * sizeof(uint);

    private static int TextBytesOf(VirtualHostInfo host) =>
        Encoding.UTF8.GetByteCount(host.Description) + Encoding.UTF8.GetByteCount(host.Tags);
}

/// <summary>
/// A virtual host and its resource usage. The usage is derived: each collection counts what it adds and removes.
/// </summary>
internal sealed class VirtualHostState(VirtualHostInfo info, VirtualHostTable cluster)
{
    private readonly long[] _used = new long[ResourceRow.All.Count + 1];
    private readonly Dictionary<ulong, int> _consumersByUser = [];
    private HostCounters _counters;
    private ExchangeCounters _defaultExchange;

    public VirtualHostInfo Info { get; set; } = info;

    public uint Id { get; } = info.Id;

    /// <summary>Whether this is not the virtual host itself, but counts the usage of its trash.</summary>
    public bool IsLedger { get; init; }

    /// <summary>
    /// The id of the queue that <see cref="AdvanceTime"/> served last in this virtual host. Change it only through
    /// <see cref="VirtualHostTable.SetServedLast"/>, which updates the hash.
    /// </summary>
    public uint ServedLast { get; set; }

    /// <summary>Not replicated.</summary>
    public ref HostCounters Counters => ref _counters;

    /// <summary>The <see cref="Exchange.Counters"/> of the default exchange.</summary>
    public ref ExchangeCounters DefaultExchange => ref _defaultExchange;

    /// <summary>Pairs of due time and queue id, for the queues of this virtual host; derived.</summary>
    public PairSet? Due { get; set; }

    /// <summary>How many of the messages wait in delayed exchanges.</summary>
    public long InDelayQueues { get; set; }

    /// <summary>The <see cref="SnapshotSize"/> of all contents.</summary>
    public long SnapshotBytes { get; private set; }

    /// <summary>The bytes of the messages, and <see cref="SnapshotBytes"/>.</summary>
    public (long Messages, long Snapshot) StoredBytes => (Used(Resource.Bytes), SnapshotBytes);

    /// <summary>
    /// How far the transactions of workers have changed the <see cref="StoredBytes"/> since this state was loaded. It is no part
    /// of the replicated state.
    /// </summary>
    public (long Messages, long Snapshot) BytesOfResults { get; private set; }

    /// <param name="before">The <see cref="StoredBytes"/> before a transaction of a worker.</param>
    public void CountAsResults((long Messages, long Snapshot) before) => BytesOfResults = (
        BytesOfResults.Messages + StoredBytes.Messages - before.Messages,
        BytesOfResults.Snapshot + StoredBytes.Snapshot - before.Snapshot);

    public long Used(Resource resource) => _used[(int)resource];

    /// <param name="user">See <see cref="Users.User.TagOf"/>.</param>
    public int ConsumersOf(ulong user) => _consumersByUser.GetValueOrDefault(user);

    /// <summary>The number of consumers by user tag. Users without consumers are left out.</summary>
    public IReadOnlyDictionary<ulong, int> ConsumersByUser => _consumersByUser;

    /// <summary>Counts usage for this virtual host and for the cluster. A negative amount frees the resource.</summary>
    public void Count(Resource resource, long amount)
    {
        _used[(int)resource] += amount;
        cluster.CountForCluster(resource, amount);
    }

    /// <summary>Counts the two sizes that each part of the state has. Negative amounts free them.</summary>
    /// <param name="memoryBytes">See <see cref="Footprint"/>.</param>
    /// <param name="snapshotBytes">See <see cref="SnapshotSize"/>.</param>
    public void CountSize(long memoryBytes, long snapshotBytes)
    {
        Count(Resource.MemoryBytes, memoryBytes);
        SnapshotBytes += snapshotBytes;
        cluster.SnapshotBytes += snapshotBytes;
    }

    /// <param name="consumer">A consumer that was added or removed.</param>
    /// <param name="sign">1 if the consumer was added, −1 if it was removed.</param>
    public void Count(Consumer consumer, int sign)
    {
        Count(Resource.Consumers, sign);
        CountSize(sign * Footprint.Consumer, sign * SnapshotSize.Consumer);
        if (consumer.Pool is not null)
        {
            CountSize(sign * Footprint.PoolMember, sign * SnapshotSize.Pool);
        }

        if ((_consumersByUser[consumer.User] = ConsumersOf(consumer.User) + sign) == 0)
        {
            _consumersByUser.RemoveAndShrink(consumer.User);
        }
    }
}
