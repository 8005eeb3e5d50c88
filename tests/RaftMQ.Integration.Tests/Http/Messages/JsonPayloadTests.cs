using System.Text.Json;
using RaftMQ.Queues.Limits;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Http.Messages;

/// <summary>The field body of a publish takes any JSON value.</summary>
public sealed class JsonPayloadTests
{
    [Theory]
    [InlineData("queues/jobs", """{"body": {"order": 1, "é": "\n"}}""", """{"order": 1, "é": "\n"}""", "application/json")]
    [InlineData("queues/jobs", """{"body": 1.000000000000000000001}""", "1.000000000000000000001", "application/json")]
    [InlineData("queues/jobs", """{"messages": [{"body": false}]}""", "false", "application/json")]
    [InlineData("queues/jobs", """{"body": [], "contentType": "application/x+json"}""", "[]", "application/x+json")]
    [InlineData("queues/jobs", """{"body": "{}"}""", "{}", null)]
    [InlineData("exchanges/amq.direct", """{"body": [null], "routingKey": "k"}""", "[null]", "application/json")]
    public async Task A_value_that_is_no_string_is_stored_as_its_JSON(string target, string request, string body, string? type)
    {
        await using Service service = await Service.StartAsync(new EngineLimits());
        await service.Put("/v1/queues/jobs", "{}");
        await service.Post("/v1/exchanges/amq.direct/bindings", """{"queue": "jobs", "routingKey": "k"}""");

        (await service.Post($"/v1/{target}/messages", request)).Status.ShouldBe(200);

        JsonElement message = (await service.Post("/v1/queues/jobs/receive")).Json.GetProperty("messages")[0];
        message.GetProperty("body").GetString().ShouldBe(body);
        (message.TryGetProperty("contentType", out JsonElement stored) ? stored.GetString() : null).ShouldBe(type);
    }
}
