namespace RaftMQ.Queues.State;

internal sealed class EngineState
{
    /// <summary>The values of <see cref="Growth"/> are fractions with this denominator.</summary>
    private const int Parts = 64;

    /// <summary>
    /// The divisor for the memory reserves. Even when the cluster is above its memory limit, consumers, keys and accounts may
    /// each still use up to 1/16 of that limit.
    /// </summary>
    private const int ReserveDivisor = 16;

    /// <param name="storesItems">See <see cref="EngineMemory"/>.</param>
    public EngineState(bool storesItems = true)
    {
        Memory = new EngineMemory(new CaptureVersions(), storesItems);
        Queues = new QueueTable(Memory);
        Consumers = new ConsumerTable(Memory);
        Pools = new PrefetchPoolTable(Memory, Consumers);
        RequestKeys = new KeyTable(Memory.RequestKeys, HashSeeds.Of(HashSeeds.RequestKeys, 0), Resource.IdempotencyKeys);
        Events = new EventEmitter(this);
        Topology = new Topology(Memory, Events);
        Policies = new PolicyTable(VirtualHosts);
    }

    public EngineMemory Memory { get; }

    public long MemoryBytes => VirtualHosts.Used(Resource.MemoryBytes);

    public long MemoryBytesWithTrash => MemoryBytes + Trash.Use.MemoryBytes;

    /// <summary>The lower one of the memory's limit and its ceiling.</summary>
    public long MemoryLimit => Math.Min(Limits.MaxMemoryBytes, Limits.MemoryCeilingBytes);

    /// <summary>Whether the current request is a definition that <see cref="Request.IsPartOfRestore"/>.</summary>
    public bool IsRestoring { get; set; }

    public EngineLimits Limits
    {
        get;
        set
        {
            field = value;
            Memory.BlockPositions = value.BlockPositions;
        }
    } = new();

    /// <inheritdoc cref="QueueEngine.Features"/>
    public ClusterFeatures Features
    {
        get => Memory.Features;
        set => Memory.Features = value;
    }

    public ulong LastIndex { get; set; }

    /// <summary>The log time of the last entry, in milliseconds. All rules use it as the current time.</summary>
    public long NowMs { get; set; }

    public LogCalendar Calendar { get; set; } = LogCalendar.Initial;

    /// <summary>
    /// The hash of the payloads of all entries. The hash covers the contents of messages, which are not in the state.
    /// </summary>
    public ulong LogHash { get; set; }

    /// <summary>The sum of the counters of all deleted queues.</summary>
    public QueueCounters Deleted { get; set; }

    /// <summary>The deliveries of all deleted queues. Not replicated.</summary>
    public DeliveryCounters DeliveredByDeleted { get; set; }

    /// <inheritdoc cref="QueueEngine.LastDefiningEntry"/>
    public ulong LastDefiningEntry { get; set; }

    /// <inheritdoc cref="QueueEngine.LastEntryToSync"/>
    public ulong LastEntryToSync { get; set; }

    /// <inheritdoc cref="QueueEngine.Unroutable"/>
    public long Unroutable { get; set; }

    /// <inheritdoc cref="QueueEngine.Returned"/>
    public long Returned { get; set; }

    public EventEmitter Events { get; }

    public QueueTable Queues { get; }

    public TrashTable Trash { get; } = new();

    public ConsumerTable Consumers { get; }

    public PrefetchPoolTable Pools { get; }

    public RunTable Runs { get; } = new();

    public KeyTable RequestKeys { get; }

    public VirtualHostTable VirtualHosts { get; } = new();

    public Topology Topology { get; }

    public PolicyTable Policies { get; }

    /// <summary>
    /// The users, permissions and tokens. Their memory counts towards the limit of the cluster, but not towards any virtual host.
    /// </summary>
    public Accounts Accounts
    {
        get;
        set
        {
            VirtualHosts.CountForCluster(Resource.MemoryBytes, value.MemoryBytes - field.MemoryBytes);
            field = value;
        }
    } = Accounts.Empty;

    /// <summary>Its memory counts like that of <see cref="Accounts"/>.</summary>
    public ImportHistory ImportHistory
    {
        get;
        set
        {
            VirtualHosts.CountForCluster(Resource.MemoryBytes, value.Bytes - field.Bytes);
            field = value;
        }
    } = ImportHistory.Empty;

    public static EngineState New()
    {
        var state = new EngineState();
        state.Topology.AddPredefined(state.VirtualHosts.Default);
        return state;
    }

