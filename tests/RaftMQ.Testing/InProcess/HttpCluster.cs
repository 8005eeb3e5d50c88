using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging.Abstractions;
using RaftMQ.Broker;
using RaftMQ.Broker.Security;
using RaftMQ.Http;
using RaftMQ.Http.Connections;
using RaftMQ.Server.Configuration;
using RaftMQ.Server.Hosting;

namespace RaftMQ.Testing.InProcess;

/// <summary>Nodes within this process, each with an HTTP port.</summary>
public sealed class HttpCluster : IAsyncDisposable
{
    private readonly TestCluster _nodes;
    private readonly Dictionary<uint, ClientListener> _ports = [];

    private HttpCluster(TestCluster nodes) => _nodes = nodes;

    /// <summary>The winner of the first election. On a busy machine, another node may lead later.</summary>
    public uint FirstLeader { get; private set; }

    /// <summary>The addresses of the running nodes, beginning with <see cref="FirstLeader"/>.</summary>
    public Uri[] Urls =>
    [
        .. _ports.OrderBy(port => port.Key != FirstLeader)
            .Select(port => new Uri($"http://127.0.0.1:{port.Value.Address.Port}")),
    ];

    /// <summary>Runs around each request, to disturb it.</summary>
    public Func<HttpContext, RequestDelegate, Task> Intercept { get; set; } = (context, next) => next(context);

    public static async Task<HttpCluster> StartAsync(int nodes = 1)
    {
        var cluster = new HttpCluster(new TestCluster(nodes));
        cluster.FirstLeader = await cluster._nodes.StartAllAsync();
        foreach (uint id in cluster._nodes.Ids)
        {
            await cluster.ListenAsync(id);
        }

        return cluster;
    }

    /// <summary>Closes the port of a node, and stops the node without a transfer of its leadership.</summary>
    public async Task KillAsync(uint id)
    {
        _ports.Remove(id, out ClientListener? port);
        await port!.StopAsync(TimeSpan.Zero);
        await port.DisposeAsync();
        await _nodes.StopAsync(id, handOver: false);
    }

    public async ValueTask DisposeAsync()
    {
        foreach (uint id in _ports.Keys.ToArray())
        {
            await KillAsync(id);
        }

        await _nodes.DisposeAsync();
    }

    private async Task ListenAsync(uint id)
    {
        var connections = new ClientConnections(new HttpOptions());
        var broker = new MessageBroker(_nodes[id], new AccessOptions { PasswordIterations = 1 }, NullLogger.Instance);
        var api = new HttpService(broker, connections);
        _ports[id] = await ClientListener.StartAsync(
            [new Listener(ListenerKind.Client, new IPEndPoint(IPAddress.Loopback, 0))], connections,
            app =>
            {
                app.Use((HttpContext context, RequestDelegate next) => Intercept(context, next));
                HttpApi.Use(app, api, NullLogger.Instance);
            },
            NullLoggerFactory.Instance);
    }
}
