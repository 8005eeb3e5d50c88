using System.Buffers;
using System.IO.Pipelines;
using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging.Abstractions;
using RaftMQ.Http;
using RaftMQ.Http.Connections;
using RaftMQ.Http.Pipeline;
using RaftMQ.Queues.Limits;
using RaftMQ.Server.Configuration;
using RaftMQ.Server.Ports;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Http.Connections;

/// <summary>No route escapes the budget, not even one that knows nothing of it.</summary>
public sealed class MeteredConnectionTests
{
    /// <summary>More than the buffers of the operating system hold.</summary>
    private const int Bytes = 16_000_000;

    private readonly ByteBudget _budget = new(4 * Bytes, TimeProvider.System);

    private static CancellationToken Limit => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("stream")]
    [InlineData("writer")]
    [InlineData("no flush")]
    [InlineData("complete")]
    public async Task A_new_route_pays_for_its_unread_response(string way)
    {
        await using ClientListener listener = await ListenAsync(async context =>
        {
            if (way == "stream")
            {
                await context.Response.Body.WriteAsync(new byte[Bytes]);
                return;
            }

            context.Response.BodyWriter.Write(new byte[Bytes]);
            await (way switch
            {
                "writer" => context.Response.BodyWriter.FlushAsync().AsTask(),
                "complete" => context.Response.CompleteAsync(),
                _ => Task.CompletedTask,
            });
        });

        using (await SendAsync(listener, "GET / HTTP/1.1\r\nHost: t\r\n\r\n"))
        {
            await TestCluster.EventuallyAsync(() => _budget.UsedBytes + MeteredConnection.FixedBytes >= Bytes);
        }

        await TestCluster.EventuallyAsync(() => _budget.IsEmpty);
    }

    [Theory]
    [InlineData(true, "Content-Length: 200000\r\n\r\n")]
    [InlineData(false, "Content-Length: 200000\r\n\r\n")]
    [InlineData(false, "Transfer-Encoding: chunked\r\n\r\nfffff\r\n")]
    public async Task A_new_route_pays_for_the_body_that_it_has_read(bool usesStream, string framing)
    {
        await using ClientListener listener = await ListenAsync(context => usesStream
            ? context.Request.Body.CopyToAsync(Stream.Null)
            : context.Request.BodyReader.CopyToAsync(PipeWriter.Create(Stream.Null)));

        using TcpClient client = await SendAsync(listener, $"PUT / HTTP/1.1\r\nHost: t\r\n{framing}{new string('x', 100_000)}");

        await TestCluster.EventuallyAsync(() => _budget.BytesOf(MemoryUse.Incoming) == 200_000);
        _budget.EndLargestHolders(1).Closed.ShouldBe(1);
        await TestCluster.EventuallyAsync(() => _budget.IsEmpty);
    }

    [Fact]
    public async Task Under_pressure_only_the_routes_that_drain_or_repair_accept_a_change()
    {
        await using SecuredService node = await SecuredService.StartAsync();
        node.Access.Memory.IsUnderPressure = true;
        List<string> admitted = [];

        foreach (Microsoft.AspNetCore.Routing.RouteEndpoint route in HttpApi.Routes)
        {
            foreach (string method in RouteConventions.MethodsOf(route).Intersect(["POST", "PUT", "PATCH"]))
            {
                string path = RouteConventions.PathOf(route);
                Reply reply = await node.Http.Send(new HttpMethod(method), Regex.Replace(path, "{.*?}", "q"), "[]");
                admitted.AddRange(reply.Body.Contains("low on memory", StringComparison.Ordinal) && reply.Status == 429 ? []
                    : [$"{method} {path}"]);
            }
        }

        admitted.ShouldBe(
            [
                "POST /v1/queues/{queue}/receive", "POST /v1/queues/{queue}/settle", "POST /v1/queues/{queue}/read",
                "PUT /v1/queues/{queue}/offsets/{reader}", "POST /api/queues/{vhost}/{queue}/get",
                "POST /v1/queues/{queue}/purge", "POST /v1/queues/{queue}/pause", "POST /v1/queues/{queue}/resume",
                "POST /v1/login", "PATCH /v1/vhosts/{vhost}/limits", "PATCH /v1/users/{user}/limits", "PATCH /v1/cluster/limits",
                "PUT /v1/cluster/leader", "PUT /v1/cluster/members/{node}", "PATCH /v1/cluster/members/{node}",
                "POST /v1/cluster/members/{node}/promote", "POST /v1/migration/{queue}/lease",
                "POST /v1/migration/{queue}/remove", "POST /v1/migration/{queue}/remove-session",
                "POST /v1/migration/{queue}/renew",
            ],
            ignoreOrder: true);
    }

    [Fact]
    public async Task Under_pressure_a_client_lists_receives_and_deletes()
    {
        await using Service service = await Service.StartAsync(new EngineLimits());
        await service.Put("/v1/queues/a");
        string body = new('m', 100_000);
        await service.Post("/v1/queues/a/messages", JsonSerializer.Serialize(new { body }));

        service.Broker.Memory.IsUnderPressure = true;

        (await service.Get("/v1/queues")).Status.ShouldBe(200);
        (await service.BodiesOf("/v1/queues/a")).ShouldBe([body]);
        (await service.Delete("/v1/queues/a")).Status.ShouldBe(200);
    }

    [Fact]
    public async Task Under_pressure_idle_connections_do_not_keep_a_consumer_out()
    {
        await using Service service = await Service.StartAsync(new EngineLimits());
        await service.Put("/v1/queues/a");
        service.Broker.Memory.IsUnderPressure = true;
        HttpClient[] clients =
            [.. Enumerable.Range(0, ByteBudget.MaxConnectionsUnderPressure + 5).Select(_ => new HttpClient())];

        foreach (HttpClient client in clients)
        {
            (await client.GetAsync($"http://{service.Address}/v1/queues/a", Limit)).StatusCode.ShouldBe(HttpStatusCode.OK);
        }

        Array.ForEach(clients, client => client.Dispose());
    }

    [Fact]
    public async Task Each_refused_message_of_a_long_list_has_its_code_and_the_first_errors_have_details()
    {
        await using Service service = await Service.StartAsync(new EngineLimits { MaxMessageBytes = 1_000 });
        await service.Put("/v1/exchanges/x", """{"type":"direct"}""");
        for (int i = 0; i < 60; i++)
        {
            await service.Put($"/v1/queues/q{i}", """{"maxMessages":1}""");
            await service.Post("/v1/exchanges/x/bindings", $$"""{"queue":"q{{i}}","routingKey":"{{i}}"}""");
        }

        var messages = Enumerable.Range(0, 120).Select(i => new { body = "", routingKey = $"{i / 2}" });

        Reply reply = await service.Post("/v1/exchanges/x/messages", JsonSerializer.Serialize(new { messages }));

        JsonElement[] results = [.. reply.Json.GetProperty("messages").EnumerateArray()];
        results.Select(each => each.TryGetProperty("error", out _)).ShouldBe(Enumerable.Range(0, 120).Select(i => i % 2 == 1));
        JsonElement[] errors = [.. results.Where((_, i) => i % 2 == 1).Select(each => each.GetProperty("error"))];
        errors.DistinctBy(error => error.GetProperty("code").GetString()).ShouldHaveSingleItem();
        errors.DistinctBy(error => error.GetProperty("detail").GetString()).Count().ShouldBe(51);
    }

    private static async Task<TcpClient> SendAsync(ClientListener listener, string request)
    {
        var client = new TcpClient { ReceiveBufferSize = 4_096 };
        await client.ConnectAsync(IPAddress.Loopback, listener.Address.Port, Limit);
        await client.GetStream().WriteAsync(Encoding.ASCII.GetBytes(request), Limit);
        return client;
    }

    private Task<ClientListener> ListenAsync(RequestDelegate route) => ClientListener.StartAsync(
        [new Listener(ListenerKind.Client, new IPEndPoint(IPAddress.Loopback, 0))],
        new ClientConnections(new HttpOptions(), _budget), app => app.Run(route), NullLoggerFactory.Instance);
}
