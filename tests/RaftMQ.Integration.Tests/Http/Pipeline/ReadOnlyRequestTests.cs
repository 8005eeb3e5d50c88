using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Http.Pipeline;

/// <summary>Requests that only read change nothing.</summary>
public sealed class ReadOnlyRequestTests
{
    internal const string Session = "mqtt-subscription-lampqos1";
    internal const string SessionData = "AWIAAAAAAAAAAADg1APoBwEAAAAAAA==";

    public static TheoryData<string> Paths =>
        [.. Routes.All.Where(route => route.Method == "GET" && route.Path != "/message/{topic}").Select(route => route.Path)];

    [Theory]
    [MemberData(nameof(Paths))]
    public async Task A_get_leaves_the_state_as_it_is(string path)
    {
        await using Service service = await Service.StartAsync();
        service.Node.Backup = ["piece"u8.ToArray()];
        await service.Put("/v1/queues/jobs");
        await service.Post("/v1/queues/jobs/messages", """{"body":"m"}""");
        await service.Put("/v1/exchanges/news", """{"type":"fanout","delayed":true}""");
        await service.Post("/v1/exchanges/news/messages", """{"body":"m","delayMs":3600000}""");
        await service.Put("/v1/policies/limits", """{"pattern":".","settings":{"maxMessages":9}}""");
        await service.Put("/v1/users/shop");
        await service.Put("/v1/queues/events", """{"stream":true}""");
        await service.Put("/v1/queues/events/offsets/audit", """{"offset":0}""");
        await service.Put("/v1/queues/deleted");
        await service.Delete("/v1/queues/deleted");
        await ImportSessionAsync(service);
        (ulong Hash, ulong Index) before = service.Node.State;

        Reply reply = await service.Get(
            path.Replace("{queue}/offsets", "events/offsets", StringComparison.Ordinal)
                .Replace("{handle}", path.Contains("{exchange}", StringComparison.Ordinal) ? "2.0.1" : "1.0.1",
                    StringComparison.Ordinal)
                .Replace("{queue}/session", $"{Session}/session", StringComparison.Ordinal)
                .Replace("{entry}", "1", StringComparison.Ordinal)
                .Replace("{reader}", "audit", StringComparison.Ordinal)
                .Replace("{queue}", "jobs", StringComparison.Ordinal)
                .Replace("{exchange}", "news", StringComparison.Ordinal)
                .Replace("{user}", "shop", StringComparison.Ordinal)
                .Replace("{vhost}", "%2F", StringComparison.Ordinal)
                .Replace("{policy}", "limits", StringComparison.Ordinal) + Fuzzing.SampleRequests.QueryOf(path, "m"));

        reply.Status.ShouldBe(path == "/healthz/standby" ? 503 : 200);
        service.Node.State.ShouldBe(before);
    }

    /// <summary>Begins the import of an MQTT session, which needs no client.</summary>
    /// <returns>The version of the session.</returns>
    internal static async Task<string> ImportSessionAsync(Service service)
    {
        await service.Post(
            $"/v1/migration/{Session}/import-session", $$"""{"step": "begin", "bookmark": "a", "data": "{{SessionData}}"}""");
        return $"{(await service.Get($"/v1/migration/{Session}/session")).Json.GetProperty("version")}";
    }
}
