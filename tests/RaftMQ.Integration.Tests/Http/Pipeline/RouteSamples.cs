using System.Text.RegularExpressions;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Http.Pipeline;

/// <summary>Fills a node with one object of each kind, and sends a valid request to any route.</summary>
internal sealed partial class RouteSamples
{
    private readonly Dictionary<string, string> _tokens = [];
    private readonly Dictionary<string, string> _values = new()
    {
        ["queue"] = "jobs",
        ["topic"] = "jobs",
        ["target"] = "jobs",
        ["exchange"] = "events",
        ["source"] = "events",
        ["vhost"] = "%2F",
        ["kind"] = "q",
        ["key"] = "k",
        ["policy"] = "short",
        ["handle"] = "1.0.1",
        ["reader"] = "audit",
        ["state"] = "losing",
        ["binding"] = "1",
        ["entry"] = "1",
        ["user"] = "somebody",
        ["node"] = "2",
        ["connection"] = "none",
        ["channel"] = "1",
        ["count"] = "1",
        ["unit"] = "days",
        ["port"] = "1",
        ["protocols"] = "amqp",
        ["pattern"] = "a",
        ["flag"] = "quorum_queue",
        ["component"] = "operator_policy",
        ["parameter"] = "short",
        ["limit"] = "max-connections",
        ["session"] = ReadOnlyRequestTests.SessionData,
    };

    public async Task FillAsync(SecuredService node)
    {
        Service http = node.Http;
        http.Node.ReportTwoMembers();
        http.Node.ChangeEnds = new(Replica.Requests.ChangeOutcome.Done, null, null);
        await http.Put("/v1/vhosts/other");
        await http.Put("/v1/queues/jobs");
        await http.Put("/v1/queues/deleted");
        await http.Delete("/v1/queues/deleted");
        await http.Put("/v1/queues/history", """{"stream": true}""");
        await http.Put("/v1/queues/history/offsets/audit", """{"offset": 0}""");
        await http.Put("/v1/exchanges/events", """{"type": "direct"}""");
        await http.Post("/v1/exchanges/events/bindings", """{"queue": "jobs", "routingKey": "k"}""");
        await http.Put("/v1/exchanges/later", """{"type": "direct", "delayed": true}""");
        await http.Post("/v1/exchanges/later/messages", """{"body": "m", "delayMs": 3600000}""");
        _values["delayed"] =
            $"{(await http.Get("/v1/exchanges/later/messages")).Json.GetProperty("messages")[0].GetProperty("handle")}";
        await http.Put("/v1/policies/short", """{"pattern": "^short", "settings": {"maxMessages": 5}}""");
        await http.Put("/api/operator-policies/%2F/short", """{"pattern": "^short", "definition": {"max-length": 5}}""");
        await http.Post("/v1/queues/jobs/messages", """{"messages": [{"body": "1"}, {"body": "2"}, {"body": "3"}]}""");
        string parked = $"{(await http.Post("/v1/queues/jobs/receive")).Json.GetProperty("messages")[0].GetProperty("receipt")}";
        await http.Post("/v1/queues/jobs/settle", $$"""{"outcome": "reject", "receipts": ["{{parked}}"]}""");
        _values["receipt"] = (await http.Post("/v1/queues/jobs/receive")).Json.GetProperty("messages")[0]
            .GetProperty("receipt").GetString()!;
        _values["version"] = await ReadOnlyRequestTests.ImportSessionAsync(http);
        await node.AddUserAsync("monitor", "monitor");
        await node.AddUserAsync("operator", "operator");
        await node.AddUserAsync("removed-user", "admin");
        foreach (string user in new[] { "other-host", "no-name", "configure", "write", "read", "all", "somebody" })
        {
            // UserWithoutTagTests has the users without a tag.
            await node.As("admin").Put(
                $"/api/users/{user}", $$"""{"password": "{{SecuredService.Password}}", "tags": "management"}""");
            string host = user == "other-host" ? "other" : "%2F";
            await node.PermitAsync(user, Pattern("configure"), Pattern("write"), Pattern("read"), host);
            string Pattern(string access) => user == access || user is "all" or "other-host" ? ".*" : "^other$";
        }

        await node.As("admin").Put("/api/topic-permissions/%2F/somebody/events", """{"write": "", "read": ""}""");
        (_values["id"], _) = await node.AddTokenAsync("somebody");
        (_, _tokens["admin-token"]) = await node.AddTokenAsync("admin");
        (_, _tokens["expired-token"]) = await node.AddTokenAsync("admin", expiresInMs: 1_000);
        (string revoked, _tokens["revoked-token"]) = await node.AddTokenAsync("admin");
        _tokens["wrong-token"] = _tokens["admin-token"][..^1] + "x";

        // All these tokens were valid once.
        (await node.With(_tokens["expired-token"]).Get("/v1/users")).Status.ShouldBe(200);
        (await node.With(_tokens["revoked-token"]).Delete($"/v1/tokens/{revoked}")).Status.ShouldBe(200);
        (await node.As("removed-user").Delete("/v1/users/removed-user")).Status.ShouldBe(200);
        node.Clock.AdvanceTo(TimeSpan.FromSeconds(1));
    }

    public Task<Reply> SendAsync(SecuredService node, string route, string credential, string? query = null)
    {
        Service http = credential switch
        {
            "none" => node.With(null),
            "wrong-password" => node.As("admin", "wrong"),
            "guest" => node.As("guest", "guest"),
            _ => _tokens.TryGetValue(credential, out string? token) ? node.With(token) : node.As(credential),
        };
        bool isOfDelayed = route.Contains("{exchange}/messages/") || route == "GET /v1/exchanges/{exchange}/messages";
        string named = isOfDelayed ? route.Replace("{exchange}", "later").Replace("{handle}", "{delayed}") : route;
        named = named.Replace("{exchange}/muted/{state}", "{exchange}/muted/unroutable");
        named = route.EndsWith("session", StringComparison.Ordinal)
            ? named.Replace("{queue}", ReadOnlyRequestTests.Session) : named;
        string[] parts = Fill(QueueOfStreamRoute().Replace(named, "history")).Split(' ');
        string target = parts[1] + (query ?? Fuzzing.SampleRequests.QueryOf(parts[1], "m"));
        return http.Send(new HttpMethod(parts[0]), target, ExpectedAccess.Routes[route].Body is { } body ? Fill(body) : null);

        string Fill(string text) => Parameter().Replace(text, match => _values[match.Groups[1].Value]);
    }

    [GeneratedRegex(@"\{(\w+)\}")]
    public static partial Regex Parameter();

    [GeneratedRegex(@"\{queue\}(?=/read|/offsets)")]
    private static partial Regex QueueOfStreamRoute();
}
