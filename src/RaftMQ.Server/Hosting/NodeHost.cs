namespace RaftMQ.Server.Hosting;

/// <summary>
/// Puts a node together: its peer network, replica, broker and ports. The host does not touch the process, so a program and a
/// test use it alike. Call <see cref="OpenAsync"/>, <see cref="OpenJournalAsync"/>, <see cref="StartAsync"/>, and then one way
/// to stop.
/// </summary>
internal sealed partial class NodeHost : IAsyncDisposable
{
    private static readonly TimeSpan ListenerStopTimeout = TimeSpan.FromSeconds(1);

    /// <summary>
    /// The duration of the first phase of draining. Each response closes its connection, so active clients leave in this time.
    /// Unless its peers share the port, the node refuses new connections: the end of this phase could close such a connection
    /// while its first request is on the way.
    /// </summary>
    private static readonly TimeSpan DrainDelay = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// How long the node waits for the remaining clients after it has closed the idle connections. Their requests take
    /// milliseconds if there is a leader.
    /// </summary>
    private static readonly TimeSpan LastRequests = TimeSpan.FromMilliseconds(400);

    /// <summary>
    /// The timeout for draining, after which the remaining connections are closed. The node has sent all responses long before
    /// this timeout.
    /// </summary>
    private static readonly TimeSpan DrainTimeout = TimeSpan.FromSeconds(4);

    private readonly NodePlan _plan;
    private readonly ILoggerFactory _logs;
    private readonly ILogger _logger;
    private readonly PeerNetwork _network;
    private readonly NodeStartup _startup;
    private readonly ClientSockets _sockets;
    private readonly ClientConnections _connections;
    private HeapWatch? _heapWatch;
    private IOpenIdProvider? _openId;
    private IDisposable? _export;
    private IDisposable? _metrics;
    private IDisposable? _history;
    private IDisposable? _problemWatch;
    private StatusSocket? _status;
    private StatusSocket? _stopPermits;
    private ClientListener? _listener;
    private ClientListener? _metricsListener;

    public NodeHost(NodePlan plan, ILoggerFactory logs)
    {
        (_plan, _logs, _logger) = (plan, logs, logs.CreateLogger("RaftMQ.Server"));
        _network = new PeerNetwork(
            plan.Peers with { MaxQueuedBytes = MemoryShares.QueuedBytes }, logs.CreateLogger("RaftMQ.Transport"));
        ILogger nodeLogger = logs.CreateLogger("RaftMQ.Node");
        Node = new RaftNode(
            plan.Node, plan.WrapNetwork(_network), nodeLogger, happened => ReplicaLog.Write(nodeLogger, happened, plan.Scheme));
        _startup = new NodeStartup(plan, _logger);
        Broker = CreateBroker();
        Monitor = new NodeMonitor(Broker, nodeLogger)
        {
            CertificateDaysLeft = () => plan.Certificates?.DaysLeft,
            CertificateNames = host => plan.Certificates?.Names(host) ?? true,
            DescribeLinks = _network.DescribeLinks,
            FindStartFault = () => plan.Watch?.Fault ?? plan.Certificates?.Fault,
            Ports = plan.Ports(),
            Threads = Node.Threads,
            FindSyncTime = () => Node.Syncs.Usual,
            MaxOpenFiles = OpenFileLimit.OfProcess(),
        };
        _sockets = new ClientSockets(plan.Http.MaxConnections, plan.MaxClientSockets);
        bool servesDevices = plan.Listeners.Any(listener => listener.Kind.Protocol.ServesDevices);
        _connections = new ClientConnections(
            plan.Http, Broker.Memory, _sockets.RoomForHttp, servesDevices ? plan.MaxClientSockets / 2 : int.MaxValue)
        {
            Errors = Broker.ClientErrors,
            Backpressure = Broker.Backpressure,
        };
        Http = new HttpService(Broker, Monitor, _connections);
        Protocols =
        [
            .. from protocol in Protocol.All
               where protocol.CreateHandler is not null
               let handler = protocol.CreateHandler!(plan, Broker, () => _sockets.RoomBeside(_connections.Count), logs)
               select new ProtocolListener(handler, plan.ListenersOf(protocol)),
        ];
    }

    public RaftNode Node { get; }

    public MessageBroker Broker { get; }

    public NodeMonitor Monitor { get; }

    public HttpService Http { get; }

    /// <summary>The protocols whose clients stay connected.</summary>
    public IReadOnlyList<ProtocolListener> Protocols { get; }

    private bool SharesPort => _plan.Peers.Listen is null;

