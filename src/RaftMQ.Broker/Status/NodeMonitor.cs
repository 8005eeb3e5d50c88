namespace RaftMQ.Broker.Status;

/// <summary>
/// What this node knows about itself. The health checks, the reports, the overview and the metrics all read from here. No method
/// waits or needs a leader.
/// </summary>
public sealed class NodeMonitor(IQueueService queues, NodeOptions options, ClientDirectory clients, string version)
{
    /// <summary>Returns the days until a certificate that the node uses expires; null without TLS.</summary>
    public Func<double?> CertificateDaysLeft { get; set; } = () => null;

    /// <summary>The status of the HTTP listener; null on a node without HTTP.</summary>
    public IHttpLoad? Http { get; set; }

    /// <summary>The configured ports, for clients and for other nodes.</summary>
    public IReadOnlyList<OpenPort> Ports { get; set; } = [];

    /// <summary>The dedicated threads of the node.</summary>
    public IReadOnlyList<ThreadLoad> Threads { get; set; } = [];

    /// <summary>How many files the process may have open; null if unknown.</summary>
    public int? MaxOpenFiles { get; set; }

    /// <summary>Whether this node refuses publishes because its disk is full.</summary>
    public bool IsDiskFull => !Status.AcceptsPublishes;

    /// <summary>The id of this node.</summary>
    public uint Node => options.Node.Value;

    /// <summary>The id of the cluster in 32 hexadecimal digits; null while the node is uninitialised.</summary>
    public string? ClusterId => Status.Cluster is { IsSet: true } id ? id.ToString() : null;

    /// <summary>The node's role in Raft (Leader, Follower or Candidate) and its term, both from the same moment.</summary>
    public (string Role, ulong Term) RoleAndTerm => Status is var status ? ($"{status.Role}", status.Term.Value) : default;

    /// <summary>The members and the leader, as this node knows them.</summary>
    public ClusterReport Cluster => StatusReports.OfCluster(Status);

    /// <summary>Whether this node has no space for publishes, and whether the leader refuses them for lack of space.</summary>
    public (bool IsFull, bool IsClusterFull) Space => (!Status.AcceptsPublishes, Status.IsClusterFull);

    internal string Version => version;

    /// <summary>See <see cref="MessageBroker.Setup"/>.</summary>
    internal Task Setup { get; init; } = Task.CompletedTask;

    internal NodeStatus Status => queues.Status;

    /// <summary>The number of open AMQP connections.</summary>
    public int AmqpConnections => clients.Count;

    internal int? WholeCertificateDays => CertificateDaysLeft() is { } days ? (int)Math.Floor(days) : null;

    /// <summary>Cancelled when the node begins to drain its clients.</summary>
    internal CancellationToken Draining => Http?.Draining ?? default;

    private bool IsStopping => Draining.IsCancellationRequested || Status.Phase is NodePhase.Stopping or NodePhase.Stopped;

    /// <summary>Why clients should not be sent to this node; null if the node is ready.</summary>
    public Problem? WhyNotReady() =>
        NodeProblems.WhyNotReady(Status, options.Replica.Forward, Draining.IsCancellationRequested)
        ?? (Setup.IsCompleted ? null : new Problem(Reason.NotReady, "it creates its first user or imports its definitions"));

    /// <summary>The ports that accept connections now. The AMQP ports are closed while the node is cut off or stops.</summary>
    public IEnumerable<OpenPort> OpenPorts() =>
        Status.Serving?.HasEnded == true || IsStopping ? Ports.Where(port => port.Use != PortUse.Amqp) : Ports;

