using System.Collections.Concurrent;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using RabbitMQ.Client;
using RaftMQ.Broker;
using RaftMQ.Broker.Cluster;
using RaftMQ.Broker.Security;
using RaftMQ.Connections.Channels;
using RaftMQ.Consensus;
using RaftMQ.Embedded;
using RaftMQ.Node;
using RaftMQ.Node.Limits;
using RaftMQ.Queues;
using RaftMQ.Queues.VirtualHosts;
using RaftMQ.Replica.Peers;
using RaftMQ.Replica.Requests;
using RaftMQ.Server.Hosting;
using RaftMQ.Server.Ports;
using RaftMQ.Storage.Identity;

namespace RaftMQ.Testing.InProcess;

/// <summary>An <see cref="EmbeddedBroker"/> whose inner parts a test can watch and disturb. Node 1 leads at the start.</summary>
public sealed class TestCluster : IAsyncDisposable, ILoggerFactory
{
    private static readonly TimeSpan SlowReply = TimeSpan.FromSeconds(15);

    private readonly ConcurrentDictionary<uint, FaultyNode> _nodes = [];
    private readonly ConcurrentDictionary<uint, Func<PeerMessage, bool>?> _losses = [];
    private ITimer? _nudges;

    private TestCluster()
    {
    }

    public static TimeSpan Patience { get; } = TimeSpan.FromSeconds(30);

    public EmbeddedBroker Embedded { get; private set; } = null!;

    /// <summary>The clock of heartbeats, timeouts, tokens and rates. It has no effect on Raft or on messages.</summary>
    public TestClock Clock { get; } = new();

    /// <summary>The clock of Raft and of log time.</summary>
    public TestClock NodeClock { get; } = new();

    /// <summary>The log of AMQP and MQTT on all nodes, and all other errors.</summary>
    public RecordedLog Logs { get; } = new();

    public RecordedLog Audit { get; } = new();

    public RecordedLog ClientErrors { get; } = new();

    /// <summary>Runs around each HTTP request, to disturb it.</summary>
    public Func<HttpContext, RequestDelegate, Task> Intercept { get; set; } = (context, next) => next(context);

    public IEnumerable<uint> Nodes => Embedded.Nodes.Select(node => (uint)node.Id);

    /// <summary>The HTTP addresses of all nodes.</summary>
    public Uri[] Urls => [.. Embedded.Nodes.Select(node => node.HttpUri)];

    /// <summary>The node that leads, if any.</summary>
    public uint? Leader => Embedded.Nodes.Where(node => node.Status?.Role == Role.Leader).Select(node => (uint?)node.Id)
        .FirstOrDefault();

    /// <summary>Records and disturbs the requests of the last node.</summary>
    public FaultyNode Node => NodeOf((uint)Embedded.Nodes.Count);

    /// <summary>The AMQP connections of the first node.</summary>
    public ClientDirectory Clients => BrokerOf(1).Clients;

    /// <summary>The counted memory of the connections of the first node, in bytes.</summary>
    public long MemoryBytes => BrokerOf(1).Memory.UsedBytes;

    /// <summary>The memory of the paused publishes of the first node, in bytes.</summary>
    public long PausedBytes => BrokerOf(1).Memory.BytesOf(MemoryUse.Paused);

    public static Task<TestCluster> StartAsync(
        int nodes = 1, Func<NodeOptions, NodeOptions>? configure = null, Func<AmqpOptions, AmqpOptions>? limits = null,
        AccessOptions? access = null) => StartWithAsync(nodes, plan => plan with
        {
            Node = configure?.Invoke(plan.Node) ?? plan.Node,
            Amqp = limits ?? plan.Amqp,
            Access = access ?? plan.Access,
        });

    /// <summary>Starts a node whose AMQP clients begin with a PROXY header, so that they can claim any address.</summary>
    public static Task<TestCluster> StartBehindBalancerAsync() => StartWithAsync(1, plan => plan with
    {
        Balancers = plan.Balancers.Add(Protocol.Amqp, [System.Net.IPNetwork.Parse("127.0.0.1/32")]),
    });

    /// <summary>Waits until a condition is true.</summary>
    public static Task EventuallyAsync(Func<bool> condition) =>
        Eventually.TrueAsync(condition, () => "the condition has not become true", Patience);

