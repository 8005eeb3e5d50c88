using Microsoft.Extensions.Logging;

namespace RaftMQ.Monitoring;

/// <summary>
/// The monitoring of one node. Its public members are what the node knows about itself: they need no login, never wait, and need
/// no leader. A logged-in client sees the rest through a <see cref="MonitorSession"/>. Thread-safe.
/// </summary>
public sealed class NodeMonitor
{
    private const int MaxErrors = 40;

    private readonly MessageBroker _broker;
    private readonly PacedNode _queues;
    private readonly ConnectionGrowth _growth;
    private readonly StopPermit _stopPermit;

    public NodeMonitor(MessageBroker broker, ILogger logger)
    {
        _broker = broker;
        _growth = new ConnectionGrowth(broker.Clients, broker.Clock);

        // Scrapes and overviews must not delay the reads of logins, so they have their own name. No user has a control character.
        _queues = broker.Node.For("\0monitor");
        Tap = new TailTap(broker.Clock);
        Tails = new TailStreams(broker, this, Tap);
        Journal = new EventJournal(_queues, broker.Configuration, logger, Tap);
        long heapBytes = broker.Configuration.Replica.Heap.Bytes;
        History = new Sampler(_queues, broker.Clients.Counts, broker.Clock, Sampler.BudgetOf(heapBytes));
        Poll = new ClusterPoll(this, broker.Peers, broker.Clock);
        _stopPermit = new StopPermit(Poll, broker.Clock);
        OwnIds = new OwnIds(_queues, broker.Memory);
        Overviews = new OverviewSampler(_queues, Poll, OwnIds, Observe);
        Streams = new OverviewStreams(_queues, this, Overviews, History);

        // Clients decide how often connections are listed, also at other nodes. That must not delay the node's own surveys.
        PacedNode listing = _queues.For("\0connections");
        Clients = new ClusterClients(broker, new NodeClients(listing, broker.Clients, History, Node, broker.Options));
    }

    public EventJournal Journal { get; }

    /// <summary>Returns the days until a certificate that the node uses expires; null without TLS.</summary>
    public Func<double?> CertificateDaysLeft { get; set; } = () => null;

    /// <summary>Returns whether the certificate for clients names a host. True without TLS.</summary>
    public Func<string, bool> CertificateNames { get; set; } = _ => true;

    /// <summary>Returns when this node has last written a complete backup; null if it never has.</summary>
    public Func<DateTimeOffset?> FindLastBackup { get; set; } = () => null;

    /// <summary>Returns the health of this node's links to the other members.</summary>
    public Func<LinkHealth[]> DescribeLinks { get; set; } = () => [];

    /// <summary>Returns why this node would not start again; null if it would.</summary>
    public Func<string?> FindStartFault { get; set; } = () => null;

    /// <summary>Returns how often this node has crashed within <see cref="LinkHealth.Memory"/>.</summary>
    public Func<int> CountRecentCrashes { get; set; } = () => 0;

    /// <inheritdoc cref="GuardedFolder.Fault"/>
    public Func<string?> FindFolderFault { get; set; } = () => null;

    /// <inheritdoc cref="GuardedFolder.Loss"/>
    public Func<FileLoss?> LostFiles { get; set; } = () => null;

    /// <summary>The status of the HTTP listener; null on a node without HTTP.</summary>
    public IHttpLoad? Http { get; set; }

    /// <summary>The configured ports, for clients and for other nodes.</summary>
    public IReadOnlyList<OpenPort> Ports { get; set; } = [];

    public IReadOnlyList<ThreadLoad> Threads { get; set; } = [];

    /// <inheritdoc cref="SyncTimes.Usual"/>
    public Func<TimeSpan> FindSyncTime { get; set; } = () => TimeSpan.Zero;

    /// <summary>How many files the process may have open; null if unknown.</summary>
    public int? MaxOpenFiles { get; set; }

    public bool IsDiskFull => !Status.AcceptsPublishes;

    public bool IsStandby => Status.Phase == NodePhase.Standby;

    public uint Node => Options.Node.Value;

    /// <summary>The node's role in Raft (Leader, Follower or Candidate) and its term, both from the same moment.</summary>
    public (string Role, ulong Term) RoleAndTerm => Status is var status ? ($"{status.Role}", status.Term.Value) : default;

    public ClusterReport Cluster => StatusReports.OfCluster(Status);

    /// <summary>Whether this node has no space for publishes, and whether the leader refuses them for lack of space.</summary>
    public (bool IsFull, bool IsClusterFull) Space => (!Status.AcceptsPublishes, Status.IsClusterFull);

