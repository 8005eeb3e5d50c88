using System.Net;
using System.Net.Http.Headers;
using System.Text.Json;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Properties;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Http.Pipeline;

/// <summary>The W3C trace context of a request goes with its messages.</summary>
public sealed class TraceContextTests : IAsyncLifetime
{
    private const string Parent = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";
    private const string Other = "00-4bf92f3577b34da6a3ce929d0e0e4736-1111111111111111-01";
    private const string Messages = "/v1/queues/jobs/messages";

    private static readonly HttpClient Client = new(new SocketsHttpHandler { ActivityHeadersPropagator = null });

    private Service _service = null!;

    public async ValueTask InitializeAsync()
    {
        _service = await Service.StartAsync(new EngineLimits());
        await _service.Put("/v1/queues/jobs");
    }

    public ValueTask DisposeAsync() => _service.DisposeAsync();

    [Theory]
    [InlineData(Messages, """{"body":"m"}""", "")]
    [InlineData(Messages, """{"messages":[{"body":"m","headers":{"own":1}}]}""", "\"own\":1,")]
    [InlineData(Messages + "?raw=true", "m", "")]
    [InlineData("/v1/transactions", """{"publish":[{"queue":"jobs","body":"m"}]}""", "")]
    public async Task A_message_gets_the_context_of_its_request(string path, string body, string own)
    {
        await PostAsync(path, body, ("traceparent", Parent), ("tracestate", "a=b"));

        (await HeadersAsync()).ShouldBe([$$"""{{{own}}"traceparent":"{{Parent}}","tracestate":"a=b"}"""]);
    }

    [Fact]
    public async Task A_message_keeps_its_own_context()
    {
        string message = $$$"""{"body":"m","headers":{"traceparent":"{{{Other}}}"}}""";

        await PostAsync(Messages, message, ("traceparent", Parent), ("tracestate", "a=b"));

        (await HeadersAsync()).ShouldBe([$$"""{"traceparent":"{{Other}}"}"""]);
    }

    [Fact]
    public async Task Invalid_values_are_ignored()
    {
        await PostAsync(Messages, """{"body":"m"}""", ("traceparent", Parent[..^1] + "\""), ("tracestate", "a=b"));
        await PostAsync(Messages, """{"body":"m"}""", ("traceparent", Parent), ("traceparent", Other));
        await PostAsync(Messages, """{"body":"m"}""", ("traceparent", Parent), ("tracestate", new string('a', 513)));

        (await HeadersAsync()).ShouldBe(["", "", $$"""{"traceparent":"{{Parent}}"}"""]);
    }

    [Theory]
    [InlineData("""{"body":"m"}""", "")]
    [InlineData("""{"body":"m","headers":{}}""", "")]
    [InlineData("""{"body":"m","contentType":"text/plain","headers":{"a":1},"type":"t"}""", "\"a\":1,")]
    public async Task A_request_with_a_key_is_traced_and_may_be_repeated_in_another_span_or_in_none(string body, string own)
    {
        await PostAsync(Messages, body, ("traceparent", Parent), ("Idempotency-Key", "k"));
        await PostAsync(Messages, body, ("traceparent", Other), ("tracestate", "a=b"), ("Idempotency-Key", "k"));
        await PostAsync(Messages, body, ("Idempotency-Key", "k"));

        (await HeadersAsync()).ShouldBe([$$"""{{{own}}"traceparent":"{{Parent}}"}"""]);
    }

    [Theory]
    [InlineData("""{"body":"other","headers":{"a":1},"type":"t"}""")]
    [InlineData("""{"body":"m","headers":{"a":2},"type":"t"}""")]
    [InlineData("""{"body":"m","headers":{"a":1},"type":"u"}""")]
    public async Task The_key_of_a_traced_request_is_refused_for_another_message(string other)
    {
        (string, string)[] headers = [("traceparent", Parent), ("Idempotency-Key", "k")];
        await PostAsync(Messages, """{"body":"m","headers":{"a":1},"type":"t"}""", headers);

        (await SendAsync(Messages, other, headers)).Status.ShouldBe(HttpStatusCode.UnprocessableEntity);
    }

    [Theory]
    [InlineData(Messages, """{"body":"m"}""", 1)]
    [InlineData(Messages, """{"messages":[{"body":"a"},{"body":"b"}]}""", 2)]
    [InlineData("/v1/transactions", """{"publish":[{"queue":"jobs","body":"a"},{"queue":"jobs","body":"b"}]}""", 2)]
    public async Task A_repetition_in_another_span_gets_the_ids_of_the_first_attempt(string path, string body, int count)
    {
        string[] first = await IdsAsync(Parent, "a=b");

        (await IdsAsync(Other, "a=longer")).ShouldBe(first);
        (first.Length, (await HeadersAsync()).Length).ShouldBe((count, count));

        async Task<string[]> IdsAsync(string parent, string state)
        {
            (HttpStatusCode status, string text) =
                await SendAsync(path, body, [("traceparent", parent), ("tracestate", state), ("Idempotency-Key", "k")]);
            status.ShouldBe(HttpStatusCode.OK, text);
            return [.. JsonElement.Parse(text).GetProperty("messages").EnumerateArray().Select(m => $"{m.GetProperty("id")}")];
        }
    }

    [Fact]
    public void Damaged_headers_are_compared_with_all_their_bytes()
    {
        FieldTable trace = FieldTable.Of([new("traceparent", Parent)]);
        var damaged = new FieldTable((byte[])[.. trace.Encoded.Span, 1, (byte)'a', (byte)'?']);

        MessageProperties.WithoutTrace(new MessageProperties { Headers = trace }.Encode()).ShouldNotBeNull();
        MessageProperties.WithoutTrace(new MessageProperties { Headers = damaged }.Encode()).ShouldBeNull();
    }

    private async Task PostAsync(string path, string body, params (string Name, string Value)[] headers) =>
        (await SendAsync(path, body, headers)).Status.ShouldBe(HttpStatusCode.OK);

    private async Task<(HttpStatusCode Status, string Body)> SendAsync(
        string path, string body, (string Name, string Value)[] headers)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, $"http://{_service.Address}{path}");
        request.Content = new StringContent(body, new MediaTypeHeaderValue("application/json"));
        Array.ForEach(headers, header => request.Headers.TryAddWithoutValidation(header.Name, header.Value));
        using HttpResponseMessage response = await Client.SendAsync(request);
        return (response.StatusCode, await response.Content.ReadAsStringAsync());
    }

    private async Task<string[]> HeadersAsync() =>
    [
        .. (await _service.Post("/v1/queues/jobs/receive", """{"maxMessages":10}""")).Json
            .GetProperty("messages").EnumerateArray()
            .Select(message => message.TryGetProperty("headers", out JsonElement headers) ? headers.GetRawText() : ""),
    ];
}
