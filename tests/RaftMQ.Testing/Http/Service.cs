using System.Net;
using System.Net.Http.Headers;
using System.Text;
using Microsoft.Extensions.Logging.Abstractions;
using RaftMQ.Broker;
using RaftMQ.Broker.Security;
using RaftMQ.Contracts;
using RaftMQ.Http;
using RaftMQ.Http.Connections;
using RaftMQ.Node;
using RaftMQ.Queues;
using RaftMQ.Replica;
using RaftMQ.Server.Configuration;
using RaftMQ.Server.Hosting;
using RaftMQ.Testing.Requests;

namespace RaftMQ.Testing.Http;

/// <summary>The course API on a real port of this machine, with a fake node behind it.</summary>
internal sealed class Service : IAsyncDisposable
{
    private readonly ClientListener _listener;
    private readonly HttpClient _client;
    private readonly IDisposable _metrics;

    private Service(FakeNode node, ClientConnections connections, ClientListener listener, IDisposable metrics)
    {
        _metrics = metrics;
        Node = node;
        Connections = connections;
        _listener = listener;
        _client = new HttpClient(new SocketsHttpHandler { AllowAutoRedirect = false }) { BaseAddress = listener.Address };
    }

    public static readonly EngineLimits SmallLimits = new()
    {
        MaxQueues = 4,
        MaxMessageBytes = BadRequestTable.MaxMessageBytes,
        MaxMessages = 5,
        MaxBytes = 100_000,
    };

    public FakeNode Node { get; }

    public required HttpService Api { get; init; }

    public MessageBroker Broker => Api.Access;

    public ClientConnections Connections { get; }

    public IPEndPoint Address => new(IPAddress.Loopback, _listener.Address.Port);

    public static Task<Service> StartAsync(EngineLimits? limits = null, HttpOptions? http = null) =>
        StartAsync(limits, http, CreateBroker);

    public static MessageBroker CreateBroker(FakeNode node, NodeOptions options) =>
        new(node, new AccessOptions(), NullLogger.Instance) { Configuration = options };

    public static async Task<Service> StartAsync(
        EngineLimits? limits, HttpOptions? http, Func<FakeNode, NodeOptions, MessageBroker> broker, uint id = 1)
    {
        limits ??= SmallLimits;
        var node = new FakeNode(limits);
        var options = new NodeOptions
        {
            Node = new(id),
            Members = [],
            Replica = ReplicaOptions.Default with { Limits = limits, MemoryBudgetBytes = 7_000_000 },
        };
        var connections = new ClientConnections(http ?? new HttpOptions());
        var api = new HttpService(broker(node, options), connections);
        ClientListener listener = await ClientListener.StartAsync(
            [new Listener(ListenerKind.Client, new IPEndPoint(IPAddress.Loopback, 0))],
            connections, app => HttpApi.Use(app, api, NullLogger.Instance),
            NullLoggerFactory.Instance);
        return new Service(node, connections, listener, api.Access.StartMetrics(withRabbitMqNames: true)) { Api = api };
    }

    /// <summary>Logs in with each request from now on, for example with "guest:guest".</summary>
    public string Login
    {
        set => _client.DefaultRequestHeaders.Authorization =
            new AuthenticationHeaderValue("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes(value)));
    }

    /// <summary>The header Authorization of each request from now on; null for none.</summary>
    public AuthenticationHeaderValue? Authorization
    {
        set => _client.DefaultRequestHeaders.Authorization = value;
    }

    public Task<Reply> PutTopic(string json, string? key = null) => Send(HttpMethod.Put, "/topic", json, key);

    public Task<Reply> PutMessage(string json, string? key = null) => Send(HttpMethod.Put, "/message", json, key);

    public Task<Reply> Put(string path, string? json = null, string? key = null) => Send(HttpMethod.Put, path, json, key);

    public Task<Reply> Patch(string path, string? json = null, string? key = null) => Send(HttpMethod.Patch, path, json, key);

    public Task<Reply> Post(string path, string? json = null, string? key = null) => Send(HttpMethod.Post, path, json, key);

    public Task<Reply> Get(string path, string? key = null) => Send(HttpMethod.Get, path, null, key);

    public Task<Reply> Delete(string path) => Send(HttpMethod.Delete, path);

    /// <summary>Receives up to ten messages of a queue.</summary>
    public async Task<string?[]> BodiesOf(string queue)
    {
        Reply received = await Post(queue + "/receive", """{"maxMessages":10}""");
        return [.. received.Json.GetProperty("messages").EnumerateArray()
            .Select(message => message.GetProperty("body").GetString())];
    }

    public async Task<Reply> Send(
        HttpMethod method,
        string path,
        string? json = null,
        string? key = null,
        CancellationToken cancellation = default)
    {
        using var request = new HttpRequestMessage(method, path);
        if (json is not null)
        {
            request.Content = new StringContent(json, Encoding.UTF8, "application/json");
        }

        if (key is not null)
        {
            request.Headers.Add(HeaderNames.IdempotencyKey, key);
        }

        // An event stream does not end by itself.
        bool isStream = path.StartsWith("/v1/events", StringComparison.Ordinal);
        HttpCompletionOption until = isStream ? HttpCompletionOption.ResponseHeadersRead : default;
        using HttpResponseMessage response = await _client.SendAsync(request, until, cancellation);
        string body = isStream && response.IsSuccessStatusCode ? "" : await response.Content.ReadAsStringAsync(cancellation);
        return new Reply((int)response.StatusCode, body, Headers(response));
    }

    /// <summary>Opens an event stream.</summary>
    public async Task<EventReader> Listen(string query = "") => new(await _client.GetStreamAsync("/v1/events" + query));

    public async ValueTask DisposeAsync()
    {
        _client.Dispose();
        _metrics.Dispose();
        await _listener.StopAsync(TimeSpan.FromSeconds(1));
        await _listener.DisposeAsync();
    }

    private static Dictionary<string, string> Headers(HttpResponseMessage response) =>
        response
            .Headers.Concat(response.Content.Headers)
            .ToDictionary(field => field.Key, field => string.Join(", ", field.Value), StringComparer.OrdinalIgnoreCase);
}
