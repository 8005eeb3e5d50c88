using System.Net;
using System.Net.Http.Headers;
using System.Text.Json;
using RaftMQ.Broker;
using RaftMQ.Broker.Problems;
using RaftMQ.Broker.Security;
using RaftMQ.Http.Connections;
using RaftMQ.Monitoring;
using RaftMQ.Queues.Limits;

namespace RaftMQ.Testing.Http;

/// <summary>The HTTP API of a node that has the user admin and no guest.</summary>
internal sealed class SecuredService : IAsyncDisposable
{
    /// <summary>The password of all users.</summary>
    public const string Password = "correct horse";

    public Service Http { get; private set; } = null!;

    public MessageBroker Access => Http.Broker;

    public NodeMonitor Monitor => Http.Monitor;

    /// <summary>The clock of tokens and logins. It stands still until a test advances it.</summary>
    public TestClock Clock => Http.Cluster.Clock;

    /// <summary>The lines of the audit log.</summary>
    public IReadOnlyList<string> Audit => [.. Http.Cluster.Audit.Lines.Select(line => line.Split(": ", 2)[1])];

    /// <summary>Starts the service. Requests log in as admin.</summary>
    public static async Task<SecuredService> StartAsync(
        Func<AccessOptions, AccessOptions>? configure = null, HttpOptions? http = null, long clientBytes = Service.ClientBytes)
    {
        var options = new AccessOptions
        {
            Policy = new() { HasBuiltInGuest = false, Guest = Reach.Nowhere },
            AdminPasswordHash = PasswordHash.Of(Password, HashCost.Fast),
            PasswordCost = HashCost.Fast,
        };
        var secured = new SecuredService
        {
            Http = await Service.StartAsync(new EngineLimits(), http, configure?.Invoke(options) ?? options, clientBytes),
        };
        secured.Clock.Freeze();
        secured.As("admin");
        return secured;
    }

    /// <summary>Requests log in as this user from now on.</summary>
    public Service As(string user, string password = Password)
    {
        Http.Login = $"{user}:{password}";
        return Http;
    }

    /// <summary>Requests have this token from now on; null for no credentials.</summary>
    public Service With(string? token)
    {
        Http.Authorization = token is null ? null : new AuthenticationHeaderValue("Bearer", token);
        return Http;
    }

    public async Task AddUserAsync(string name, string role = "none") =>
        (await As("admin").Put($"/v1/users/{name}", JsonSerializer.Serialize(new { password = Password, role })))
            .Status.ShouldBe(201);

    public async Task PermitAsync(string name, string configure, string write, string read, string host = "%2F") =>
        (await As("admin").Put($"/v1/users/{name}/permissions/{host}", JsonSerializer.Serialize(new { configure, write, read })))
            .Status.ShouldBe(200);

    public async Task<(string Id, string Text)> AddTokenAsync(string user, long expiresInMs = 3_600_000)
    {
        JsonElement token = (await As("admin").Post("/v1/tokens", JsonSerializer.Serialize(new { user, expiresInMs }))).Json;
        return (token.GetProperty("id").GetString()!, token.GetProperty("token").GetString()!);
    }

    /// <summary>Logs in from an address without connecting from there.</summary>
    /// <returns>"ok", or the code of the problem.</returns>
    public async Task<string> TryAsync(string address, string? user, string? secret)
    {
        try
        {
            var credentials = new Credentials(IPAddress.Parse(address)) { User = user, Secret = secret };
            await Access.LogInAsync(credentials, new PlainConnection(CancellationToken.None));
            return "ok";
        }
        catch (ProblemException refused)
        {
            return refused.Problem.Setting ?? refused.Problem.Reason.Token;
        }
    }

    public ValueTask DisposeAsync() => Http.DisposeAsync();
}

/// <summary>The connection of a test that logs in without a protocol.</summary>
internal sealed record PlainConnection(CancellationToken Aborted) : IClientConnection
{
    public string Protocol => "test";

    public object Id => this;
}
