using System.Text.Json;
using System.Text.Json.Serialization;
using RaftMQ.Integration.Tests.Cli;
using RaftMQ.Queues.Limits;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Rules;

/// <summary>
/// A new virtual host for one input of a rule, with clients of all APIs. A path of <c>/v1</c> gets the parameter
/// <c>vhost</c>. In a path of the management API, <c>~</c> stands for the virtual host.
/// </summary>
internal sealed class FreshHost(Service service, string name) : IAsyncDisposable
{
    public const string Guest = "guest:guest";

    private static readonly JsonSerializerOptions WithoutNulls =
        new() { DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull };

    private static readonly string[] PathsWithoutHost = ["/api/", "/v1/users", "/v1/vhosts", "/v1/whoami"];

    private static int _lastNumber;

    public string Name => name;

    /// <summary>Starts a broker with the usual limits. Its log time stands still, so no delay or timeout ends.</summary>
    public static async Task<Service> StartBrokerAsync()
    {
        Service started = await Service.StartAsync(new EngineLimits());
        started.Login = Guest;
        return started;
    }

    /// <param name="definitions">The queues, exchanges and bindings, as in a definitions file.</param>
    public static async Task<FreshHost> CreateAsync(Service service, object? definitions = null)
    {
        // The name needs escaping in a URL.
        var host = new FreshHost(service, $"host+{Interlocked.Increment(ref _lastNumber)}");
        await host.PutAsync("/api/vhosts/~", new { });
        if (definitions is not null)
        {
            await host.PostAsync("/api/definitions/~", definitions);
        }

        return host;
    }

    public static string JsonOf(object value) => JsonSerializer.Serialize(value, WithoutNulls);

    /// <summary>Sends a request that may be refused.</summary>
    public Task<Reply> TryAsync(HttpMethod method, string path, object? body = null, string? key = null)
    {
        string escaped = Uri.EscapeDataString(name);
        string query = PathsWithoutHost.Any(prefix => path.StartsWith(prefix, StringComparison.Ordinal))
            ? ""
            : $"{(path.Contains('?') ? '&' : '?')}vhost={escaped}";
        return service.Send(
            method, path.Replace("/~", $"/{escaped}", StringComparison.Ordinal) + query, body is null ? null : JsonOf(body), key);
    }

    /// <summary>Sends a request that must succeed.</summary>
    public async Task<JsonElement> SendAsync(HttpMethod method, string path, object? body = null)
    {
        Reply reply = await TryAsync(method, path, body);
        Assert.True(reply.Status < 300, $"{method} {path}: {reply.Status} {reply.Body}");
        return reply.Body.Length == 0 ? default : reply.Json;
    }

    public Task<JsonElement> GetAsync(string path) => SendAsync(HttpMethod.Get, path);

    public Task<JsonElement> PutAsync(string path, object body) => SendAsync(HttpMethod.Put, path, body);

    public Task<JsonElement> PostAsync(string path, object? body = null) => SendAsync(HttpMethod.Post, path, body);

    /// <summary>Follows the cursor <c>next</c> to the last page, and returns the items of all pages.</summary>
    /// <param name="path">The path of the list. Its last segment names the list in a response.</param>
    public async Task<List<JsonElement>> JoinPagesAsync(string path, int limit, string query = "")
    {
        List<JsonElement> joined = [];
        HashSet<string> cursors = [];
        string after = "";
        while (true)
        {
            JsonElement page = await GetAsync($"{path}?limit={limit}{query}{after}");
            JsonElement[] items = page.Items(path.Split('/')[^1]);
            items.Length.ShouldBeLessThanOrEqualTo(limit);
            joined.AddRange(items);
            if (page.Text("next") is not { } next)
            {
                return joined;
            }

            cursors.Add(next).ShouldBeTrue($"the cursor {next} comes again");
            after = $"&after={Uri.EscapeDataString(next)}";
        }
    }

    public Task<RawChannel> ConnectAsync(string user = "guest", string password = "guest") =>
        RawChannel.OpenAsync(service.Cluster, name, user, password);

    /// <summary>Runs a command of <c>raftmq</c> with <c>--json</c>, and returns one value for each line.</summary>
    public async Task<JsonElement[]> RunAsync(params string[] arguments)
    {
        (int code, string output, string error) =
            await Commands.RunAsync([.. arguments, "--json", "--vhost", name, "--url", $"http://{service.Address}"]);
        code.ShouldBe(0, error);
        return [.. output.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => JsonElement.Parse(line))];
    }

    public async ValueTask DisposeAsync() => await TryAsync(HttpMethod.Delete, "/api/vhosts/~");
}

/// <summary>Reads the fields of a JSON object.</summary>
internal static class JsonFields
{
    /// <summary>The text of a field; null if the field is missing.</summary>
    public static string? Text(this JsonElement json, string field) =>
        json.TryGetProperty(field, out JsonElement value) ? value.GetString() : null;

    public static long Number(this JsonElement json, string field) => json.GetProperty(field).GetInt64();

    public static bool Flag(this JsonElement json, string field) => json.GetProperty(field).GetBoolean();

    public static JsonElement[] Items(this JsonElement json, string field) => [.. json.GetProperty(field).EnumerateArray()];

    public static string[] Texts(this IEnumerable<JsonElement> items, string field) =>
        [.. items.Select(item => item.GetProperty(field).ToString())];
}