    internal Sampler History { get; }

    internal ClusterPoll Poll { get; }

    internal OwnIds OwnIds { get; }

    internal OverviewSampler Overviews { get; }

    internal OverviewStreams Streams { get; }

    internal TailTap Tap { get; }

    internal TailStreams Tails { get; }

    internal ClusterClients Clients { get; }

    /// <summary>Null unless <see cref="StartMetrics"/> was called.</summary>
    internal NodeMetrics? Metrics { get; private set; }

    internal string Version => _broker.Version;

    internal string? ClusterId => _broker.ClusterId;

    internal bool IsShedding => _broker.Memory.IsUnderPressure;

    /// <summary>
    /// Whether the node refuses the next connection of some protocol, virtual host or user. Many nodes have only one virtual host
    /// and one user, whose shares are used up before the limit of the node.
    /// </summary>
    internal bool LacksConnections => LimitsOf(Status).Any(limit =>
        limit is { Name: LimitReport.MaxConnections, Scope: not "metrics" } && limit.Used >= limit.Limit);

    internal int BlockedConnections => _broker.Backpressure.BlockedConnections;

    internal NodeStatus Status => _broker.Node.Status;

    /// <summary>The clients of all protocols that keep a session, so without those of HTTP.</summary>
    public int ConnectedClients => _broker.Clients.Count;

    internal IReadOnlyDictionary<string, int> ClientsByProtocol => _broker.Clients.CountsByProtocol;

    internal int? WholeCertificateDays => CertificateDaysLeft() is { } days ? (int)Math.Floor(days) : null;

    /// <summary>Cancelled when the node begins to drain its clients.</summary>
    internal CancellationToken Draining => Http?.Draining ?? default;

    private NodeOptions Options => _broker.Configuration;

    private bool IsStopping => Draining.IsCancellationRequested || Status.Phase is NodePhase.Stopping or NodePhase.Stopped;

    /// <summary>Starts recording metrics for <c>/metrics</c>. Dispose the returned object to stop.</summary>
    public IDisposable StartMetrics(bool withRabbitMqNames = false) =>
        Metrics = new NodeMetrics(_queues, this, _broker.Clients, withRabbitMqNames);

    /// <summary>Starts taking the samples from which all rates come. Dispose the returned object to stop.</summary>
    /// <param name="onError">Gets an internal error of a sample.</param>
    public IDisposable StartHistory(Action<Exception> onError)
    {
        History.Start(onError);
        return History;
    }

    /// <summary>Starts looking for problems while nobody reads the overview. Dispose the returned object to stop.</summary>
    /// <param name="onError">Gets an internal error of a sample.</param>
    public IDisposable StartWatchingProblems(Action<Exception> onError) => Overviews.StartWatching(onError);

    /// <inheritdoc cref="MessageBroker.WhyNotReady"/>
    public Problem? WhyNotReady() => _broker.WhyNotReady(isStopping: Draining.IsCancellationRequested);

    /// <summary>Why this node is not a standby that hears its leader; null if it is one.</summary>
    public Problem? WhyNoStandby() => Status switch
    {
        { Phase: not NodePhase.Standby } =>
            Problem.Of(Reason.NotReady, "this node is not a standby", "GET /v1/node shows its phase"),
        { Leader: null } => new Problem(Reason.NoLeader, "this standby has no contact with a leader"),
        _ => null,
    };

    /// <summary>Whether this node may be stopped, by replies that are at most a second old.</summary>
    public async Task<bool> MayStopAsync() =>
        (await Poll.GetAsync(ClusterPoll.MaxAgeForStop, CancellationToken.None)).Reserve.WhyNotStop() is null;

    /// <summary>Like <see cref="MayStopAsync"/>, but no other node gets this permit until this node has stopped.</summary>
    public Task<bool> TryTakeStopPermitAsync() => _stopPermit.TryTakeAsync();

    /// <summary>The ports that accept connections now. AMQP and MQTT are closed while the node serves no clients.</summary>
    public IEnumerable<OpenPort> OpenPorts() =>
        Status.Permit?.HasEnded == true || IsStopping ? Ports.Where(port => !port.IsForConnectedClients) : Ports;

    /// <summary>Call this on the replica's thread.</summary>
    internal Observation Observe(QueueEngine state) =>
        new(state, Status.LogTimeMs, History.View(), _broker.StreamGaps, Journal.Recent, RecentRefusals);