    public FaultyNode NodeOf(uint node) => _nodes[node];

    /// <summary>A node without the faults of <see cref="NodeOf"/>.</summary>
    public IQueueService QueuesOf(uint node) => HostOf(node).Node;

    public MessageBroker BrokerOf(uint node) => HostOf(node).Broker;

    public int PortOf(uint node) => Embedded.Nodes[(int)node - 1].AmqpUri.Port;

    /// <summary>Connects the stock client.</summary>
    public Task<IConnection> ConnectAsync(uint node = 1, string virtualHost = "/") => new ConnectionFactory
    {
        VirtualHost = virtualHost,
        HostName = "127.0.0.1",
        Port = PortOf(node),
        AutomaticRecoveryEnabled = false,
    }.CreateConnectionAsync();

    /// <summary>Drains the AMQP connections of a node.</summary>
    public Task StopListeningAsync(uint node, TimeSpan time) =>
        HostOf(node).Protocols.Single(protocol => protocol.Handler.Protocol == Protocol.Amqp.Name).Handler.StopAsync(time);

    /// <inheritdoc cref="EmbeddedNode.KillAsync"/>
    public Task KillAsync(uint node) => Embedded.Nodes[(int)node - 1].KillAsync();

    /// <summary>Moves log time forward by exactly this much, and waits until everything that is due has happened.</summary>
    /// <remarks>Use it after <see cref="FreezeLogTime"/>. Otherwise use <see cref="EmbeddedBroker.AdvanceTimeAsync"/>.</remarks>
    public async Task SkipTimeAsync(long milliseconds) =>
        await Embedded.SkipToAsync(
            (await QueuesOf(1).ReadAsync(state => state.LastTimeMs, default)).Value + milliseconds, default);

    /// <summary>Reports a running follower as dead to the other nodes, until its run ends.</summary>
    public async Task EndRunOfAsync(uint follower)
    {
        IQueueService leader = QueuesOf(Leader!.Value);
        List<IPeerEvents> others = [.. Nodes.Where(id => id != follower).Select(id => HostOf(id).Node)];
        NodeStatus status = QueuesOf(follower).Status;
        (uint Id, ulong Process)? LiveRun() => leader.ReadAsync(state => state.LastRunOf(follower), default).AsTask().Result.Value
            is { HasEnded: false } run ? (run.Id, run.Nonce) : null;
        (uint Id, ulong Process)? before = LiveRun();
        others.ForEach(links => links.OnLinkDown(status.Identity.Server));
        others.ForEach(links => links.OnProcessEnded(status.Identity.Server, before!.Value.Process));
        await EventuallyAsync(() => LiveRun() != before);
        others.ForEach(links => links.OnLinkUp(status.Identity.Server, status.Understands));
    }

    /// <summary>Selects the outgoing peer messages that a node drops; null for none.</summary>
    public void Lose(uint node, Func<PeerMessage, bool>? lost) => _losses[node] = lost;

    public async Task CreateHostAsync(string name)
    {
        QueueRequest create = QueueRequest.Of(new CreateVirtualHost(Utf8Text.Of(name)));
        (await QueuesOf(1).SubmitAsync(create, null, default)).Outcome.ShouldBe(RequestOutcome.Replied);
    }

    /// <summary>
    /// Stops <see cref="NodeClock"/>, and so log time. Only for a single node: followers need the ticks of a leader.
    /// </summary>
    public void FreezeLogTime()
    {
        NodeClock.Freeze();

        // Work that takes several entries continues with each tick. Without ticks, a skip by no time has that effect.
        RaftNode node = HostOf(1).Node;
        _nudges = TimeProvider.System.CreateTimer(_ => node.SkipTime(0), null, TimeSpan.Zero, TimeSpan.FromMilliseconds(20));
    }

