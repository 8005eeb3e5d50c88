using System.Net.Http.Json;
using System.Text.Json;
using RabbitMQ.Client;
using RaftMQ.Cluster.Tests;
using RaftMQ.Server.Tests.Commands;

namespace RaftMQ.Browser.Tests.WebConsole;

/// <summary>
/// Three processes of <c>raftmq serve</c>, and the configuration of two more that can join. Only
/// node 1 has the guest, so the console of the others asks for a login.
/// </summary>
public sealed class ConsoleCluster : IDisposable
{
    public const string Password = "correct horse";

    private const int MaxNodes = 5;

    private readonly HttpClient _http = new();
    private readonly int[] _ports = FreePorts.Take(3 * MaxNodes);
    private readonly Dictionary<int, RaftMqProcess> _processes = [];

    /// <summary>A temporary folder.</summary>
    public string Folder { get; } = Directory.CreateTempSubdirectory("raftmq-console-").FullName;

    /// <summary>How long requests wait for a leader, from the next start on.</summary>
    public int LeaderWaitMs { get; set; } = 10_000;

    public string Client(int node) => $"127.0.0.1:{_ports[node - 1]}";

    public string Peer(int node) => $"127.0.0.1:{_ports[MaxNodes + node - 1]}";

    public string Url(int node) => $"http://{Client(node)}";

    public async Task StartAsync()
    {
        int[] nodes = [1, 2, 3];
        Array.ForEach(nodes, Start);
        await Task.WhenAll(nodes.Select(UntilReadyAsync));
    }

    public void Start(int node)
    {
        int[] members = node <= 3 ? [1, 2, 3] : [node];
        var configuration = new Dictionary<string, object>
        {
            ["nodeId"] = node,
            ["dataFolder"] = Path.Combine(Folder, $"data{node}"),
            ["members"] = members.Select(id => new { node = id, client = Client(id), peer = Peer(id) }),
            ["amqpListen"] = $"127.0.0.1:{AmqpPort(node)}",
            ["limits"] = new { maxQueues = 20_000 },
            ["security"] = new { guest = node == 1 ? "loopback" : "off" },

            // A browser on a busy machine must not cause an election.
            ["timeouts"] = new { electionMs = 2_500, leaderWaitMs = LeaderWaitMs, requestMs = 15_000 },
        };
        if (node > 3)
        {
            configuration["join"] = Url(1);
        }

        string file = Path.Combine(Folder, $"node{node}.json");
        File.WriteAllText(file, JsonSerializer.Serialize(configuration));
        _processes.GetValueOrDefault(node)?.Dispose();
        _processes[node] = RaftMqProcess.Start("serve", "--config", file);
    }

    public void Kill(int node) => _processes[node].Kill();

    public void Pause(int node) => Signals.Pause(_processes[node].Process);

    public void Resume(int node) => Signals.Resume(_processes[node].Process);

    /// <summary>Sends a request to node 1 as the guest. It must succeed.</summary>
    /// <param name="request">The method and the path.</param>
    /// <param name="body">The JSON, or null.</param>
    public async Task<JsonElement> SendAsync(string request, object? body = null)
    {
        string[] parts = request.Split(' ', 2);
        using var message = new HttpRequestMessage(new HttpMethod(parts[0]), Url(1) + parts[1]);
        message.Content = body is null ? null : JsonContent.Create(body);
        using HttpResponseMessage response = await _http.SendAsync(message);
        string answer = await response.Content.ReadAsStringAsync();
        response.IsSuccessStatusCode.ShouldBeTrue($"{request}: {answer}");
        return JsonElement.Parse(answer);
    }

    /// <summary>A number in the answer to a GET.</summary>
    public async Task<long> NumberAsync(string path, string field) =>
        (await SendAsync($"GET {path}")).GetProperty(field).GetInt64();

    public Task AddUserAsync(string name, string role) => SendAsync($"PUT /v1/users/{name}", new { password = Password, role });

    public Task PublishAsync(string queue, params string[] bodies) => SendAsync(
        $"POST /v1/queues/{Uri.EscapeDataString(queue)}/messages", new { messages = bodies.Select(body => new { body }) });

    /// <summary>Receives the next message, and settles it with this outcome.</summary>
    public async Task SettleNextAsync(string queue, string outcome)
    {
        string path = $"/v1/queues/{Uri.EscapeDataString(queue)}";
        JsonElement receipt = (await SendAsync($"POST {path}/receive")).GetProperty("messages")[0].GetProperty("receipt");
        await SendAsync($"POST {path}/settle", new { outcome, receipts = new[] { receipt } });
    }

    /// <summary>Connects with AMQP. Other nodes than the first need a user.</summary>
    public Task<IConnection> ConnectAsync(string name, int node = 1, string? user = null) => new ConnectionFactory
    {
        HostName = "127.0.0.1",
        Port = AmqpPort(node),
        UserName = user ?? "guest",
        Password = user is null ? "guest" : Password,
        AutomaticRecoveryEnabled = false,
    }.CreateConnectionAsync(name);

    public void Dispose()
    {
        _processes.Values.ToList().ForEach(process => process.Dispose());
        _http.Dispose();
        Directory.Delete(Folder, recursive: true);
    }

    private int AmqpPort(int node) => _ports[(2 * MaxNodes) + node - 1];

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
        () => _processes[node].Output);
}
