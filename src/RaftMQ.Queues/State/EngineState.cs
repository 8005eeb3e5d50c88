using RaftMQ.Queues.Results;
using RaftMQ.Queues.Users;

namespace RaftMQ.Queues.State;

/// <summary>The complete state of an engine.</summary>
internal sealed class EngineState
{
    private const long BaseMemoryBytes = 64 * 1024;
    private const long PolicyMemoryBytes = 2 * 1024;

    /// <summary>The objects of a queue, and its places in lists; measured.</summary>
    private const long QueueMemoryBytes = 1_900;

    /// <summary>The object of a consumer, and its places in lists; measured.</summary>
    private const long ConsumerMemoryBytes = 148;

    public EngineState()
    {
        Queues = new QueueTable(Memory);
        Consumers = new ConsumerTable(Memory);
        RequestKeys = new KeyTable(Memory.RequestKeys, Identity.Of(Identity.RequestKeys, 0), Resource.IdempotencyKeys);
        Topology = new Topology(Memory);
        Policies = new PolicyTable(VirtualHosts);
    }

    public EngineMemory Memory { get; } = new();

    /// <summary>About how many bytes of memory the state takes, rather more than less.</summary>
    public long MemoryBytes =>
        BaseMemoryBytes + Memory.Bytes
            + ((Queues.Count + Queues.Remains.Count) * QueueMemoryBytes) + Queues.NameBytes
            + (Consumers.Count * ConsumerMemoryBytes)
            + Topology.MemoryBytes + (Policies.InOrder.Count * PolicyMemoryBytes) + Accounts.MemoryBytes;

    public EngineLimits Limits { get; set; } = new();

    /// <summary>The index of the last entry.</summary>
    public ulong LastIndex { get; set; }

    /// <summary>
    /// The log time of the last entry in milliseconds. It is the present for all rules.
    /// </summary>
    public long NowMs { get; set; }

    /// <summary>
    /// The hash of the payloads of all entries. It covers the contents of messages, which are not
    /// in the state.
    /// </summary>
    public ulong LogHash { get; set; }

    /// <summary>The queue that AdvanceTime served last.</summary>
    public uint ServedLast { get; set; }

    /// <summary>What happened to the messages of queues that were deleted.</summary>
    public QueueCounters Deleted { get; set; }

    /// <summary>The sum of <see cref="Queue.Delivered"/> of these queues. Not replicated.</summary>
    public long DeliveredByDeleted { get; set; }

    /// <inheritdoc cref="QueueEngine.Unroutable"/>
    public long Unroutable { get; set; }

    public QueueTable Queues { get; }

    public ConsumerTable Consumers { get; }

    public RunTable Runs { get; } = new();

    public KeyTable RequestKeys { get; }

    public VirtualHostTable VirtualHosts { get; } = new();

    public Topology Topology { get; }

    public PolicyTable Policies { get; }

    public Accounts Accounts { get; set; } = Accounts.Empty;

    /// <summary>The state of an engine that has applied nothing.</summary>
    public static EngineState New()
    {
        var state = new EngineState();
        state.Topology.AddPredefined(state.VirtualHosts.Default);
        return state;
    }

    /// <summary>
    /// The one check of all rules before they grow something: the limit of the virtual host, that of the cluster, and the share
    /// of the virtual host. It changes nothing.
    /// </summary>
    /// <param name="host">The virtual host. One that is being deleted gets nothing.</param>
    /// <param name="resource">One of <see cref="ResourceRow.OfEngine"/>.</param>
    /// <param name="amount">How much more it needs. 0 or less is never refused, also above a limit.</param>
    /// <returns>A refusal, or the default.</returns>
    public RequestResult Check(VirtualHostState host, Resource resource, long amount)
    {
        long own = host.Used(resource);
        long others = VirtualHosts.Used(resource) - own;
        long limit = Limits[ResourceRow.Of(resource).ClusterLimit];
        return amount <= 0 ? default
            : host.Info.IsDeleted ? new RequestResult { Refusal = Refusal.NoSuchVirtualHost }
            : host.Info.Limits[resource] is { } most && own + amount > most ? Reached(resource, LimitScope.VirtualHost, most)
            : own + amount + others > limit ? Reached(resource, LimitScope.Cluster, limit)
            : own + amount > SharedLimit.ShareOf(limit, others) ? Reached(resource, LimitScope.VirtualHostShare, limit)
            : default;
    }

    /// <summary>
    /// Checks one more consumer. Read permission is enough to add consumers, so the users of a virtual host divide its share by
    /// the same rule.
    /// </summary>
    /// <param name="host">The virtual host.</param>
    /// <param name="user">See <see cref="Consumer.User"/>.</param>
    public RequestResult CheckConsumer(VirtualHostState host, ulong user)
    {
        RequestResult refused = Check(host, Resource.Consumers, 1);
        (long ofUser, long ofHost) = (host.ConsumersOf(user), host.Used(Resource.Consumers));
        long shareOfHost = SharedLimit.ShareOf(Limits.MaxConsumers, VirtualHosts.Used(Resource.Consumers) - ofHost);
        return refused.Refusal == Refusal.None && user != 0 && ofUser >= SharedLimit.ShareOf(shareOfHost, ofHost - ofUser)
            ? Reached(Resource.Consumers, LimitScope.UserShare, Limits.MaxConsumers)
            : refused;
    }

    private static RequestResult Reached(Resource resource, LimitScope scope, long limit) =>
        new() { Refusal = Refusal.LimitReached, Resource = resource, Scope = scope, Limit = limit };
}
