using RaftMQ.Broker.Definitions;
using RaftMQ.Http.Connections;
using RaftMQ.Queues.Limits;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Http.Pipeline;

/// <summary>A body of many tiny JSON values cannot use up the memory of a node.</summary>
public sealed class JsonTokenTests
{
    [Theory, Slow]
    [InlineData("/v1/queues/jobs/receive", HttpLimits.MaxJsonTokens)]
    [InlineData("/api/queues/%2F/jobs/get", HttpLimits.MaxJsonTokens)]
    [InlineData("/api/definitions", DefinitionImport.MaxTokens)]
    public async Task A_body_with_too_many_tokens_is_refused(string path, int limit)
    {
        await using Service service = await Service.StartAsync(new EngineLimits());
        await service.Put("/v1/queues/jobs");
        service.Login = "guest:guest";

        Reply refused = await service.Post(path, "{\"waitMs\":[" + string.Join(',', Enumerable.Repeat("0", limit)) + "]}");

        (refused.Status, refused.Reason).ShouldBe((413, "body-too-large"));
        refused.Body.ShouldContain($"{limit}");
    }

    [Fact]
    public async Task The_longest_list_of_messages_may_have_many_headers()
    {
        await using Service service = await Service.StartAsync(new EngineLimits());
        await service.Put("/v1/queues/jobs");
        string headers = string.Join(',', Enumerable.Range(0, 100).Select(number => $"\"header-{number}\":true"));
        string message = "{\"body\":\"m\",\"headers\":{" + headers + "}}";
        string list = "{\"messages\":[" + string.Join(',', Enumerable.Repeat(message, 1_000)) + "]}";
        list.Length.ShouldBeGreaterThan(HttpLimits.MaxJsonTokens, "only then are the tokens counted");

        (await service.Post("/v1/queues/jobs/messages", list)).Status.ShouldBe(200);
    }
}
