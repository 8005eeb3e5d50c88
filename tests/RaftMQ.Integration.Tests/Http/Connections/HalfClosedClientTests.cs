using System.Net.Sockets;
using System.Text;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Http.Connections;

/// <summary>Some clients close their sending side after the request. These clients get a normal response.</summary>
public sealed class HalfClosedClientTests
{
    private const string Topic = "{\"topic\":\"orders\"}";
    private const string Message = "{\"topic\":\"orders\",\"message\":\"m1\"}";

    [Theory]
    [InlineData("GET /status HTTP/1.1\r\nHost: t\r\n\r\n")]
    [InlineData("GET /v1/node HTTP/1.1\r\nHost: t\r\nConnection: close\r\n\r\n")]
    [InlineData("GET /message/orders HTTP/1.1\r\nHost: t\r\n\r\n")]
    [InlineData("GET /message/orders HTTP/1.0\r\n\r\n")]
    [InlineData("PUT /message HTTP/1.1\r\nHost: t\r\nContent-Type: application/json\r\nContent-Length: 33\r\n\r\n" + Message)]
    [InlineData("PUT /message HTTP/1.0\r\nContent-Type: application/json\r\nContent-Length: 33\r\n\r\n" + Message)]
    [InlineData(
        "PUT /message HTTP/1.1\r\nHost: t\r\nContent-Type: application/json\r\nTransfer-Encoding: chunked\r\n\r\n21\r\n"
            + Message
            + "\r\n0\r\n\r\n")]
    public async Task A_whole_request_gets_a_response(string request)
    {
        await using Service service = await ServiceWithMessageAsync();

        string response = await RawRequest.ExchangeAsync(service.Address, Encoding.ASCII.GetBytes(request), closesSending: true);

        RawRequest.Parse(response).Status.ShouldBe(200);
    }

    [Fact]
    public async Task A_large_body_is_taken()
    {
        await using Service service = await ServiceWithMessageAsync();
        byte[] body = Encoding.ASCII.GetBytes($"{Message}{new string(' ', BadRequestTable.MaxMessageBytes)}");

        string response = await RawRequest.ExchangeAsync(
            service.Address, RawRequest.Bytes("PUT /message", body, "Content-Type: application/json"), closesSending: true);

        RawRequest.Parse(response).Status.ShouldBe(200);
    }

    [Fact]
    public async Task Several_requests_at_once_all_get_a_response()
    {
        await using Service service = await ServiceWithMessageAsync();
        string requests =
            string.Concat(Enumerable.Repeat("GET /topic HTTP/1.1\r\nHost: t\r\n\r\n", 20))
            + "GET /message/orders HTTP/1.1\r\nHost: t\r\n\r\n";

        string responses =
            await RawRequest.ExchangeAsync(service.Address, Encoding.ASCII.GetBytes(requests), closesSending: true);

        responses.Split("HTTP/1.1 200 OK").Length.ShouldBe(22);
        responses.ShouldEndWith("\"message\":\"m0\"}");
    }

    [Fact]
    public async Task A_request_that_has_to_wait_gets_a_response_too()
    {
        await using Service service = await ServiceWithMessageAsync();
        var leader = new TaskCompletionSource();
        service.Node.Pause = leader.Task;
        using var client = new TcpClient();
        await client.ConnectAsync(service.Address, Limit);
        NetworkStream stream = client.GetStream();

        await stream.WriteAsync(
            "GET /message/orders HTTP/1.1\r\nHost: t\r\n\r\nGET /message/orders HTTP/1.1\r\nHost: t\r\n\r\n"u8.ToArray(),
            Limit);
        client.Client.Shutdown(SocketShutdown.Send);

        // The first bytes come early: the server sends them to find out whether the client is still connected.
        byte[] early = new byte[2];
        await stream.ReadExactlyAsync(early, Limit);
        leader.SetResult();
        using var reader = new StreamReader(stream);
        string responses = Encoding.ASCII.GetString(early) + await reader.ReadToEndAsync(Limit);
        responses.ShouldStartWith("HTTP/1.1 200 OK\r\n");
        responses.ShouldContain("\"message\":\"m0\"}HTTP/1.1 404 Not Found\r\n");
    }

    [Fact]
    public async Task A_request_that_ends_within_its_body_does_nothing()
    {
        await using Service service = await ServiceWithMessageAsync();
        int before = service.Node.Submitted.Count;
        byte[] whole = RawRequest.Bytes("PUT /message", Encoding.ASCII.GetBytes(Message), "Content-Type: application/json");

        string response = await RawRequest.ExchangeAsync(service.Address, whole.AsMemory()[..^1], closesSending: true);

        response.ShouldNotContain("HTTP/1.1 200");
        service.Node.Submitted.Count.ShouldBe(before);
    }

    [Fact]
    public async Task An_idle_connection_is_closed_with_its_client()
    {
        await using Service service = await ServiceWithMessageAsync();

        (await RawRequest.ExchangeAsync(service.Address, ReadOnlyMemory<byte>.Empty, closesSending: true)).ShouldBeEmpty();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Nothing_is_done_later_for_a_client_that_is_gone(bool resets)
    {
        await using Service service = await ServiceWithMessageAsync();
        service.Node.Holds = true;
        var client = new TcpClient();
        await client.ConnectAsync(service.Address, Limit);
        await client.GetStream().WriteAsync("GET /message/orders HTTP/1.1\r\nHost: t\r\n\r\n"u8.ToArray(), Limit);
        await service.Node.Held.WaitAsync(Limit);

        client.LingerState = new LingerOption(resets, 0);
        client.Dispose();

        await service.Node.Abandoned.WaitAsync(TimeSpan.FromSeconds(20), Limit);
    }

    private static CancellationToken Limit => TestContext.Current.CancellationToken;

    private static async Task<Service> ServiceWithMessageAsync()
    {
        Service service = await Service.StartAsync();
        (await service.PutTopic(Topic)).Status.ShouldBe(201);
        (await service.PutMessage(Message.Replace("m1", "m0", StringComparison.Ordinal))).Status.ShouldBe(200);
        return service;
    }
}
