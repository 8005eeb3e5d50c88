using System.Text;
using System.Text.Json;
using RaftMQ.Contracts;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Http.Messages;

/// <summary>Bodies of any type, headers and other properties of messages.</summary>
public sealed class MessagePropertiesTests
{
    private const string Jobs = "/v1/queues/jobs";

    [Fact]
    public async Task A_body_that_is_not_text_is_published_and_received_in_base64()
    {
        await using Service service = await StartAsync();
        byte[] body = [.. Enumerable.Range(0, 100_000).Select(i => (byte)i)];

        await service.Post(Jobs + "/messages", $$"""{"bodyBase64":"{{Convert.ToBase64String(body)}}"}""");
        JsonElement message = (await service.Post(Jobs + "/receive")).Json.GetProperty("messages")[0];

        message.TryGetProperty("body", out _).ShouldBeFalse();
        message.GetProperty("bodyBase64").GetBytesFromBase64().ShouldBe(body);
    }

    [Theory]
    [InlineData("", "text/csv", "text/csv")]
    [InlineData("raw=true&", "application/json", "application/json")]
    public async Task A_raw_body_is_the_message_and_comes_back_as_it_is(string query, string type, string received)
    {
        await using Service service = await StartAsync();
        byte[] body = [0xFF, 0, .. Encoding.UTF8.GetBytes(new string('x', 50_000))];
        byte[] request = RawRequest.Bytes(
            $"POST {Jobs}/messages?{query}messageId=m%201&type=t&priority=2", body, $"Content-Type: {type}",
            "RaftMQ-Header-Shop: 7");

        Reply published = await RawRequest.SendAsync(service.Address, request);
        JsonElement shown = (await service.Get(Jobs + "/messages?maxBodyBytes=0")).Json.GetProperty("messages")[0];
        Reply message = await service.Post(Jobs + "/receive?raw=true");
        Reply none = await service.Post(Jobs + "/receive?raw=true");

        published.Status.ShouldBe(200);
        (shown.GetProperty("messageId").GetString(), shown.GetProperty("type").GetString(),
            shown.GetProperty("bodyBytes").GetInt32())
            .ShouldBe(("m 1", "t", body.Length));
        (message.Status, message.Header("Content-Type"), message.Header("RaftMQ-Header-Shop")).ShouldBe((200, received, "7"));
        message.Header("Content-Length").ShouldBe(body.Length.ToString(null as IFormatProvider));
        (message.Header("RaftMQ-Id"), message.Header("RaftMQ-Failures")).ShouldBe(
            (published.Json.GetProperty("messages")[0].GetProperty("id").GetString(), "0"));
        (none.Status, none.Body).ShouldBe((204, ""));
        Reply settled = await service.Post(
            Jobs + "/settle", $$"""{"outcome":"accept","receipts":["{{message.Header("RaftMQ-Receipt")}}"]}""");
        settled.Body.ShouldBe("""{"results":["done"]}""");
    }

    [Fact]
    public async Task Headers_that_HTTP_cannot_represent_are_left_out_of_a_raw_message()
    {
        await using Service service = await StartAsync();
        await service.Post(
            Jobs + "/messages",
            """{"body":"m","contentType":"a\nb","headers":{"a b":"x","line":"a\r\nb","größe":1,"good":true}}""");

        Reply message = await service.Post(Jobs + "/receive?raw=true");

        message.Headers.Keys.Where(name => name.StartsWith("RaftMQ-Header-", StringComparison.Ordinal))
            .ShouldBe(["RaftMQ-Header-good"]);
        (message.Header("Content-Type"), message.Header("RaftMQ-Header-good")).ShouldBe(("application/octet-stream", "true"));
        message.Header("RaftMQ-Omitted").ShouldBe("4");
    }

    [Fact]
    public async Task A_raw_publish_refuses_a_property_header_of_a_response_instead_of_losing_it()
    {
        await using Service service = await StartAsync();

        Reply reply = await RawRequest.SendAsync(service.Address, RawRequest.Bytes(
            $"POST {Jobs}/messages", [1], "Content-Type: text/csv", "RaftMQ-Content-Encoding: gzip"));

        reply.ShouldBeProblem(Reason.BadValue, "contentEncoding");
    }