    /// <summary>
    /// The errors of the last ten minutes whose clients had named a queue. Those of other nodes are from the last
    /// <see cref="Poll"/>, and so are up to ten seconds old.
    /// </summary>
    internal ILookup<QueueName, ClientErrorReport> RecentRefusals() => OwnErrors()
        .Concat(Poll.Latest?.Facts.Where(node => node.Key != Node).SelectMany(node => node.Value.Errors ?? []) ?? [])
        .Where(each => each is { VirtualHost: not null, Report.Queue: not null })
        .ToLookup(each => QueueName.Of(each.Report.Queue!, each.VirtualHost!.Value), each => each.Report);

    /// <summary>Takes time linear in the number of open files.</summary>
    internal ProcessFacts MeasureProcess()
    {
        using var process = Process.GetCurrentProcess();
        ThreadPool.GetMaxThreads(out int maxThreads, out _);
        NodeGauges gauges = Status.Gauges;
        int protocols = Ports.Any(port => port.IsForConnectedClients) ? 2 : 1;
        return new ProcessFacts
        {
            Pid = process.Id,
            UptimeMs = (long)(TimeProvider.System.GetUtcNow() - process.StartTime).TotalMilliseconds,
            Processors = Environment.ProcessorCount,
            IsStopping = IsStopping,
            Memory = new(Environment.WorkingSet, GC.GetGCMemoryInfo().TotalAvailableMemoryBytes),
            StateBytes = gauges.MemoryBytes,
            Files = new(process.HandleCount, MaxOpenFiles),
            Sockets = new(ConnectedClients + (Http?.ConnectionCount ?? 0), (long?)Http?.MaxConnections * protocols),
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
        FileLoss? loss = LostFiles();
        return new NodeFacts(
            StatusReports.OfCluster(status), StatusReports.NameOf(status.Role),
            IsCurrent: Readiness.WhyNotReady(status, forwards: true, isStopping: false) is null,
            status.AcceptsPublishes, status.Gauges, Options.Replica.MemoryBudgetBytes, MeasureProcess(), ConnectedClients,
            Version, WholeCertificateDays, LimitUse.OfNode(_broker.Clients.Counts, Node), status.DiskShare, IsShedding,
            status.FailedSnapshotCheck, status.Stall, status.AreRequestsStuck && status.Permit?.HasEnded == false,
            _broker.Backpressure.Lasting(), Expiring: _broker.ExpiringCredentials.Report(),
            MissingFiles: loss is { IsOver: false } ? loss.Text : null,
            RewrittenFiles: loss is { AgeMs: < NodeProblems.RewrittenFilesMs } ? loss.Text : null)
        {
            Links = DescribeLinks(),
            IsAboutToStop = _stopPermit.IsAnnounced,
            StartFault = FindStartFault(),
            FolderFault = FindFolderFault(),
            RecentCrashes = CountRecentCrashes(),
            Errors = OwnErrors(),
            GrowingServices = _growth.Find(),
            ConnectionRoom = _broker.Clients.Counts.Report().Where(limit => limit.Name == LimitReport.MaxConnections)
                .Min(limit => Math.Max(0, limit.Limit!.Value - limit.Used) as long?),
            LacksNameInCertificate = status.Membership?.Find(Options.Node) is { } self
                && Uri.TryCreate($"https://{self.ClientAddress}", UriKind.Absolute, out Uri? url)
                && !CertificateNames(url.IdnHost),
            SyncMs = (int)FindSyncTime().TotalMilliseconds,
        };
    }

    /// <summary>The limits with their usage. Omits the limits whose usage only a scan could find.</summary>
    internal LimitReport[] LimitsOf(NodeStatus status)
    {
        EngineLimits cluster = status.Limits ?? Options.Replica.Limits;
        (int requests, long requestBytes) = _broker.Node.RequestsInFlight;
        NodeGauges used = status.Gauges;
        return
        [
            new("limits.maxQueues", used.Queues, cluster.MaxQueues),
            new("limits.maxMessages", status.MessageCount, cluster.MaxMessages),
            new("limits.maxBytes", used.Bytes, cluster.MaxBytes),
            new("limits.maxKeys", Math.Max(used.RequestKeys, used.DeduplicationIds), cluster.MaxKeys),
            new("limits.maxExchanges", used.Exchanges, cluster.MaxExchanges),
            new("limits.maxBindings", used.Bindings, cluster.MaxBindings),
            new("limits.maxConsumers", used.Consumers, cluster.MaxConsumers),
            new("fixed.maxPolicies", used.Policies, cluster.MaxPolicies),
            new("fixed.maxOffsets", used.Offsets, cluster.MaxOffsets),
            new("budgets.memoryBytes", used.MemoryBytes, Options.Replica.MemoryBudgetBytes),
            new("budgets.diskBytes", used.FolderBytes, Options.DiskBudgetBytes),
            new("budgets.maxRequests", requests, Options.MaxRequests),
            new("budgets.maxRequestBytes", requestBytes, Options.MaxRequestBytes),
            new("budgets.maxUncommittedEntries", used.UncommittedEntries, Options.Replica.Raft.MaxUncommittedEntries),
            new("budgets.maxUncommittedBytes", used.UncommittedBytes, Options.Replica.Raft.MaxUncommittedBytes),
            new("budgets.clientBytes", _broker.Memory.UsedBytes, _broker.Memory.Limit),
            .. status.TightestLimits.Select(each => new LimitReport(each.Name, each.Used, each.Limit, "vhost")),
            .. _broker.Clients.Counts.Report(),
            .. _broker.Clients.Counts.ReportQuotas(status.VirtualHosts, status.Accounts),
            .. _broker.PortLimits.SelectMany(report => report()),
        ];
    }

    /// <summary>The virtual hosts take turns, so the errors of one cannot hide those of the others.</summary>
    private FoundError[] OwnErrors()
    {
        IEnumerable<FoundError> errors =
            from tenant in _broker.ClientErrors.Streaks()
            from each in tenant.Errors.Where(ClientProblems.IsOfProgram).Index()
            orderby each.Index
            select new FoundError(tenant.VirtualHost, each.Item);
        return [.. errors.Take(MaxErrors)];
    }
}

/// <summary>The part of a node's status that comes from the HTTP listener.</summary>
public interface IHttpLoad
{
    int ConnectionCount { get; }

