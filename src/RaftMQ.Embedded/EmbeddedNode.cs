using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Builder;
using RaftMQ.Broker;
using RaftMQ.Broker.Cluster;
using RaftMQ.Broker.Security;
using RaftMQ.Broker.Session;
using RaftMQ.Contracts;
using RaftMQ.Embedded.Idle;
using RaftMQ.Monitoring;
using RaftMQ.Node;
using RaftMQ.Queues.VirtualHosts;
using RaftMQ.Replica.Capacity;
using RaftMQ.Replica.Peers;
using RaftMQ.Server;
using RaftMQ.Server.Configuration;
using RaftMQ.Storage.Identity;
using RaftMQ.Transport;

namespace RaftMQ.Embedded;

/// <summary>
/// One node of an <see cref="EmbeddedBroker"/>. It keeps its addresses and its data when it restarts. Each fault waits until the
/// remaining nodes have a leader, if they are a majority. Cause one fault at a time.
/// </summary>
public sealed class EmbeddedNode
{
    /// <summary>Longer than in production, because the tests of a process keep its cores busy.</summary>
    private const int ElectionTimeoutMs = 1_000;

    /// <summary>Enough for the traces of about 25,000 messages.</summary>
    private const long JournalBytesInMemory = 16 * 1024 * 1024;

    private readonly EmbeddedBroker _broker;
    private readonly List<Socket> _reservations = [];
    private readonly IPEndPoint _amqp;
    private readonly IPEndPoint _mqtt;
    private readonly IPEndPoint _webMqtt;
    private readonly IPEndPoint _http;
    private readonly IPEndPoint _peers;
    private MemoryFileSystem? _disk;
    private MemoryFileSystem _journal = new();
    private volatile NodeRun? _run;
    private volatile bool _isCutOff;

    internal EmbeddedNode(EmbeddedBroker broker, int id)
    {
        (_broker, Id) = (broker, id);
        _disk = broker.Options.DataFolder is null ? new MemoryFileSystem() : null;
        (_amqp, _http, _peers) = (ReservePort(), ReservePort(), ReservePort());
        (_mqtt, _webMqtt) = (ReservePort(), ReservePort());
    }

    /// <summary>The id of the node, from 1.</summary>
    public int Id { get; }

    /// <summary>The address of this node for AMQP clients, with user and password.</summary>
    public Uri AmqpUri => new($"amqp://guest:guest@{_amqp}");

    /// <summary>The address of this node for MQTT clients. A client without a user name is the guest.</summary>
    public Uri MqttUri => new($"mqtt://{_mqtt}");

    /// <summary>The address of this node for MQTT over WebSocket.</summary>
    public Uri WebMqttUri => new($"ws://{_webMqtt}{Protocol.WebMqtt.WebSocket!.Paths[0]}");

    /// <summary>The address of this node for HTTP clients.</summary>
    public Uri HttpUri => new($"http://{_http}");

    /// <summary>False between <see cref="KillAsync"/> and <see cref="RestartAsync"/>, and after a failure.</summary>
    public bool IsRunning => _run is { Running.IsFaulted: false };

    /// <summary>True between <see cref="CutOffAsync"/> and <see cref="ReconnectAsync"/>.</summary>
    public bool IsCutOff => _isCutOff;

    /// <summary>Null while the node is killed, or opens its ports.</summary>
    internal NodeStatus? Status => Host?.Node.Status;

    /// <inheritdoc cref="Status"/>
    internal NodeHost? Host => _run?.Host;

    /// <summary>The connections of this node's clients.</summary>
    internal WatchedInputs Inputs { get; } = new();

    /// <summary>The client errors of the current run, without the routine ends of connections.</summary>
    internal Incidents ClientErrors => new(
        [
            .. from tenant in Host?.Broker.ClientErrors.Recent() ?? []
               from error in tenant.Errors
               where !(error.Routine && error.Kind == ClientErrorReport.ConnectionClosed)
               orderby error.LastMs
               select error,
        ],
        []);

    /// <summary>Ends the node as a crash would. It hands nothing over, and aborts the connections of its clients.</summary>
    /// <exception cref="InvalidOperationException">The node had failed by itself.</exception>
    public async Task KillAsync(CancellationToken cancellation = default)
    {
        await EndAsync().ConfigureAwait(false);
        await _broker.UntilStableAsync(cancellation).ConfigureAwait(false);
    }

