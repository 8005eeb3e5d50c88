using System.Text.Json;
using RaftMQ.Integration.Tests.Http.Pipeline.Fuzzing;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Http.Pipeline;

/// <summary>
/// Within one virtual host, alice may write messages that she may not read. Each part of these messages has a marker. The sweep
/// takes its routes from the route table, so a new route is checked without a new test.
/// </summary>
public sealed class UnreadableMessageTests : IAsyncLifetime
{
    private const string Marker = "zebra";
    private const string MarkerInBase64 = "emVicm";
    private const string Waiting = "/v1/exchanges/later/messages";

    private static readonly string[] Queries =
        ["", "?diagnose=true", "?search=zeb", "?state=delayed", "?exchange=later", "?queue=full", $"?id={Marker}", "?text=zeb"];

    private SecuredService _node = null!;

    private Service Admin => _node.As("admin");

    private Service Alice => _node.As("alice");

    public async ValueTask InitializeAsync()
    {
        _node = await SecuredService.StartAsync();
        await _node.AddUserAsync("alice", "monitor");
        await _node.PermitAsync("alice", ".*", ".*", ".*");
        await CreateAsync("/v1/exchanges/later", """{"type":"topic","delayed":true}""");
    }

    public ValueTask DisposeAsync() => _node.DisposeAsync();

    [Theory]
    [InlineData("^alice", ".*")]
    [InlineData("^(alice|later|news)", "^alice")]
    public async Task No_response_has_a_marker_that_the_user_may_write_but_not_read(string names, string topics)
    {
        await _node.PermitAsync("alice", ".*", ".*", names);
        await PermitTopicsAsync("later", ".*", topics);
        await PermitTopicsAsync("news", ".*", topics);

        (await RoutesWithMarkerAsync()).ShouldBeEmpty();
    }

    [Fact]
    public async Task A_user_that_may_read_sees_the_marker()
    {
        await PermitTopicsAsync("later", ".*", Marker);
        string[] expected =
        [
            "/v1/drops", "/v1/overview", "/v1/events", "/v1/exchanges", "/v1/exchanges/{exchange}/messages", "/message/{topic}",
            "/v1/exchanges/{exchange}/messages/{handle}", "/v1/queues/{queue}/messages/{handle}", "/v1/queues/{queue}/read",
            "/v1/queues/{queue}/receive", "/v1/trace", "/v1/search",
        ];

        expected.ShouldBeSubsetOf(await RoutesWithMarkerAsync());
    }

    [Fact]
    public async Task A_page_skips_and_counts_hidden_messages_and_a_search_reveals_nothing_about_them()
    {
        await DelayAsync("bob", "bob", "alice.1", "bob", "alice.2");
        await PermitTopicsAsync("later", ".*", "^{username}");

        JsonElement first = (await Alice.Get($"{Waiting}?limit=1")).Json;
        JsonElement second = (await Alice.Get($"{Waiting}?limit=1&after={first.GetProperty("next")}")).Json;

        new[] { first, second }
            .Select(page => $"{page.GetProperty("messages")[0].GetProperty("routingKey")} {page.GetProperty("hidden")}")
            .ShouldBe(["alice.1 2", "alice.2 1"]);
        (await Alice.Get($"{Waiting}?search=bob")).Body.ShouldBe((await Alice.Get($"{Waiting}?search=carol")).Body);
    }

    [Theory]
    [InlineData("^alice", ".*", ".*", 403, 403)]
    [InlineData(".*", ".*", "^alice", 403, 403)]
    [InlineData(".*", "^alice", ".*", 200, 403)]
    [InlineData(".*", "^bob", "^bob", 200, 200)]
    public async Task Deleting_and_sending_need_configure_and_the_topic_also_in_a_retry(
        string configure, string writeTopics, string readTopics, int deleted, int sent)
    {
        string[] handles = await DelayAsync("bob", "bob");
        await _node.PermitAsync("alice", configure, ".*", ".*");
        await PermitTopicsAsync("later", writeTopics, readTopics);

        for (int attempt = 0; attempt < 2; attempt++)
        {
            (await Alice.Send(HttpMethod.Delete, $"{Waiting}/{handles[0]}", key: "a")).Status.ShouldBe(deleted);
            (await Alice.Post($"{Waiting}/{handles[1]}/send", key: "b")).Status.ShouldBe(sent);
        }
    }

    [Fact]
    public async Task A_topic_permission_outlasts_its_exchange_also_if_the_successor_has_another_type()
    {
        string path = $"{Waiting}/{(await DelayAsync("bob"))[0]}";
        await PermitTopicsAsync("later", "", "");

        await Admin.Delete("/api/exchanges/%2F/later");
        (await Alice.Get(path)).Status.ShouldBe(403);

        await CreateAsync("/v1/exchanges/later", """{"type":"direct","delayed":true}""");
        (await Alice.Get(path)).Status.ShouldBe(403);
    }

