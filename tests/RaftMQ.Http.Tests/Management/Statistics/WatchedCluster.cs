using System.Net;
using System.Text.Json;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using RabbitMQ.Client;
using RabbitMQ.Client.Events;
using RaftMQ.Broker;
using RaftMQ.Broker.Security;
using RaftMQ.Http.Connections;
using RaftMQ.Node;
using RaftMQ.Server.Configuration;
using RaftMQ.Server.Hosting;
using RaftMQ.Testing.InProcess;

namespace RaftMQ.Http.Tests.Management.Statistics;

/// <summary>Three real nodes in this process, each with AMQP and HTTP. The test decides when they take samples.</summary>
internal sealed class WatchedCluster : IAsyncDisposable
{
    private readonly FakeTimeProvider _clock = new(DateTimeOffset.UtcNow);
    private readonly Dictionary<uint, (MessageBroker Broker, IQueueService Queues)> _nodes = [];
    private readonly Dictionary<uint, ClientListener> _ports = [];
    private readonly List<IDisposable> _metrics = [];
    private readonly List<IConnection> _connections = [];
    private readonly HttpClient _client = new() { DefaultRequestHeaders = { Authorization = new("Basic", "Z3Vlc3Q6Z3Vlc3Q=") } };
    private AmqpCluster _amqp = null!;

    /// <summary>The node whose replies never reach the others; 0 for none.</summary>
    public uint Hanging { get; set; }

    /// <summary>How many questions went from one node to another.</summary>
    public int Questions { get; private set; }

    public static async Task<WatchedCluster> StartAsync()
    {
        var cluster = new WatchedCluster();
        cluster._amqp = await AmqpCluster.StartAsync(3, broker: cluster.AddBroker);
        foreach ((uint id, (MessageBroker broker, _)) in cluster._nodes)
        {
            var connections = new ClientConnections(new HttpOptions());
            var api = new HttpService(broker, connections);
            cluster._ports[id] = await ClientListener.StartAsync(
                [new Listener(ListenerKind.Client, new IPEndPoint(IPAddress.Loopback, 0))], connections,
                app => HttpApi.Use(app, api, NullLogger.Instance), NullLoggerFactory.Instance);
        }

        return cluster;
    }

    /// <summary>Opens a connection to a node, with one channel that has confirms.</summary>
    public async Task<IChannel> OpenAsync(uint node)
    {
        _connections.Add(await _amqp.ConnectAsync(node));
        return await _connections[^1].CreateChannelAsync(new CreateChannelOptions(true, true));
    }

    public static Task<string> ConsumeAsync(
        IChannel channel, string queue, string tag, bool autoAck = false, Dictionary<string, object?>? arguments = null) =>
        channel.BasicConsumeAsync(queue, autoAck, tag, arguments, new AsyncEventingBasicConsumer(channel));

    /// <summary>Lets every node take a sample of the current state, and then lets five seconds pass.</summary>
    public async Task SampleAsync()
    {
        foreach ((MessageBroker broker, IQueueService queues) in _nodes.Values)
        {
            await queues.ReadAsync(_ => true, default);
            await Eventually.TrueAsync(broker.History.SampleAsync, () => "the node takes no sample");
        }

        _clock.Advance(TimeSpan.FromSeconds(5));
    }

    public async Task<JsonElement> GetAsync(uint node, string path)
    {
        Reply reply = await SendAsync(node, HttpMethod.Get, path);
        reply.Status.ShouldBe(200, reply.Body);
        return reply.Json;
    }

    public async Task<Reply> SendAsync(uint node, HttpMethod method, string path)
    {
        using var request = new HttpRequestMessage(method, new Uri(_ports[node].Address, path));
        using HttpResponseMessage response = await _client.SendAsync(request);
        return new Reply(
            (int)response.StatusCode, await response.Content.ReadAsStringAsync(),
            response.Headers.ToDictionary(field => field.Key, field => string.Join(", ", field.Value)));
    }

    public async ValueTask DisposeAsync()
    {
        _client.Dispose();
        _metrics.ForEach(metrics => metrics.Dispose());
        await Task.WhenAll(_connections.Select(connection => connection.DisposeAsync().AsTask()));
        foreach (ClientListener port in _ports.Values)
        {
            await port.StopAsync(TimeSpan.FromSeconds(1));
            await port.DisposeAsync();
        }

        await _amqp.DisposeAsync();
    }

    private MessageBroker AddBroker(uint id, IQueueService queues)
    {
        var broker = new MessageBroker(queues, new AccessOptions(), NullLogger.Instance, _clock)
        {
            Configuration = new NodeOptions { Node = new(id), Members = [] },
        };
        broker.Peers.Connect(async (node, question, _) =>
        {
            Questions++;
            return node.Value == Hanging ? ReadOnlyMemory<byte>.Empty
                : await _nodes[node.Value].Broker.Peers.RespondAsync(question);
        });
        _metrics.Add(broker.StartMetrics(withRabbitMqNames: true));
        _nodes[id] = (broker, queues);
        return broker;
    }
}

internal static class JsonPaths
{
    /// <summary>The values at some paths such as <c>queue.name</c>, separated by spaces. A missing value is "-".</summary>
    public static string Show(this JsonElement json, params string[] paths) =>
        string.Join(' ', paths.Select(path => json.At(path)?.ToString() ?? "-"));

    public static JsonElement? At(this JsonElement json, string path) => path.Split('.').Aggregate(
        (JsonElement?)json, (at, step) => at?.TryGetProperty(step, out JsonElement next) == true ? next : null);
}
