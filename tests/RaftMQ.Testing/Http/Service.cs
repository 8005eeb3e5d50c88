using System.Net;
using System.Net.Http.Headers;
using System.Text;
using RaftMQ.Broker;
using RaftMQ.Broker.Security;
using RaftMQ.Contracts;
using RaftMQ.Http;
using RaftMQ.Http.Connections;
using RaftMQ.Monitoring;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Limits;
using RaftMQ.Replica.Requests;
using RaftMQ.Testing.InProcess;
using RaftMQ.Testing.Requests;

namespace RaftMQ.Testing.Http;

/// <summary>The HTTP API of one node of a <see cref="TestCluster"/>, with a client for it.</summary>
internal sealed class Service(TestCluster cluster, uint node = 1) : IAsyncDisposable
{
    private readonly HttpClient _client =
        new(new SocketsHttpHandler { AllowAutoRedirect = false, ResponseDrainTimeout = TimeSpan.Zero })
        {
            BaseAddress = cluster.Urls[node - 1],
            Timeout = Eventually.Patience,
        };

    public const long MemoryBudgetBytes = 700_000_000;

    public const long ClientBytes = 256 * 1024 * 1024;

    public static readonly EngineLimits SmallLimits = new()
    {
        MaxQueues = 4,
        MaxMessageBytes = BadRequestTable.MaxMessageBytes,
        MaxMessages = 5,
        MaxBytes = 100_000,
    };

    public TestCluster Cluster => cluster;

    public FaultyNode Node => cluster.NodeOf(node);

    public HttpService Api => cluster.HostOf(node).Http;

    public MessageBroker Broker => Api.Access;

    /// <summary>The memory of the messages that were received and are not sent yet.</summary>
    public long ReceivedBytes => Broker.Memory.BytesOf(RaftMQ.Node.Limits.MemoryUse.Outgoing);

    public NodeMonitor Monitor => Api.Monitor;

    public ClientConnections Connections => Api.Connections;

    public IPEndPoint Address => new(IPAddress.Loopback, _client.BaseAddress!.Port);

    /// <summary>Starts a cluster of one node. Its log time stands still, except for <see cref="SkipTimeAsync"/>.</summary>
    /// <param name="limits">Null for <see cref="SmallLimits"/>.</param>
    public static async Task<Service> StartAsync(
        EngineLimits? limits = null, HttpOptions? http = null, AccessOptions? access = null, long clientBytes = ClientBytes)
    {
        TestCluster cluster = await StartClusterAsync(1, limits ?? SmallLimits, http, access, clientBytes);
        cluster.FreezeLogTime();
        return new Service(cluster);
    }

    /// <summary>Starts nodes with a long election timeout. So node 1 stays the leader, even on a busy machine.</summary>
    public static async Task<TestCluster> StartClusterAsync(
        int nodes, EngineLimits limits, HttpOptions? http = null, AccessOptions? access = null, long clientBytes = ClientBytes)
    {
        TestCluster cluster = await TestCluster.StartWithAsync(nodes, plan => plan with
        {
            Node = plan.Node with
            {
                ClientBytes = clientBytes,
                Replica = plan.Node.Replica with
                {
                    Limits = limits,
                    MemoryBudgetBytes = Math.Min(limits.MaxMemoryBytes, MemoryBudgetBytes),
                    Raft = plan.Node.Replica.Raft with { ElectionTimeoutTicks = plan.Node.Replica.Raft.TicksOf(3_000) },
                },
            },
            Http = http ?? new HttpOptions(),
            Access = access ?? plan.Access,
            MetricsEnabled = true,
            RabbitMqMetrics = true,
        });

        // A node opens its run with its first request, and the leader sets the memory limit. Both write entries of their own.
        await TestCluster.EventuallyAsync(() => cluster.QueuesOf(1).Status.Limits?.MaxMemoryBytes <= MemoryBudgetBytes);
        await cluster.QueuesOf(1).SubmitAsync(QueueRequest.Of(new SetPrefetch(1, 1)), null, default);
        return cluster;
    }

    /// <inheritdoc cref="TestCluster.SkipTimeAsync"/>
    public Task SkipTimeAsync(long milliseconds) => cluster.SkipTimeAsync(milliseconds);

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
        bool isStream = path.StartsWith("/v1/events", StringComparison.Ordinal)
            || path.Split('?')[0].EndsWith("/tail", StringComparison.Ordinal);
        HttpCompletionOption until = isStream ? HttpCompletionOption.ResponseHeadersRead : default;
        using HttpResponseMessage response = await _client.SendAsync(request, until, cancellation);
        string body = isStream && response.IsSuccessStatusCode ? "" : await response.Content.ReadAsStringAsync(cancellation);
        return new Reply((int)response.StatusCode, body, Headers(response));
    }

    /// <summary>Opens an event stream.</summary>
    public async Task<EventReader> Listen(string query = "") => new(await _client.GetStreamAsync("/v1/events" + query));

    /// <summary>Opens a tail. It shows all later publishes.</summary>
    public async Task<EventReader> Tail(string exchange, string query = "") =>
        new(await _client.GetStreamAsync($"/v1/exchanges/{exchange}/tail{query}"));

    public async ValueTask DisposeAsync()
    {
        _client.Dispose();
        await cluster.DisposeAsync();
    }

    private static Dictionary<string, string> Headers(HttpResponseMessage response) =>
        response
            .Headers.Concat(response.Content.Headers)
            .ToDictionary(field => field.Key, field => string.Join(", ", field.Value), StringComparer.OrdinalIgnoreCase);
}