    [Theory]
    [InlineData("/v1/queues/NAME/messages", """{"body":"m","headers":{"CC":["jobs"]}}""")]
    [InlineData("/v1/transactions", """{"publish":[{"queue":"NAME","body":"m","headers":{"BCC":["jobs"]}}]}""")]
    public async Task Further_routing_keys_do_not_hide_that_the_named_queue_is_missing(string path, string json)
    {
        await using Service service = await StartAsync();
        await service.Put("/v1/queues/audit");

        (await PublishToAsync("typo")).ShouldBeProblem(Reason.NoSuchQueue, "typo");
        (await PublishToAsync("audit")).Status.ShouldBe(200);

        (await service.BodiesOf(Jobs)).ShouldBe(["m"]);

        Task<Reply> PublishToAsync(string queue) => service.Post(path.Replace("NAME", queue), json.Replace("NAME", queue));
    }

    [Theory]
    [InlineData("/v1/queues/audit/messages", """{"body":"m","headers":{"CC":["jobs"]}}""")]
    [InlineData("/v1/transactions", """{"publish":[{"queue":"audit","body":"m","headers":{"BCC":["jobs"]}}]}""")]
    public async Task A_retry_with_further_routing_keys_succeeds_after_the_named_queue_was_deleted(string path, string json)
    {
        await using Service service = await StartAsync();
        await service.Put("/v1/queues/audit");
        (await service.Post(path, json, key: "first")).Status.ShouldBe(200);
        await service.Delete("/v1/queues/audit");

        (await service.Post(path, json, key: "first")).Status.ShouldBe(200);

        (await service.Post(path, json, key: "second")).ShouldBeProblem(Reason.NoSuchQueue, "audit");
        (await service.BodiesOf(Jobs)).ShouldBe(["m"]);
    }

    [Fact]
    public async Task A_publish_without_confirmation_gets_a_response_before_it_is_done()
    {
        await using Service service = await StartAsync();
        var leader = new TaskCompletionSource();
        service.Node.Pause = leader.Task;

        Reply reply = await service.Post(Jobs + "/messages?confirm=none", """{"body":"m"}""");

        (reply.Status, reply.Body).ShouldBe((202, "{}"));
        leader.SetResult();
        (await service.Post(Jobs + "/receive", """{"waitMs":20000}""")).Json.GetProperty("messages").GetArrayLength().ShouldBe(1);
    }

    [Fact]
    public async Task A_dead_letter_says_which_queue_gave_it_up_and_why()
    {
        await using Service service = await StartAsync("""{"deadLetterQueue":"failed"}""");
        await service.Put("/v1/queues/failed");
        await service.Post(Jobs + "/messages", """{"body":"m"}""");
        string receipt =
            (await service.Post(Jobs + "/receive")).Json.GetProperty("messages")[0].GetProperty("receipt").GetString()!;

        await service.Post(Jobs + "/settle", $$"""{"outcome":"reject","receipts":["{{receipt}}"]}""");

        JsonElement letter = (await service.Post("/v1/queues/failed/receive")).Json.GetProperty("messages")[0];
        JsonElement death = letter.GetProperty("deaths")[0];
        death.EnumerateObject().Select(field => field.Name)
            .ShouldBe(["queue", "reason", "count", "firstMs", "exchange", "routingKey"]);
        (death.GetProperty("queue").GetString(), death.GetProperty("reason").GetString(), death.GetProperty("count").GetInt32())
            .ShouldBe(("jobs", "rejected", 1));
        JsonElement queue = (await service.Get(Jobs)).Json;
        queue.GetProperty("deadLettered").GetInt32().ShouldBe(1);
        queue.GetProperty("settings").GetProperty("deadLetterQueue").GetString().ShouldBe("failed");
    }

    private static async Task<Service> StartAsync(string? settings = null)
    {
        Service service = await Service.StartAsync(new RaftMQ.Queues.Limits.EngineLimits());
        (await service.Put(Jobs, settings)).Status.ShouldBe(201);
        return service;
    }
}
