using System.Text.Json;
using System.Text.RegularExpressions;
using RabbitMQ.Client;
using RabbitMQ.Client.Events;
using RaftMQ.Integration.Tests.Http.Pipeline.Fuzzing;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Http.Pipeline;

/// <summary>
/// Two tenants have one of everything, and each name contains the name of its tenant. One tenant sends every route of the route
/// table. So a new route is checked without a new test.
/// </summary>
public sealed partial class TenantSweepTests : IAsyncLifetime
{
    private const string Own = "okapi";
    private const string Other = "zebra";

    /// <summary>Routes that delete come last, so that the other routes find something.</summary>
    private static readonly (string Method, string Path)[] AllRoutes =
        [.. Routes.All.Concat(Routes.Management).OrderBy(route => route.Method switch { "GET" => 0, "DELETE" => 2, _ => 1 })];

    private readonly List<IConnection> _connections = [];
    private readonly Dictionary<string, Dictionary<string, string>> _names = [];
    private SecuredService _node = null!;

    public async ValueTask InitializeAsync()
    {
        _node = await SecuredService.StartAsync();
        await CreateTenantAsync(Own);
        await CreateTenantAsync(Other);
        await _node.Monitor.History.SampleAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_connections.Select(connection => connection.AbortAsync()));
        await _node.DisposeAsync();
    }

    [Fact]
    public async Task No_response_to_a_tenant_has_a_name_of_another_tenant() =>
        ShouldNotLeak(await SweepAsync($"{Own}-user", Own, Own), successes: 80);

    /// <param name="host">Whose virtual host the requests name.</param>
    /// <param name="things">Whose queues, users, connections and so on the requests name.</param>
    [Theory]
    [InlineData(Own, Other)]
    [InlineData(Other, Own)]
    [InlineData(Other, Other)]
    public async Task A_tenant_that_knows_some_names_of_another_tenant_learns_no_more_of_them(string host, string things) =>
        ShouldNotLeak(await SweepAsync($"{Own}-user", host, things), successes: 20);

    /// <summary>Shows that the sweep would see a leak.</summary>
    [Fact]
    public async Task An_administrator_sees_the_names_of_the_other_tenant_in_many_responses() =>
        (await SweepAsync("admin", Own, Own)).Count(each => each.Text.Contains(Other, StringComparison.Ordinal))
            .ShouldBeGreaterThan(15);

    private static void ShouldNotLeak(List<(string Request, int Status, string Text)> responses, int successes)
    {
        responses.Where(each => each.Text.Contains(Other, StringComparison.Ordinal) || each.Status == 500)
            .Select(each => $"{each.Request}: {each.Text}").ShouldBeEmpty();
        responses.Count(each => each.Status < 300).ShouldBeGreaterThan(successes);
    }

    /// <returns>
    /// A response may repeat the names of its request, so they are removed from its text. That does not hold for a success in the
    /// virtual host of the other tenant.
    /// </returns>
    private async Task<List<(string Request, int Status, string Text)>> SweepAsync(string user, string host, string things)
    {
        Dictionary<string, string> names = new(_names[things]) { ["vhost"] = _names[host]["vhost"] };
        List<(string, int, string)> responses = [];
        foreach ((string method, string route) in AllRoutes.Where(route => user != "admin" || route.Method == "GET"))
        {
            string path = Parameter().Replace(
                QueueOfStreamRoute().Replace(route, "{stream}"),
                parameter => Uri.EscapeDataString(names.GetValueOrDefault(parameter.Groups[1].Value, "1")));
            string body = SampleRequests.BodiesOf(method, route)[0].Replace("jobs", names["queue"], StringComparison.Ordinal);
            string query = SampleRequests.QueryOf(route, "common");
            foreach (string target in (string[])[path + query, $"{path}{query}{(query is "" ? '?' : '&')}vhost={names["vhost"]}"])
            {
                string request = $"{method} {Uri.UnescapeDataString(target)} {body}";
                (int status, string text) = await SendAsync(_node.As(user), method, target, body);
                responses.Add(
                    (request, status, names.Values.Where(name => request.Contains(name) && (status >= 400 || host == Own))
                    .OrderByDescending(name => name.Length)
                    .Aggregate(text, (rest, name) => name.Length < 3 ? rest : rest.Replace(name, "", StringComparison.Ordinal))));
            }
        }

        return responses;
    }

    private static async Task<(int Status, string Text)> SendAsync(Service http, string method, string target, string body)
    {
        Reply reply = await http.Send(new HttpMethod(method), target, body.Length == 0 ? null : body);
        if (target.StartsWith("/v1/events", StringComparison.Ordinal) && reply.Status == 200)
        {
            using EventReader events = await http.Listen(target["/v1/events".Length..]);
            return (200, $"{await events.NextAsync("overview")}");
        }

        return (reply.Status, $"{reply.Body} {string.Join(' ', reply.Headers.Values)}");
    }

    private async Task CreateTenantAsync(string tenant)
    {
        Dictionary<string, string> names = _names[tenant] = "vhost user queue stream exchange policy reader key".Split(' ')
            .ToDictionary(kind => kind, kind => $"{tenant}-{kind}");
        (names["topic"], names["target"], names["source"], names["kind"]) =
            (names["queue"], names["queue"], names["exchange"], "q");
        (string host, string queue) = (names["vhost"], names["queue"]);
        Service admin = _node.As("admin");
        await CreateAsync($"/v1/vhosts/{host}", null);
        await CreateAsync(
            $"/api/users/{names["user"]}", new { password = SecuredService.Password, tags = "management,policymaker" });
        await _node.PermitAsync(names["user"], ".*", ".*", ".*", host);
        (names["id"], _) = await _node.AddTokenAsync(names["user"]);
        await CreateAsync(
            $"/api/topic-permissions/{host}/{names["user"]}", new { exchange = names["exchange"], write = ".*", read = ".*" });
        await CreateAsync($"/api/policies/{host}/{names["policy"]}", Policy(9));
        await CreateAsync($"/api/operator-policies/{host}/{names["policy"]}", Policy(99));
        await CreateAsync($"/v1/queues/{names["stream"]}?vhost={host}", new { stream = true });
        await CreateAsync($"/v1/queues/{names["stream"]}/offsets/{names["reader"]}?vhost={host}", new { offset = 0 });
        await CreateAsync($"/v1/queues/{tenant}-full?vhost={host}", new { maxMessages = 0 });
        await ConnectAsync(tenant, names);
        await admin.Patch($"/v1/vhosts/{host}/limits", """{"maxQueues":3}""");
        await admin.Post(
            $"/v1/queues/{queue}/messages?vhost={host}", $$"""{"body":"{{tenant}}-body","messageId":"common"}""");

        object Policy(int max) =>
            new { pattern = $"^{queue}$", definition = new Dictionary<string, int> { ["max-length"] = max } };

        async Task CreateAsync(string path, object? body)
        {
            Reply reply = await admin.Put(path, body is null ? null : JsonSerializer.Serialize(body));
            reply.Status.ShouldBeLessThan(300, $"{path}: {reply.Body}");
        }
    }

    /// <summary>Opens an AMQP connection with a consumer, which holds a message.</summary>
    private async Task ConnectAsync(string tenant, Dictionary<string, string> names)
    {
        var factory = new ConnectionFactory
        {
            Port = _node.Http.Cluster.PortOf(1),
            HostName = "127.0.0.1",
            VirtualHost = names["vhost"],
            UserName = names["user"],
            Password = SecuredService.Password,
        };
        _connections.Add(await factory.CreateConnectionAsync($"{tenant}-client"));
        IChannel channel = await _connections[^1].CreateChannelAsync(new CreateChannelOptions(true, true));
        await channel.QueueDeclareAsync(names["queue"], durable: true, exclusive: false, autoDelete: false);
        await channel.ExchangeDeclareAsync(names["exchange"], "topic", durable: true);
        await channel.QueueBindAsync(names["queue"], names["exchange"], names["key"]);
        await channel.BasicQosAsync(0, 1, global: false);
        await channel.BasicConsumeAsync(names["queue"], false, $"{tenant}-consumer", new AsyncEventingBasicConsumer(channel));
        await channel.BasicPublishAsync(names["exchange"], names["key"], System.Text.Encoding.UTF8.GetBytes($"{tenant}-body"));
        JsonElement listed = (await _node.As("admin").Get($"/api/vhosts/{names["vhost"]}/connections")).Json[0];
        names["connection"] = listed.GetProperty("name").GetString()!;
        names["channel"] = $"{names["connection"]} (1)";
    }

    [GeneratedRegex(@"\{(\w+)\}")]
    private static partial Regex Parameter();

    [GeneratedRegex(@"\{queue\}(?=/read|/offsets)")]
    private static partial Regex QueueOfStreamRoute();
}
