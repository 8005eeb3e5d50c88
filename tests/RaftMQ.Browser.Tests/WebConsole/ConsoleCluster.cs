using System.Text.Json;
using RabbitMQ.Client;

namespace RaftMQ.Browser.Tests.WebConsole;

/// <summary>
/// Three processes of <c>raftmq serve</c>, and the configuration of two more that can join. Only node 1 has the guest, so the
/// console of the others asks for a login.
/// </summary>
public sealed class ConsoleCluster : IDisposable
{
    public const string Password = "correct horse";

    private const int InitialMembers = 3;
    private const int MaxNodes = 5;

    private readonly HttpClient _http = new();

    public ConsoleCluster()
    {
        Machine[] machines = [.. Machine.OnLoopback(MaxNodes).Select((machine, i) => machine with
        {
            Amqp = FreePorts.TakeAddress(),
            Mqtt = FreePorts.TakeAddress(),
            Environment = new Dictionary<string, string> { ["RAFTMQ_SECURITY_GUEST"] = i == 0 ? "anywhere" : "off" },
        })];

        // A browser on a busy machine must not cause an election.
        Serve = new ServeCluster(
            MaxNodes, new { maxQueues = 20_000 }, initialMembers: InitialMembers, machines: machines,
            timeouts: ServeCluster.LongTimeouts);
    }

    public ServeCluster Serve { get; }

    public string Client(int node) => Serve.MachineOf(node).Client.ToString();

    public string Peer(int node) => Serve.MachineOf(node).Peer.ToString();

    public string Url(int node) => $"http://{Client(node)}";

    public Task StartAsync() => Task.WhenAll(Enumerable.Range(1, InitialMembers).Select(node =>
    {
        Serve.Start(node);
        return UntilReadyAsync(node);
    }));

    /// <summary>Sends a request to node 1 as the guest. The request must succeed.</summary>
    /// <param name="request">The method and the path.</param>
    /// <param name="body">The JSON, or null.</param>
    public async Task<JsonElement> SendAsync(string request, object? body = null)
    {
        string[] parts = request.Split(' ', 2);
        using var message = new HttpRequestMessage(new HttpMethod(parts[0]), Url(1) + parts[1]);
        message.Headers.Authorization = new("Basic", Convert.ToBase64String("guest:guest"u8));
        message.Content = body is null ? null : JsonContent.Create(body);
        using HttpResponseMessage response = await _http.SendAsync(message);
        string reply = await response.Content.ReadAsStringAsync();
        response.IsSuccessStatusCode.ShouldBeTrue($"{request}: {reply}");
        return JsonElement.Parse(reply is "" ? "{}" : reply);
    }

    /// <summary>A number in the response to a GET.</summary>
    public async Task<long> NumberAsync(string path, string field) =>
        (await SendAsync($"GET {path}")).GetProperty(field).GetInt64();

    /// <summary>A user without a role gets the tag management, so that it sees the pages whose actions it may not use.</summary>
    public Task AddUserAsync(string name, string role) => role == "none"
        ? SendAsync($"PUT /api/users/{name}", new { password = Password, tags = "management" })
        : SendAsync($"PUT /v1/users/{name}", new { password = Password, role });

    public Task PublishAsync(string queue, params string[] bodies) => SendAsync(
        $"POST /v1/queues/{Uri.EscapeDataString(queue)}/messages", new { messages = bodies.Select(body => new { body }) });

    /// <summary>Receives the next message, and settles it with this outcome.</summary>
    public async Task SettleNextAsync(string queue, string outcome, string vhost = "%2F", object? notes = null)
    {
        string path = $"/v1/queues/{Uri.EscapeDataString(queue)}";
        JsonElement receipt = (await SendAsync($"POST {path}/receive?vhost={vhost}"))
            .GetProperty("messages")[0].GetProperty("receipt");
        JsonElement[] receipts = [receipt];
        await SendAsync(
            $"POST {path}/settle?vhost={vhost}", notes is null ? new { outcome, receipts } : new { outcome, receipts, notes });
    }

    /// <summary>Connects with AMQP. All nodes except node 1 need a user.</summary>
    public Task<IConnection> ConnectAsync(string name, int node = 1, string? user = null) => new ConnectionFactory
    {
        HostName = "127.0.0.1",
        Port = Serve.MachineOf(node).Amqp!.Port,
        UserName = user ?? "guest",
        Password = user is null ? "guest" : Password,
        AutomaticRecoveryEnabled = false,
    }.CreateConnectionAsync(name);

    public void Dispose()
    {
        Serve.Dispose();
        _http.Dispose();
    }

    private Task UntilReadyAsync(int node) => Eventually.TrueAsync(
        async () =>
        {
            try
            {
                using HttpResponseMessage response = await _http.GetAsync($"{Url(node)}/healthz/ready");
                return response.IsSuccessStatusCode;
            }
            catch (HttpRequestException)
            {
                return false;
            }
        },
        Serve.Outputs);
}
