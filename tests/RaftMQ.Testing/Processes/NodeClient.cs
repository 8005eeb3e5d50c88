using System.Net;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace RaftMQ.Testing.Processes;

/// <summary>A response of the course API.</summary>
public sealed record NodeResponse(HttpStatusCode Status, string Body, string? Reason, ulong Index, string? Leader)
{
    public bool IsDone => Status is HttpStatusCode.OK or HttpStatusCode.Created;

    /// <summary>Whether the node closes the connection after this response.</summary>
    public bool IsLast { get; init; }

    /// <summary>Whether the request was executed. A receive from an empty topic counts as executed.</summary>
    public bool IsServed => IsDone || Reason == "empty";

    public bool MayHaveHappened => Reason == "outcome-unknown";

    public string? Message => IsDone ? JsonElement.Parse(Body).GetProperty("message").GetString() : null;
}

/// <summary>The report of a node about itself.</summary>
public sealed record Report(
    string Role, string Phase, ulong Term, ulong LastLogIndex, ulong AppliedIndex, string StateHash, string Incarnation,
    string Cluster, int? ClusterVersion)
{
    public bool CaughtUp { get; init; }

    public bool AcceptsPublishes { get; init; }

    public long DiskFreeBytes { get; init; }

    public long? AvailableMemoryBytes { get; init; }

    public long LogSyncs { get; init; }

    public IReadOnlyList<LimitLine> Limits { get; init; } = [];

    /// <summary>The used amount of a limit.</summary>
    public long UsedOf(string name) => Limits.Single(limit => limit.Name == name).Used;
}

/// <summary>A limit of a node and its used amount.</summary>
public sealed record LimitLine(string Name, long Used, long? Limit);

/// <summary>What a node knows about the members.</summary>
public sealed record Members(int? Leader, ulong Term, int ElectionTimeoutMs);

/// <summary>A node of a cluster, as its clients see it.</summary>
/// <param name="http">The HTTP client, or null for a shared client.</param>
public sealed class NodeClient(int id, IPEndPoint address, HttpClient? http = null, string scheme = "http")
{
    private static readonly HttpClient Usual = new(
        new SocketsHttpHandler { PooledConnectionIdleTimeout = TimeSpan.FromSeconds(5) })
    { Timeout = TimeSpan.FromSeconds(30) };

    private readonly HttpClient _http = http ?? Usual;

    /// <summary>A node on the loopback interface.</summary>
    public NodeClient(int id, int clientPort)
        : this(id, new IPEndPoint(IPAddress.Loopback, clientPort))
    {
    }

    public int Id { get; } = id;

    public IPEndPoint Address { get; } = address;

    public Uri Url { get; } = new($"{scheme}://{address}");

    public Task<NodeResponse> CreateAsync(string topic, string? key = null) => PutAsync("/topic", new { topic }, key);

    public Task<NodeResponse> PublishAsync(string topic, string message, string? key = null) =>
        PutAsync("/message", new { topic, message }, key);

    public Task<NodeResponse> PopAsync(string topic, string? key = null) =>
        SendAsync(HttpMethod.Get, "/message/" + Uri.EscapeDataString(topic), null, key);

    public Task<NodeResponse> TopicsAsync() => SendAsync(HttpMethod.Get, "/topic", null, null);

    public Task<NodeResponse> StatusAsync() => SendAsync(HttpMethod.Get, "/status", null, null);

    /// <summary>The report of the node, or null if the node does not respond.</summary>
    public Task<Report?> ReportAsync() => AskAsync<Report>("/v1/node");

    /// <summary>What the node knows about the members, or null if the node does not respond.</summary>
    public Task<Members?> MembersAsync() => AskAsync<Members>("/v1/cluster");

    /// <summary>The voters that may be stopped now, as the overview says. None if the node does not respond.</summary>
    public async Task<int[]> SpareNodesAsync() =>
    [
        .. ((await AskAsync<JsonObject>("/v1/overview"))?["reserve"]?.AsArray() ?? [])
            .Where(answer => (bool)answer!["mayStop"]!).Select(answer => (int)answer!["node"]!),
    ];

    /// <summary>The list of queues, or null if the node does not respond.</summary>
    public Task<JsonObject?> QueuesAsync() => AskAsync<JsonObject>("/v1/queues");

    /// <summary>The wall clock of the node, or null if the node does not respond.</summary>
    public async Task<DateTimeOffset?> DateAsync()
    {
        try
        {
            using HttpResponseMessage response = await _http.GetAsync(new Uri(Url, "/status"));
            return response.Headers.Date;
        }
        catch (Exception gone) when (gone is HttpRequestException or OperationCanceledException or IOException)
        {
            return null;
        }
    }

    public async Task<NodeResponse> SendAsync(HttpMethod method, string path, HttpContent? content, string? key)
    {
        using var request = new HttpRequestMessage(method, new Uri(Url, path)) { Content = content };
        if (key is not null)
        {
            request.Headers.Add("Idempotency-Key", key);
        }

        using HttpResponseMessage response = await _http.SendAsync(request);
        return new NodeResponse(
            response.StatusCode,
            await response.Content.ReadAsStringAsync(),
            Header(response, "RaftMQ-Reason"),
            ulong.Parse(Header(response, "RaftMQ-Index") ?? "0", System.Globalization.CultureInfo.InvariantCulture),
            Header(response, "RaftMQ-Leader"))
        { IsLast = response.Headers.ConnectionClose == true };
    }

    private async Task<T?> AskAsync<T>(string path)
        where T : class
    {
        try
        {
            using HttpResponseMessage response = await _http.GetAsync(new Uri(Url, path));
            return await response.Content.ReadFromJsonAsync<T>();
        }
        catch (Exception gone) when (gone is HttpRequestException or OperationCanceledException or IOException)
        {
            return null;
        }
    }

    private async Task<NodeResponse> PutAsync<T>(string path, T body, string? key)
    {
        using var content = JsonContent.Create(body);
        return await SendAsync(HttpMethod.Put, path, content, key);
    }

    private static string? Header(HttpResponseMessage response, string name) =>
        response.Headers.TryGetValues(name, out IEnumerable<string>? values) ? values.Single() : null;
}