    /// <summary>Adds a queue that has the id <see cref="QueueTable.FreeId"/>.</summary>
    public void AddNew(Queue queue)
    {
        Queues.NextId = queue.Id + 1;
        Queues.Add(queue);
        if (queue.Traits.IsListed)
        {
            queue.Host.Counters.QueuesCreated++;
            Events.OnChanged(EventKind.Declared, queue);
        }
    }

    /// <summary>Adds a binding that has the id <see cref="Topology.FreeBinding"/>.</summary>
    public void AddNew(Binding binding)
    {
        Topology.NextBinding = binding.Id + 1;
        Topology.Add(binding);
        Events.OnBound(binding);
    }

    /// <summary>The counters of an exchange; null is the default exchange.</summary>
    public static ref ExchangeCounters CountersOf(VirtualHostState host, Exchange? exchange) =>
        ref exchange is null ? ref host.DefaultExchange : ref exchange.Counters;

    /// <summary>Counts a message that matched no queue and is dropped.</summary>
    /// <param name="isUnheard">See <see cref="ExchangeView.Unheard"/>.</param>
    /// <param name="atMs">The log time; null for that of the current entry.</param>
    public void CountUnroutable(
        VirtualHostState host, ref ExchangeCounters ofExchange, bool isUnheard, long count = 1, long? atMs = null)
    {
        Unroutable += count;
        host.Counters.Unroutable += count;
        ofExchange.Unroutable += count;
        if (isUnheard)
        {
            ofExchange.RecentlyUnheard = ofExchange.RecentlyUnheard.Plus(count, atMs ?? NowMs);
        }
        else
        {
            ofExchange.RecentlyUnroutable = ofExchange.RecentlyUnroutable.Plus(count, atMs ?? NowMs);
        }
    }

    /// <summary>
    /// Checks whether a virtual host may use more of a resource. The method checks the limit of the virtual host, the limit of
    /// the cluster, and the virtual host's share of the cluster's limit. Every rule calls this method before it uses more of a
    /// resource. The method changes nothing.
    /// </summary>
    /// <param name="host">The virtual host. If it is being deleted, any additional amount is refused.</param>
    /// <param name="amount">The additional amount. 0 or less is never refused, even above a limit.</param>
    /// <param name="factor">With 2, about twice each limit is allowed.</param>
    /// <param name="ceiling">Replaces the limit of the cluster if it is lower.</param>
    /// <returns>A refusal, or the default.</returns>
    public RequestResult Check(
        VirtualHostState host, Resource resource, long amount, int factor = 1, long ceiling = long.MaxValue,
        bool usesHeadroom = false)
    {
        long own = (host.Used(resource) + amount) / factor;
        long others = (VirtualHosts.Used(resource) - host.Used(resource)) / factor;
        long limit = Math.Min(Limits[ResourceRow.Of(resource).ClusterLimit], ceiling);
        return host.Info.Limits[resource] switch
        {
            _ when amount <= 0 => default,
            _ when host.Info.IsDeleted => new RequestResult { Refusal = Refusal.NoSuchVirtualHost },
            { } most when own - HeadroomOf(most) > most => Reached(resource, LimitScope.VirtualHost, most),
            _ when own + others > limit => Reached(resource, LimitScope.Cluster, limit),
            _ when own - HeadroomOf(limit - others) > SharedLimit.ShareOf(limit, others) =>
                Reached(resource, LimitScope.VirtualHostShare, limit),
            _ => default,
        };

        long HeadroomOf(long available) => usesHeadroom ? SharedLimit.HeadroomOf(available) : 0;
    }

    /// <summary>Checks that a request may take the given number of steps of <see cref="Work"/>.</summary>
    public RequestResult CheckWork(long steps) => steps <= Limits.MaxWorkPerRequest ? default
        : new RequestResult { Refusal = Refusal.TooMuchWork, Limit = Limits.MaxWorkPerRequest };

    /// <summary>Checks the count and the memory of a new queue, exchange, binding or policy.</summary>
    public RequestResult CheckDefinition(VirtualHostState host, Resource resource, long amount, long bytes) =>
        Check(host, resource, amount) is { IsRefused: true } refused ? refused
            : CheckMemory(host, bytes, Growth.Definition);