    /// <summary>The maximum number of connections of each protocol.</summary>
    int MaxConnections { get; }

    /// <summary>Cancelled when the node begins to drain its clients.</summary>
    CancellationToken Draining { get; }
}

/// <summary>The status that a node sends to the other nodes.</summary>
/// <param name="Role">leader, follower or candidate.</param>
/// <param name="IsCurrent">Whether the node has a leader and is caught up.</param>
/// <param name="AcceptsPublishes">False if the node's disk is full.</param>
/// <param name="Connections">The number of AMQP connections.</param>
/// <param name="Limits">The virtual hosts that use nearly their whole share of this node's connections or channels.</param>
/// <param name="AreRequestsStuck">Whether the node keeps its clients, although their requests are not executed.</param>
/// <param name="MissingFiles">Why the node is no durable copy, and would not come back with its data; otherwise null.</param>
/// <param name="RewrittenFiles">Which deleted files the node has written again lately; otherwise null.</param>
internal sealed record NodeFacts(
    ClusterReport Cluster, string Role, bool IsCurrent, bool AcceptsPublishes, NodeGauges Gauges, long? MemoryBudgetBytes,
    ProcessFacts Process, int Connections, string Version, int? CertificateDaysLeft, LimitUse[]? Limits = null,
    DiskShare? DiskShare = null, bool IsShedding = false, string? FailedSnapshotCheck = null, Stall Stall = Stall.None,
    bool AreRequestsStuck = false, LastingBackpressure[]? Backpressure = null, ExpiryReport? Expiring = null,
    string? MissingFiles = null, string? RewrittenFiles = null)
{
    public LinkHealth[]? Links { get; init; }

    /// <inheritdoc cref="StopPermit.IsAnnounced"/>
    public bool IsAboutToStop { get; init; }

    /// <summary>Why the node would not start again; null if it would.</summary>
    public string? StartFault { get; init; }

    /// <inheritdoc cref="GuardedFolder.Fault"/>
    public string? FolderFault { get; init; }

    /// <summary>The crashes of the node within <see cref="LinkHealth.Memory"/>.</summary>
    public int RecentCrashes { get; init; }

    /// <summary>The errors of clients in the last ten minutes. See <see cref="ClientProblems.IsOfProgram"/>.</summary>
    public FoundError[]? Errors { get; init; }

    public GrowingService[]? GrowingServices { get; init; }

    /// <summary>How many more connections the node accepts from its largest virtual host and user; null if unknown.</summary>
    public long? ConnectionRoom { get; init; }

    /// <summary>Whether clients that connect to the node's client address would refuse its certificate.</summary>
    public bool LacksNameInCertificate { get; init; }

    /// <inheritdoc cref="SyncTimes.Usual"/>
    public int SyncMs { get; init; }

    public LinkHealth LinkTo(uint node) => Links?.FirstOrDefault(link => link.Node == node) ?? new(node);

    public bool IsLinkedTo(uint node) =>
        Cluster.Members.Any(member => member.Node == node && ClusterProblems.IsLinked(member, Cluster));
}