    /// <summary>Takes time linear in the number of open files.</summary>
    internal ProcessFacts MeasureProcess()
    {
        using var process = Process.GetCurrentProcess();
        ThreadPool.GetMaxThreads(out int maxThreads, out _);
        NodeGauges gauges = Status.Gauges;
        int protocols = Ports.Any(port => port.Use == PortUse.Amqp) ? 2 : 1;
        return new ProcessFacts
        {
            Pid = process.Id,
            UptimeMs = (long)(TimeProvider.System.GetUtcNow() - process.StartTime).TotalMilliseconds,
            Processors = Environment.ProcessorCount,
            IsStopping = IsStopping,
            Memory = new(Environment.WorkingSet, GC.GetGCMemoryInfo().TotalAvailableMemoryBytes),
            StateBytes = gauges.MemoryBytes,
            Files = new(process.HandleCount, MaxOpenFiles),
            Sockets = new(AmqpConnections + (Http?.ConnectionCount ?? 0), (long?)Http?.MaxConnections * protocols),
            Threads = new(ThreadPool.ThreadCount, maxThreads),
            WaitingWork = ThreadPool.PendingWorkItemCount,
            DiskFreeBytes = gauges.FreeBytes,
            IsDiskFull = IsDiskFull,
            Ports = [.. OpenPorts()],
        };
    }

    internal NodeFacts Facts()
    {
        NodeStatus status = Status;
        return new NodeFacts(
            StatusReports.OfCluster(status), StatusReports.NameOf(status.Role),
            IsCurrent: NodeProblems.WhyNotReady(status, forwards: true, isStopping: false) is null,
            status.AcceptsPublishes, status.Gauges, options.Replica.MemoryBudgetBytes, Environment.WorkingSet, AmqpConnections,
            version, WholeCertificateDays, LimitUse.OfNode(clients.Counts, Node), status.DiskShare);
    }

    /// <summary>The limits with their usage. Omits the limits whose usage only a scan could find.</summary>
    internal LimitReport[] LimitsOf(NodeStatus status)
    {
        EngineLimits cluster = status.Limits ?? options.Replica.Limits;
        (int requests, long requestBytes) = queues.RequestsUnderWay;
        NodeGauges used = status.Gauges;
        return
        [
            new("limits.maxQueues", used.Queues, cluster.MaxQueues),
            new("limits.maxMessages", status.MessageCount, cluster.MaxMessages),
            new("limits.maxBytes", used.Bytes, cluster.MaxBytes),
            new("limits.maxKeys", used.RequestKeys, cluster.MaxKeys),
            new("budgets.memoryBytes", used.MemoryBytes, options.Replica.MemoryBudgetBytes),
            new("budgets.diskBytes", used.FolderBytes, options.DiskBudgetBytes),
            new("budgets.maxRequests", requests, options.MaxRequests),
            new("budgets.maxRequestBytes", requestBytes, options.MaxRequestBytes),
            new("budgets.maxUncommittedEntries", used.UncommittedEntries, options.Replica.Raft.MaxUncommittedEntries),
            new("budgets.maxUncommittedBytes", used.UncommittedBytes, options.Replica.Raft.MaxUncommittedBytes),
            .. Http?.Limits ?? [],
        ];
    }
}

/// <summary>The part of a node's status that comes from the HTTP listener.</summary>
public interface IHttpLoad
{
    /// <summary>The number of open HTTP connections.</summary>
    int ConnectionCount { get; }

    /// <summary>The maximum number of connections of each protocol.</summary>
    int MaxConnections { get; }

    /// <summary>Cancelled when the node begins to drain its clients.</summary>
    CancellationToken Draining { get; }

    /// <summary>The limits of the <c>http</c> settings, with their usage.</summary>
    IReadOnlyList<LimitReport> Limits { get; }
}

/// <summary>The status that a node sends to the other nodes for their overviews.</summary>
/// <param name="Role">leader, follower or candidate.</param>
/// <param name="IsCurrent">Whether the node has a leader and is caught up.</param>
/// <param name="AcceptsPublishes">False if the node's disk is full.</param>
/// <param name="ProcessBytes">The resident memory of the process.</param>
/// <param name="Connections">The number of AMQP connections.</param>
/// <param name="Version">The version of the program.</param>
/// <param name="Limits">The virtual hosts that use nearly their whole share of this node's connections or channels.</param>
/// <param name="DiskShare">How the virtual hosts share the node's disk.</param>
internal sealed record NodeFacts(
    ClusterReport Cluster, string Role, bool IsCurrent, bool AcceptsPublishes, NodeGauges Gauges, long? MemoryBudgetBytes,
    long ProcessBytes, int Connections, string Version, int? CertificateDaysLeft, LimitUse[]? Limits = null,
    DiskShare? DiskShare = null);