    /// <summary>Stops the nodes, and checks that their clients have left no memory in the books.</summary>
    public async ValueTask DisposeAsync()
    {
        _nudges?.Dispose();
        foreach (FaultyNode node in _nodes.Values)
        {
            // Otherwise the sessions would never learn that the node has stopped, and would retry forever.
            node.Prescribed = null;
        }

        ByteBudget[] budgets = [.. Embedded.Nodes.Select(node => node.Host?.Broker.Memory).OfType<ByteBudget>()];
        await Embedded.DisposeAsync();
        foreach (ByteBudget budget in budgets)
        {
            await Eventually.TrueAsync(
                () => budget.IsEmpty,
                () => "a reservation was not disposed: "
                    + string.Join(", ", Enum.GetValues<MemoryUse>().Select(use => $"{use} {budget.BytesOf(use)}")),
                Patience);
        }
    }

    ILogger ILoggerFactory.CreateLogger(string categoryName) => categoryName.Split('.')[^1] switch
    {
        "Audit" => Audit,
        "Clients" => ClientErrors,
        "Amqp" or "Mqtt" => Logs,
        _ => new Errors(Logs),
    };

    void ILoggerFactory.AddProvider(ILoggerProvider provider) => throw new NotSupportedException();

    void IDisposable.Dispose()
    {
    }

    internal static async Task<TestCluster> StartWithAsync(int nodes, Func<NodePlan, NodePlan> configure, string? folder = null)
    {
        var cluster = new TestCluster();
        cluster.Embedded = await EmbeddedBroker.StartAsync(new()
        {
            Nodes = nodes,
            DataFolder = folder,
            LoggerFactory = cluster,
            IdleTimeout = Patience,
            Configure = plan => configure(cluster.Instrumented(plan)),
        });
        while (cluster.Embedded.Leader.Id is var leader and not 1)
        {
            await cluster.QueuesOf((uint)leader).ChangeAsync(new LeadershipTransfer(new NodeId(1)), default);
            await cluster.Embedded.UntilStableAsync(default);
        }

        foreach (uint node in cluster.Nodes)
        {
            cluster.WaitForSlowReplies(node);
        }

        return cluster;
    }

    internal NodeHost HostOf(uint node) => Embedded.Nodes[(int)node - 1].Host!;

    /// <summary>
    /// A node waits about a second for the status of another node, and then leaves that node out. A busy machine must not cause
    /// that. So the usual timeouts apply only while the test drops messages.
    /// </summary>
    private void WaitForSlowReplies(uint node)
    {
        PeerRpcChannel rpc = HostOf(node).Node.Rpc;
        BrokerOf(node).Peers.Send = (to, request, timeout) => rpc.AskAsync(to, request, Drops() ? timeout : timeout + SlowReply);

        bool Drops() => _losses.Values.Any(lost => lost is not null) || Embedded.Nodes.Any(each => each.IsCutOff);
    }

    private NodePlan Instrumented(NodePlan plan) => plan with
    {
        // A busy machine must not make a request time out.
        Node = plan.Node with
        {
            Clock = NodeClock,
            Replica = plan.Node.Replica with { LeaderWaitMilliseconds = 20_000, RequestTimeoutMilliseconds = 20_000 },
        },
        Access = plan.Access with { PasswordCost = HashCost.Fast },
        SamplesRates = false,
        UsePages = app => app.Use((HttpContext context, RequestDelegate next) => Intercept(context, next)),
        WrapNode = node => _nodes[plan.Node.Node.Value] = new FaultyNode(node, Clock),
        WrapNetwork = network => new LossyNetwork(
            plan.WrapNetwork(network), message => _losses.GetValueOrDefault(plan.Node.Node.Value)?.Invoke(message) == true),
    };

    private sealed class Errors(ILogger log) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Error;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
            log.Log(logLevel, eventId, state, exception, formatter);
    }

    private sealed class LossyNetwork(IPeerNetwork network, Func<PeerMessage, bool> loses) : IPeerNetwork
    {
        public void Start(ServerIdentity self, ulong process, SpokenVersions versions, IPeerEvents events) =>
            network.Start(self, process, versions, events);

        public void Identify(ServerIdentity self, ulong process) => network.Identify(self, process);

        public void SetVersions(SpokenVersions versions) => network.SetVersions(versions);

        public void SetPeers(IReadOnlyDictionary<NodeId, string> peers) => network.SetPeers(peers);

        public bool TrySend(PeerMessage message) => loses(message) || network.TrySend(message);

        public ValueTask DisposeAsync() => network.DisposeAsync();
    }
}