    /// <summary>Opens the ports. Clients then find them open while the log is being read.</summary>
    /// <param name="killed">Aborts the connections of all clients.</param>
    /// <exception cref="CommandFailedException">An address cannot be used.</exception>
    public async Task OpenAsync(CancellationToken killed)
    {
        BindPeerPort();
        var ports = new PortSecurity(_plan, Broker.ClientErrors) { Killed = killed, Backpressure = Broker.Backpressure };
        Broker.PortLimits.Add(ports.ReportLimits);
        _heapWatch = _plan.WatchedHeap is not { } heap ? null : new HeapWatch(heap, Broker.Memory, Node.OnHeapPressure, _logger)
        {
            StateBytes = _plan.Node.LendsFreeHeap ? () => Node.Status.Gauges.MemoryBytes : null,
        };
        _export = _plan.Otlp is { } otlp ? OtlpExport.Start(otlp, _plan.Node.Node, _logger) : null;
        _metrics = _plan.MetricsEnabled ? Monitor.StartMetrics(_plan.RabbitMqMetrics) : null;
        _history = _plan.SamplesRates ? Monitor.StartHistory(error => LogSampleFailed(_logger, error)) : null;
        _problemWatch = _plan.SamplesRates ? Monitor.StartWatchingProblems(error => LogSampleFailed(_logger, error)) : null;
        _listener = await ClientListener.StartAsync(
            _plan.ListenersOf(Protocol.Http), _connections, UseApi, _logs,
            SharesPort ? new SharedPort(_connections, _network.AcceptAsync, _logger).Route : null, ports, _sockets);
        try
        {
            foreach (ProtocolListener protocol in Protocols)
            {
                await protocol.StartAsync(ports, _sockets, _logs);
            }
        }
        catch
        {
            // The HTTP port is open already. Its requests must end before the listener is disposed.
            await _listener.StopAsync(ListenerStopTimeout);
            throw;
        }

        if (_plan.ListenersOf(Protocol.Metrics) is [_, ..] metricsPort)
        {
            var scrapers = new ClientConnections(
                _plan.Http with { MaxConnections = HttpLimits.MaxMetricsConnections }, Broker.Memory);
            Broker.PortLimits.Add(
                () => [new(LimitReport.MaxConnections, scrapers.Count, HttpLimits.MaxMetricsConnections, "metrics")]);
            _metricsListener = await ClientListener.StartAsync(
                metricsPort, scrapers, app => HttpApi.UseOnlyMetrics(app, Http, _logger), _logs, sniffer: null, ports);
        }

        // Log the ports only now: while one of them is in use, the start is repeated every second.
        foreach (Listener open in _plan.Listeners)
        {
            ListenLog.Write(_logger, _plan, open);
        }

        OpenStatusSockets();
    }

    /// <summary>Opens the journal. Call this when the data folder is free, so that the journal misses no entry.</summary>
    public Task OpenJournalAsync() => Monitor.Journal.StartAsync(
        () => _plan.JournalFiles ?? new PhysicalFileSystem(_plan.JournalFolder), mayHang: _plan.JournalFiles is null);

    /// <summary>Starts the replica on a data folder. The task ends with the steps of <see cref="NodeStartup"/>.</summary>
    /// <param name="stop">Gets a request to stop if a step fails.</param>
    /// <exception cref="CommandFailedException">The definitions are refused.</exception>
    public Task StartAsync(IFileSystem files, StopSignal stop)
    {
        Node.Start(_plan.WrapFiles(files), Monitor.Journal.Observer);
        Broker.Connect(Node.Rpc);
        _plan.Watch?.Running = Broker;
        return _startup.RunAsync(Broker, stop);
    }

    /// <summary>
    /// The first half of an orderly stop. Connected clients are sent away. If the node hands over, it then drains its HTTP
    /// connections (<see cref="DrainDelay"/>). So a client that moves to another node loses no request.
    /// </summary>
    /// <returns>The second half, which ends with the node and its last client.</returns>
    public async Task<Task> BeginStopAsync(bool handOver)
    {
        _startup.Cancel();
        await StopProtocolsAsync();
        Task draining = handOver ? await DrainClientsAsync() : Task.CompletedTask;
        return StopAllAsync();

        // Stop the node first, so that it responds to waiting requests. Then close the connections to other nodes, which may
        // belong to the listener. Stop the listener last, so that all responses are sent.
        async Task StopAllAsync()
        {
            await Node.StopAsync(handOver);
            await Task.WhenAll(_network.DisposeAsync().AsTask(), Monitor.Journal.StopAsync(writesRest: true));
            await draining;
            await _listener!.StopAsync(ListenerStopTimeout);
        }
    }