    /// <summary>Starts the node again with its data. A running node is killed first.</summary>
    public async Task RestartAsync(CancellationToken cancellation = default)
    {
        ObjectDisposedException.ThrowIf(_broker.IsDisposed, _broker);
        await EndAsync().ConfigureAwait(false);
        Start();
        await _broker.UntilStableAsync(cancellation).ConfigureAwait(false);
    }

    /// <summary>
    /// Drops all messages between this node and the other nodes. Its clients can still reach it. Their requests wait or fail, and
    /// after seven seconds of real time the node closes their AMQP and MQTT connections.
    /// </summary>
    /// <exception cref="InvalidOperationException">The broker has only this node.</exception>
    public Task CutOffAsync(CancellationToken cancellation = default)
    {
        if (_broker.Nodes.Count == 1)
        {
            throw new InvalidOperationException(
                "a single node cannot be cut off from other nodes; start the broker with 3 nodes");
        }

        return CutAsync();

        async Task CutAsync()
        {
            await ExpectConsumersBackAsync().ConfigureAwait(false);
            _isCutOff = true;
            await _broker.UntilStableAsync(cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>Ends <see cref="CutOffAsync"/>.</summary>
    public Task ReconnectAsync(CancellationToken cancellation = default)
    {
        _isCutOff = false;
        return _broker.UntilStableAsync(cancellation);
    }

    /// <summary>Starts the node unless it runs, and connects it. Does not wait.</summary>
    internal void Repair()
    {
        _isCutOff = false;
        if (_run is null)
        {
            Start();
        }
    }

    /// <summary>Kills the node, and gives it an empty disk in memory.</summary>
    internal async Task WipeAsync()
    {
        await EndAsync().ConfigureAwait(false);
        (_disk, _journal) = (new MemoryFileSystem(), new MemoryFileSystem());
    }

    /// <summary>Reads with the rights of the node itself, because the definitions may have removed the guest.</summary>
    internal async Task<T> InspectAsync<T>(Func<NodeHost, MonitorSession, Task<T>> read)
    {
        NodeHost host = Host ?? throw new InvalidOperationException($"node {Id} is killed");
        (BrokerSession session, _) = await host.Broker.BeginSetupAsync(CancellationToken.None).ConfigureAwait(false);
        return await read(host, new MonitorSession(session, host.Monitor)).ConfigureAwait(false);
    }

    /// <summary>The dropped messages of all virtual hosts, from the journal of this node.</summary>
    internal Task<Incidents> ReadDropsAsync() => InspectAsync(async (host, monitor) =>
    {
        List<(string VirtualHost, DropResponse Drop)> all = [];
        int omitted = 0;
        foreach (VirtualHostInfo each in host.Node.Status.VirtualHosts.Where(each => !each.IsDeleted))
        {
            DropListResponse list = await monitor.Journal.ListDropsAsync(each.Id, source: null).ConfigureAwait(false);
            all.AddRange(list.Drops.Select(drop => ($"{each.Name}", drop)));
            omitted += list.Omitted;
        }

        return new Incidents([], [.. all.OrderBy(each => each.Drop.TimeMs)]) { OmittedDrops = omitted };
    });

    /// <summary>The traces of the newest messages of all virtual hosts, the oldest first.</summary>
    internal Task<(string VirtualHost, MessageTrace Trace)[]> ReadLastTracesAsync(int count) => InspectAsync(
        async (host, monitor) =>
        {
            List<(string VirtualHost, MessageTrace Trace)> all = [];
            foreach (VirtualHostInfo each in host.Node.Status.VirtualHosts.Where(each => !each.IsDeleted))
            {
                TraceResponse newest = await monitor.Journal.TraceAsync(each.Id, id: null, count).ConfigureAwait(false);
                all.AddRange(newest.Messages.Reverse().Select(trace => ($"{each.Name}", trace)));
            }

            return all.OrderBy(each => each.Trace.Events[0].TimeMs).TakeLast(count).ToArray();
        });

    /// <summary>Whether the node serves clients under a leader.</summary>
    internal async Task<bool> ServesAsync(EmbeddedNode leader)
    {
        if (Host is not { Broker: MessageBroker broker, Node.Status: { Permit.HasEnded: false } status }
            || status.Leader?.Value != leader.Id || broker.WhyNotReady() is not null)
        {
            return false;
        }

        // A node that was without a leader has closed these ports, and opens them a moment after it serves again.
        Task connecting = Task.WhenAll(ProbeAsync(_amqp), ProbeAsync(_mqtt), ProbeAsync(_webMqtt));
        await connecting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return connecting.IsCompletedSuccessfully;
    }

    /// <exception cref="InvalidOperationException">The node has ended by itself.</exception>
    internal void ThrowIfFailed()
    {
        if (_run is { Running.Exception.InnerException: { } failure } run)
        {
            _run = null;
            throw Failed(run, failure);
        }
    }

    internal async Task RemoveAsync()
    {
        // The folder of a single node may be used again. After a crash, its waiting messages would show as redelivered.
        if (_disk is null && _broker.Nodes.Count == 1 && Host is { } host)
        {
            await host.Node.StopAsync(handOver: false).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        try
        {
            await EndAsync().ConfigureAwait(false);
        }
        catch (InvalidOperationException)
        {
            // Ignore the failure, which the node has logged. Throwing here would hide the exception that has caused the disposal.
        }

        _reservations.ForEach(socket => socket.Dispose());
    }

    /// <summary>
    /// Connects, and waits until the node has closed the connection. Otherwise the node could begin the probe's handshake after
    /// the handshakes of later clients, and evict one of them for it.
    /// </summary>
    private static async Task ProbeAsync(IPEndPoint port)
    {
        using var probe = new TcpClient();
        await probe.ConnectAsync(port).ConfigureAwait(false);
        NetworkStream stream = probe.GetStream();
        probe.Client.Shutdown(SocketShutdown.Send);
        using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(5), TimeProvider.System);
        await stream.CopyToAsync(Stream.Null, timeout.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private void Start()
    {
        var run = new NodeRun(new NodeLogs(_broker.Options.LoggerFactory, Id), _broker.Idle);
        _run = run;

        // The threads and timers of the node must not keep the context of the test that has started it.
        using (ExecutionContext.SuppressFlow())
        {
            run.Running = Task.Run(() => run.RunAsync(Watched(_broker.Options.Configure(Plan())), _disk));
        }
    }

    private NodePlan Watched(NodePlan plan) => plan with
    {
        WatchConnections = Inputs.Watch,
        UsePages = app =>
        {
            app.Use(WatchedInputs.ExcuseReadsAsync);
            plan.UsePages?.Invoke(app);
        },
    };

    private async Task ExpectConsumersBackAsync()
    {
        foreach (IListedClient client in Host?.Broker.Clients.All ?? [])
        {
            ConsumerDetails[] consumers = await client.UseChannelsAsync(
                channels => channels.Numbers.SelectMany(number => channels.ConsumersOf(number, fromId: 0)).ToArray())
                .ConfigureAwait(false);
            foreach (ConsumerDetails consumer in consumers)
            {
                _broker.Idle.OnConsumerLost(QueueName.Of(consumer.Queue, client.VirtualHost.Id));
            }
        }
    }

    private async Task EndAsync()
    {
        await ExpectConsumersBackAsync().ConfigureAwait(false);
        _broker.Remember(ClientErrors);
        if (Interlocked.Exchange(ref _run, null) is { } run)
        {
            run.Stop.Request(new StopRequest("the test has ended the node", HandsOver: false));
            await run.Running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (run.Running.Exception?.InnerException is { } failure)
            {
                throw Failed(run, failure);
            }
        }
    }

    private InvalidOperationException Failed(NodeRun run, Exception failure) => new(
        string.Join(Environment.NewLine, [.. run.Logs.Errors, $"node {Id} has failed: {failure.Message}"]),
        failure is CommandFailedException ? null : failure);

    private NodePlan Plan()
    {
        IReadOnlyList<EmbeddedNode> nodes = _broker.Nodes;
        RaftOptions raft = MemoryShares.Node.Replica.Raft;
        List<string> warnings = [];
        return new NodePlan
        {
            Node = MemoryShares.Node with
            {
                Node = new NodeId((uint)Id),
                Members = [.. nodes.Select(node => new Member(new NodeId((uint)node.Id), 0, $"{node._peers}", $"{node._http}"))],
                Clock = _broker.Clock,
                JournalBytes = _disk is null ? MemoryShares.Node.JournalBytes : JournalBytesInMemory,

                // The heap belongs to the host. An idle cluster would notice a partition only after seconds.
                Replica = MemoryShares.Node.Replica with
                {
                    Heap = Heap.Unlimited,
                    Limits = MemoryShares.Node.Replica.Limits with { RetryJitterPercent = 0 },
                    Raft = raft with { ElectionTimeoutTicks = raft.TicksOf(ElectionTimeoutMs) },
                    IdleAfterMilliseconds = nodes.Count > 1 ? null : MemoryShares.Node.Replica.IdleAfterMilliseconds,
                },
            },
            Listeners =
            [
                new Listener(ListenerKind.Client, _http), new Listener(Protocol.Amqp.Listener, _amqp),
                new Listener(Protocol.Mqtt.Listener, _mqtt), new Listener(Protocol.WebMqtt.Listener, _webMqtt),
            ],
            Peers = new PeerNetworkOptions { Address = $"{_peers}", Listen = _peers, Peers = OtherNodes() },
            DataFolder = Path.Combine(_broker.Options.DataFolder ?? "", $"node-{Id}"),
            JournalFiles = _disk is null ? null : _journal,
            Access = new AccessOptions { Policy = AccessPolicy.ForDevelopment },
            Definitions = new StartDefinitions
            {
                Location = _broker.Options.DefinitionsFile,
                IsClusterNew = _disk?.List() is [],
            }.Find(warnings),
            ListenWarnings = warnings,

            // The instruments belong to the process, so they would mix the figures of all nodes.
            MetricsEnabled = false,
            WrapNetwork = network => new Network(network, this),
        };
    }

    private Dictionary<NodeId, string> OtherNodes() =>
        _broker.Nodes.Where(node => node != this).ToDictionary(node => new NodeId((uint)node.Id), node => $"{node._peers}");

    /// <summary>
    /// Takes a free port from the system. The socket stays bound without listening, so that no other socket gets the port before
    /// the node starts, or while it is killed. The node can still listen there: on Linux because .NET sets SO_REUSEADDR
    /// (socket(7)), and on Windows because a specific address may share the port of the wildcard address. macOS would not refuse
    /// connections to such a port, so there the port is released.
    /// </summary>
    private IPEndPoint ReservePort()
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        _reservations.Add(socket);
        socket.Bind(new IPEndPoint(OperatingSystem.IsWindows() ? IPAddress.Any : IPAddress.Loopback, 0));
        var address = new IPEndPoint(IPAddress.Loopback, ((IPEndPoint)socket.LocalEndPoint!).Port);
        if (OperatingSystem.IsMacOS())
        {
            socket.Dispose();
        }

        return address;
    }

    /// <summary>One run of the node, from its start to its end.</summary>
    private sealed class NodeRun(NodeLogs logs, IdleWait idle)
    {
        public NodeLogs Logs => logs;

        public StopSignal Stop { get; } = new();

        public Task Running { get; set; } = Task.CompletedTask;

        public NodeHost? Host { get; private set; }

        public async Task RunAsync(NodePlan plan, IFileSystem? disk)
        {
            using var killed = new CancellationTokenSource();
            await using var host = new NodeHost(plan, logs);
            host.Node.OnLongPoll = idle.OnLongPoll;
            await host.OpenAsync(killed.Token);
            disk ??= NodeProcess.OpenFolder(plan, logs.CreateLogger("RaftMQ.Server"));
            await host.OpenJournalAsync();
            Task starting = host.StartAsync(disk, Stop);
            Host = host;
            await Task.WhenAny(host.Node.Completion, Stop.Requested);
            await host.KillAsync(killed);
            await starting;
            if (await host.Node.Completion is { Reason: not NodeEndReason.Stopped } end)
            {
                throw (Exception?)end.FailedEntry ?? new CommandFailedException(ExitCode.InternalError, end.Message);
            }
        }
    }

    /// <summary>The production network, except that it drops the messages of a node that is cut off.</summary>
    private sealed class Network(IPeerNetwork network, EmbeddedNode node) : IPeerNetwork
    {
        public void Start(ServerIdentity self, ulong process, SpokenVersions versions, IPeerEvents events) =>
            network.Start(self, process, versions, events);

        public void Identify(ServerIdentity self, ulong process) => network.Identify(self, process);

        public void SetVersions(SpokenVersions versions) => network.SetVersions(versions);

        // A data folder has the addresses of the broker that has created it.
        public void SetPeers(IReadOnlyDictionary<NodeId, string> peers) =>
            network.SetPeers(node.OtherNodes().Where(other => peers.ContainsKey(other.Key)).ToDictionary());

        public bool TrySend(PeerMessage message) =>
            node.IsCutOff || node._broker.Nodes.ElementAtOrDefault((int)message.To.Node.Value - 1) is { IsCutOff: true }
            || network.TrySend(message);

        public ValueTask DisposeAsync() => network.DisposeAsync();
    }
}