    /// <summary>Routes that remove messages come last, so that the other routes find something.</summary>
    private async Task<HashSet<string>> RoutesWithMarkerAsync()
    {
        string[] handles = await WriteMarkersAsync();
        HashSet<string> found = [];
        foreach ((string method, string route) in Routes.All.Concat(Routes.Management).OrderBy(
            each => (each.Method == "DELETE", each.Path.EndsWith("/purge", StringComparison.Ordinal), each.Method != "GET")))
        {
            string body = SampleRequests.BodiesOf(method, route)[0];
            string[] queries = method == "GET" && route.StartsWith("/v1/", StringComparison.Ordinal) ? Queries : [""];
            foreach (string target in Routes.PathsOf(route, ValuesOf).SelectMany(path => queries.Select(query => path + query)))
            {
                string text = await TextOfAsync(method, target, body);
                if (text.Contains(Marker, StringComparison.Ordinal) || text.Contains(MarkerInBase64, StringComparison.Ordinal))
                {
                    found.Add(route);
                }
            }
        }

        return found;

        string[] ValuesOf(string parameter) => parameter switch
        {
            "vhost" => ["/"],
            "queue" or "topic" or "target" => ["jobs", "full", "history", "later"],
            "exchange" or "source" => ["later", "news", "matching"],
            "handle" => handles,
            "kind" => ["q"],
            "user" => ["alice"],
            _ => ["1"],
        };
    }

    private async Task<string> TextOfAsync(string method, string target, string body)
    {
        if (target == "/v1/events")
        {
            using EventReader events = await Alice.Listen();
            return $"{await events.NextAsync("overview")}";
        }

        Reply reply = await Alice.Send(new HttpMethod(method), target, body.Length == 0 ? null : body);
        reply.Status.ShouldNotBe(500, target);
        return $"{reply.Body} {string.Join(' ', reply.Headers.Values)}";
    }

    /// <summary>Makes ready, delayed, stored, deleted and unroutable messages, and lost dead letters.</summary>
    /// <returns>The handles of a message in an exchange and of a message in a queue.</returns>
    private async Task<string[]> WriteMarkersAsync()
    {
        await CreateAsync("/v1/exchanges/news", """{"type":"topic"}""");
        await CreateAsync("/v1/exchanges/matching", """{"type":"headers"}""");
        await CreateAsync("/v1/queues/jobs", "{}");
        await CreateAsync("/v1/queues/history", """{"stream":true}""");
        await CreateAsync("/api/queues/%2F/full", """{"arguments":{"x-max-length":1,"x-dead-letter-exchange":"matching"}}""");
        await Admin.Post("/v1/exchanges/matching/bindings", """{"queue":"jobs","headers":{"h":"other"}}""");
        foreach (string queue in (string[])["jobs", "history", "full"])
        {
            await Admin.Post("/v1/exchanges/news/bindings", $$"""{"queue":"{{queue}}","routingKey":"*.routed"}""");
        }

        for (int i = 0; i < 9; i++)
        {
            await PublishAsync("news", $"{Marker}.routed", delayMs: i == 8 ? 3_600_000 : 0);
        }

        await PublishAsync("news", Marker, delayMs: 0);
        await PublishAsync("matching", Marker, delayMs: 0);
        string[] delayed = await DelayAsync(Marker, Marker, Marker);
        await Admin.Delete($"{Waiting}/{delayed[1]}");
        await Admin.Post($"{Waiting}/{delayed[2]}/send");
        await _node.Monitor.History.SampleAsync();
        return [delayed[0], (await HandlesAsync("/v1/queues/jobs/messages"))[0]];
    }

    private async Task<string[]> DelayAsync(params string[] routingKeys)
    {
        foreach (string routingKey in routingKeys)
        {
            await PublishAsync("later", routingKey, delayMs: 3_600_000);
        }

        return await HandlesAsync(Waiting);
    }

    private async Task PublishAsync(string exchange, string text, int delayMs)
    {
        Reply reply = await Alice.Post($"/v1/exchanges/{exchange}/messages", $$"""
            {"body":"{{text}}","routingKey":"{{text}}","headers":{"h":"{{text}}"},"messageId":"{{text}}",
             "correlationId":"{{text}}","delayMs":{{delayMs}},"mustRoute":false}
            """);
        reply.Status.ShouldBe(200, reply.Body);
    }

    private async Task<string[]> HandlesAsync(string path) =>
        [.. (await Admin.Get(path)).Json.GetProperty("messages").EnumerateArray()
            .Select(each => $"{each.GetProperty("handle")}")];

    private Task PermitTopicsAsync(string exchange, string write, string read) =>
        CreateAsync("/api/topic-permissions/%2F/alice", JsonSerializer.Serialize(new { exchange, write, read }));

    private async Task CreateAsync(string path, string json) => (await Admin.Put(path, json)).Status.ShouldBeLessThan(300, path);
}