    /// <summary>Closes the HTTP port of a node that has ended by itself. Its last responses are still sent.</summary>
    public Task CloseAsync()
    {
        _startup.Cancel();
        return _listener!.StopAsync(ListenerStopTimeout);
    }

    /// <summary>Ends the node as a crash would.</summary>
    /// <param name="killed">The source of the token of <see cref="OpenAsync"/>.</param>
    public async Task KillAsync(CancellationTokenSource killed)
    {
        // The node refuses requests first, so that it does not report the aborted clients to the cluster.
        _startup.Cancel();
        await Task.WhenAll(Node.KillAsync(), killed.CancelAsync());
        await Task.WhenAll(_network.DisposeAsync().AsTask(), Monitor.Journal.StopAsync(writesRest: false));
        await Task.WhenAll(StopProtocolsAsync(), _listener!.StopAsync(ListenerStopTimeout));
    }

    public async ValueTask DisposeAsync()
    {
        // An event stream notices its closed socket only when it writes, and a stopped node may have nothing to write.
        _connections.BeginDraining();
        await Monitor.Journal.StopAsync(writesRest: true);

        // Disposed in reverse order. A failure of one part does not keep the other parts open.
        await using PeerNetwork network = _network;
        await using RaftNode node = Node;
        using NodeStartup startup = _startup;
        using IDisposable? export = _export, metrics = _metrics, history = _history, heapWatch = _heapWatch, openId = _openId;
        using IDisposable? problemWatch = _problemWatch;
        await using ClientListener? listener = _listener, metricsListener = _metricsListener;
        using StatusSocket? status = _status, stopPermits = _stopPermits;
        await Task.WhenAll(Protocols.Select(protocol => protocol.DisposeAsync().AsTask()));
    }

    private void OpenStatusSockets()
    {
        if (_plan.StatusSocket is not { } path)
        {
            return;
        }

        _status = StatusSocket.Open(path, () => StatusAsync(Monitor.MayStopAsync()), _logger);
        _stopPermits = _status is null ? null : StatusSocket.Open(
            StatusSocket.PathForStop(path), () => StatusAsync(Monitor.TryTakeStopPermitAsync()), _logger, isPrivate: true);

        async Task<LocalStatus> StatusAsync(Task<bool> mayStop) => LocalStatus.Of(Monitor, _plan.Listeners, await mayStop);
    }

    private Task StopProtocolsAsync() => Task.WhenAll(Protocols.Select(protocol => protocol.StopAsync(ListenerStopTimeout)));

    private MessageBroker CreateBroker()
    {
        _openId = _plan.OpenId.Issuer is null ? _plan.Access.OpenId : OpenIdProvider.Start(_plan.OpenId, Node.Clock, _logger);
        AccessOptions access = _plan.Access with
        {
            AdminPasswordHash = _plan.AdminPasswordHash ?? _plan.Access.AdminPasswordHash,
            OpenId = _openId,
        };
        return new MessageBroker(_plan.WrapNode(Node), _plan.Node, access, _logs)
        {
            Setup = _startup.Setup,
            Version = ProgramVersion.Number,
            Erase = Node.Erase,
        };
    }

    private void UseApi(IApplicationBuilder app)
    {
        if (_plan.PathPrefix is { } prefix)
        {
            HttpApi.UsePathPrefix(app, prefix);
        }

        _plan.UsePages?.Invoke(app);
        HttpApi.Use(app, Http, _logger);
    }

    /// <summary>Asks the clients to leave while the node still serves them.</summary>
    /// <returns>A task that ends with the last client connection, or at a timeout.</returns>
    private async Task<Task> DrainClientsAsync()
    {
        _connections.BeginDraining();
        if (SharesPort)
        {
            // Keep the listener open. The other nodes use it too, and this node needs their connections to transfer leadership.
            await Task.Delay(DrainDelay, Broker.Clock);
            return Task.CompletedTask;
        }

        await _listener!.StopAcceptingAsync();
        await Task.Delay(DrainDelay, Broker.Clock);
        Task left = _listener.StopAsync(DrainTimeout);
        await left.AtMost(LastRequests, Broker.Clock);
        return left;
    }

    private void BindPeerPort()
    {
        try
        {
            if (!SharesPort)
            {
                _network.Bind();
            }
        }
        catch (SocketException failure)
        {
            throw ListenAddress.CannotListen(_plan.Peers.Listen!, Settings.PeerListen, failure);
        }
    }

    [LoggerMessage(
        Level = LogLevel.Error, EventName = "SampleFailed", Message = "internal error while measuring the message rates")]
    private static partial void LogSampleFailed(ILogger logger, Exception error);
}
