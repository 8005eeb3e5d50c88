using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using RabbitMQ.Client;
using RaftMQ.Amqp;
using RaftMQ.Amqp.Connections;
using RaftMQ.Broker;
using RaftMQ.Broker.Security;
using RaftMQ.Consensus;
using RaftMQ.Node;
using RaftMQ.Queues;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Operations;
using RaftMQ.Replica.Peers;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Testing.InProcess;

/// <summary>Nodes within this process, each with an AMQP port.</summary>
public sealed class AmqpCluster : IAsyncDisposable
{
    private readonly TestCluster _nodes;
    private readonly Dictionary<uint, WebApplication> _ports = [];
    private readonly Dictionary<uint, AmqpHandler> _handlers = [];

    private AmqpCluster(TestCluster nodes) => _nodes = nodes;

    /// <summary>The log of all listeners.</summary>
    public RecordedLog Logs { get; } = new();

    /// <summary>Records and disturbs the requests of the last node.</summary>
    public NodeQueues Queues { get; private set; } = null!;

    /// <summary>The broker of the last node.</summary>
    public MessageBroker Broker { get; private set; } = null!;

    public IEnumerable<uint> Nodes => _ports.Keys;

    /// <summary>The node that leads, if any.</summary>
    public uint? Leader => _nodes.Leader;

    /// <summary>The connections of all nodes.</summary>
    public ClientDirectory Clients { get; } = new();

    /// <summary>The remote address that new connections report; null for the real address.</summary>
    public System.Net.EndPoint? ClientAddress { get; set; }

    public static async Task<AmqpCluster> StartAsync(
        int nodes = 1, Func<NodeOptions, NodeOptions>? configure = null, Func<AmqpOptions, AmqpOptions>? limits = null,
        AccessOptions? access = null, Func<uint, IQueueService, MessageBroker>? broker = null)
    {
        // Some tests send messages that are larger than the usual entries of a test cluster.
        configure ??= options => options;
        var cluster = new AmqpCluster(new TestCluster(nodes, options =>
            configure(options with { Wal = options.Wal with { MaxPayloadBytes = 2 * BatchWriter.DefaultMaxBytes } })));
        await cluster._nodes.StartAllAsync();
        foreach (uint id in cluster._nodes.Ids)
        {
            await cluster.ListenAsync(id, limits ?? (options => options), access ?? new() { PasswordIterations = 1 }, broker);
        }

        return cluster;
    }

    /// <summary>Connects the stock client.</summary>
    public Task<IConnection> ConnectAsync(uint node = 1, string virtualHost = "/") => new ConnectionFactory
    {
        VirtualHost = virtualHost,
        HostName = "127.0.0.1",
        Port = PortOf(node),
        AutomaticRecoveryEnabled = false,
    }.CreateConnectionAsync();

    /// <summary>The counted memory of the connections of the first node, in bytes.</summary>
    public long MemoryBytes => _handlers[1].MemoryBytes;

    /// <summary>The memory of the paused publishes of the first node, in bytes.</summary>
    public long PausedBytes => _handlers[1].PausedBytes;

    /// <summary>Drains the AMQP connections of a node.</summary>
    public Task StopListeningAsync(uint node, TimeSpan time) => _handlers[node].StopAsync(time);

    /// <summary>Stops a node without a transfer of its leadership.</summary>
    public Task StopNodeAsync(uint node) => _nodes.StopAsync(node, handOver: false);

    /// <summary>Reports a running follower as dead to the other nodes, until its run ends.</summary>
    public async Task EndRunOfAsync(uint follower)
    {
        RaftNode leader = _nodes[Leader!.Value];
        List<IPeerEvents> others = [.. _nodes.Ids.Where(id => id != follower).Select(id => _nodes[id])];
        NodeStatus status = _nodes[follower].Status;
        uint? LiveRun() => leader.ReadAsync(state => state.LastRunOf(follower), default).AsTask().Result.Value
            is { HasEnded: false } run ? run.Id : null;
        uint? before = LiveRun();
        others.ForEach(links => links.OnLinkDown(status.Identity.Server));
        others.ForEach(links => links.OnProcessEnded(status.Identity.Server));
        await TestCluster.EventuallyAsync(() => LiveRun() != before);
        others.ForEach(links => links.OnLinkUp(status.Identity.Server, status.Understands));
    }

    /// <summary>Selects the outgoing peer messages that a node drops; null for none.</summary>
    public void Lose(uint node, Func<PeerMessage, bool>? lost) => _nodes.NetworkOf(node).Loses = lost;

    /// <summary>A node as other protocols see it.</summary>
    public IQueueService QueuesOf(uint node) => _nodes[node];

    /// <summary>Creates a virtual host.</summary>
    public async Task CreateHostAsync(string name)
    {
        QueueRequest create = QueueRequest.Of(new CreateVirtualHost(Utf8Text.Of(name)));
        (await _nodes[1].SubmitAsync(create, default)).Outcome.ShouldBe(RequestOutcome.Replied);
    }

    public int PortOf(uint node) => new Uri(
        _ports[node].Services.GetRequiredService<IServer>().Features.Get<IServerAddressesFeature>()!.Addresses.First()).Port;

    public async ValueTask DisposeAsync()
    {
        foreach (WebApplication port in _ports.Values)
        {
            await port.DisposeAsync();
        }

        await _nodes.DisposeAsync();
    }

    private async Task ListenAsync(
        uint id, Func<AmqpOptions, AmqpOptions> limits, AccessOptions access, Func<uint, IQueueService, MessageBroker>? broker)
    {
        Queues = new NodeQueues(_nodes[id]);
        Broker = broker?.Invoke(id, Queues) ?? new MessageBroker(Queues, access, NullLogger.Instance) { Clients = Clients };
        var handler = new AmqpHandler(Broker, limits(new AmqpOptions { NodeName = $"{new NodeId(id)}" }), Logs);
        _handlers.Add(id, handler);
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.UseSockets(transport => transport.UnsafePreferInlineScheduling = true);
        builder.Services.RemoveAll<IConnectionListenerFactory>().AddSingleton(
            services => handler.ListenWhileServing(ActivatorUtilities.CreateInstance<SocketTransportFactory>(services)));
        builder.WebHost.ConfigureKestrel(kestrel =>
            kestrel.Listen(System.Net.IPAddress.Loopback, 0, listen => listen.Use(handler.LimitHandshakes).Run(connection =>
            {
                connection.RemoteEndPoint = ClientAddress ?? connection.RemoteEndPoint;
                return handler.OnConnectedAsync(connection);
            })));
        WebApplication port = builder.Build();
        await port.StartAsync();
        _ports.Add(id, port);
    }
}
