using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging.Abstractions;
using RaftMQ.Http.Connections;
using RaftMQ.Server.Configuration;
using RaftMQ.Server.Ports;

namespace RaftMQ.Integration.Tests.Server.Ports;

public sealed class ClientListenerTests
{
    [Fact]
    public async Task A_listener_that_accepts_no_more_connections_serves_the_open_ones()
    {
        await using ClientListener listener = await ClientListener.StartAsync(
            [new Listener(ListenerKind.Client, new IPEndPoint(IPAddress.Loopback, 0))],
            new ClientConnections(new HttpOptions(), new ByteBudget(int.MaxValue, TimeProvider.System)),
            app => app.Run(context => context.Response.WriteAsync(context.Connection.Id)),
            NullLoggerFactory.Instance);
        using var client = new HttpClient { BaseAddress = listener.Address };
        string connection = await client.GetStringAsync("/");

        await listener.StopAcceptingAsync();

        (await client.GetStringAsync("/")).ShouldBe(connection);
        using var late = new TcpClient();
        SocketException refused =
            await Should.ThrowAsync<SocketException>(() => late.ConnectAsync(IPAddress.Loopback, listener.Address.Port));
        refused.SocketErrorCode.ShouldBe(SocketError.ConnectionRefused);
        await listener.StopAsync(TimeSpan.FromSeconds(1));
    }
}