    /// <summary>
    /// Checks that a virtual host may use more memory. The reserve that <see cref="Growth"/> defines must stay free in addition
    /// to the requested bytes.
    /// </summary>
    public RequestResult CheckMemory(VirtualHostState host, long bytes, Growth growth)
    {
        long kept = ReserveOf(host.Used(Resource.MemoryBytes) + bytes, growth);
        long ceiling = growth == Growth.Consuming ? long.MaxValue : Limits.MemoryCeilingBytes;
        RequestResult result = bytes <= 0 ? default : Check(host, Resource.MemoryBytes, bytes + kept, ceiling: ceiling);
        return result.IsRefused ? result : CheckRestore(bytes);
    }

    /// <summary>The bytes that must stay free beside the used bytes of a virtual host.</summary>
    public static long ReserveOf(long usedBytes, Growth growth) => usedBytes * (int)growth / (Parts - (int)growth);

    /// <summary>
    /// Checks the memory for a new consumer or idempotency key. Clients need consumers and keys to consume messages, and
    /// consuming frees memory. So a few consumers and keys are allowed even if the virtual host is above its share, or if the
    /// cluster is above a limit that was lowered.
    /// </summary>
    /// <param name="resource">Consumers or keys.</param>
    /// <param name="bytesOfEach">The <see cref="Footprint"/> of one consumer or key.</param>
    /// <param name="bytes">The memory that the new consumer or key needs.</param>
    public RequestResult CheckConsuming(VirtualHostState host, Resource resource, int bytesOfEach, long bytes)
    {
        RequestResult refused = CheckMemory(host, bytes, Growth.Consuming);
        bool hasFew = host.Used(resource) * bytesOfEach <= Limits.MaxMemoryBytes / Parts;
        return refused.Refusal == Refusal.LimitReached && hasFew && FitsCluster(bytes, VirtualHosts.Used(resource) * bytesOfEach)
            ? default
            : refused;
    }

    /// <summary>
    /// Checks the cluster's memory limit for an object that belongs to no virtual host: an account, or a new virtual host.
    /// </summary>
    /// <param name="bytes">The additional memory.</param>
    /// <param name="bytesOfKind">The memory that objects of the same kind already use.</param>
    public RequestResult CheckCluster(long bytes, long bytesOfKind) => bytes <= 0 || FitsCluster(bytes, bytesOfKind)
        ? CheckRestore(bytes)
        : Reached(Resource.MemoryBytes, LimitScope.Cluster, Limits.MaxMemoryBytes);

    /// <summary>
    /// Checks the limits for a new consumer. Any user with read permission can add consumers, so each user gets only a share of
    /// the consumers that the virtual host may have. The rule for this share is the same as for the shares of virtual hosts.
    /// </summary>
    /// <param name="user">See <see cref="Consumer.User"/>.</param>
    /// <param name="isFirst">Whether the queue has no consumer yet.</param>
    public RequestResult CheckConsumer(VirtualHostState host, bool isFirst, ulong user, bool joinsPool = false)
    {
        RequestResult refused = Check(host, Resource.Consumers, 1);
        if (refused.Refusal == Refusal.None)
        {
            int bytes = Footprint.Consumer + (isFirst ? Footprint.FirstConsumer : 0);
            bytes += joinsPool ? Footprint.PoolMember : 0;
            refused = CheckConsuming(host, Resource.Consumers, Footprint.Consumer + Footprint.FirstConsumer, bytes);
        }

        (long ofUser, long ofHost) = (host.ConsumersOf(user), host.Used(Resource.Consumers));
        long shareOfHost = SharedLimit.ShareOf(Limits.MaxConsumers, VirtualHosts.Used(Resource.Consumers) - ofHost);
        return refused.Refusal == Refusal.None && user != 0 && ofUser >= SharedLimit.ShareOf(shareOfHost, ofHost - ofUser)
            ? Reached(Resource.Consumers, LimitScope.UserShare, Limits.MaxConsumers)
            : refused;
    }

    /// <summary>A restore stops a little before the trash would evict. The next publish would otherwise cause that.</summary>
    private RequestResult CheckRestore(long bytes) =>
        IsRestoring && bytes > 0 ? TrashRoom.Check(this, bytes + (MemoryLimit / Parts)) : default;

    private bool FitsCluster(long bytes, long bytesOfKind) =>
        MemoryBytes + bytes <= Limits.MaxMemoryBytes || bytesOfKind <= Limits.MaxMemoryBytes / ReserveDivisor;

    private static RequestResult Reached(Resource resource, LimitScope scope, long limit) =>
        new() { Refusal = Refusal.LimitReached, Resource = resource, Scope = scope, Limit = limit };
}
