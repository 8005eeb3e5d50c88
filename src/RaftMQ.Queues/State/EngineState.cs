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
    private const long ConsumerMemoryBytes = 140;

    public EngineState()
    {
        Queues = new QueueTable(Memory);
        Consumers = new ConsumerTable(Memory);
        RequestKeys = new KeyTable(Memory.RequestKeys, Identity.Of(Identity.RequestKeys, 0));
    }

    public EngineMemory Memory { get; } = new();

    /// <summary>About how many bytes of memory the state takes, rather more than less.</summary>
    public long MemoryBytes =>
        BaseMemoryBytes + Memory.Bytes
            + (Queues.Count * QueueMemoryBytes) + Queues.NameBytes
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

    public Topology Topology { get; } = new();

    public PolicyTable Policies { get; } = new();

    public Accounts Accounts { get; set; } = Accounts.Empty;

    /// <summary>The state of an engine that has applied nothing.</summary>
    public static EngineState New()
    {
        var state = new EngineState();
        state.Topology.AddPredefined(virtualHost: 0);
        return state;
    }
}
