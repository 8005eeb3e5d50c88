using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Logging.Abstractions;
using RaftMQ.Http.Connections;
using RaftMQ.Server.Configuration;
using RaftMQ.Server.Ports;

namespace RaftMQ.Integration.Tests.Server.Ports;

/// <summary>Clients on the same machine reach a node as "localhost", with IPv4 or IPv6.</summary>
public sealed class LoopbackClientTests
{
    [Fact]
    public async Task A_node_on_the_IPv4_loopback_address_also_responds_on_the_IPv6_one()
    {
        Assert.SkipUnless(Socket.OSSupportsIPv6, "there is no IPv6 here");
        int port;
        using (var free = new TcpListener(IPAddress.IPv6Loopback, 0))
        {
            free.Start();
            port = ((IPEndPoint)free.LocalEndpoint).Port;
        }

        await using ClientListener listener = await ClientListener.StartAsync(
            [new Listener(ListenerKind.Client, new IPEndPoint(IPAddress.Loopback, port))],
            new ClientConnections(new HttpOptions(), new ByteBudget(int.MaxValue, TimeProvider.System)),
            app => app.Run(_ => Task.CompletedTask),
            NullLoggerFactory.Instance);

        foreach (IPAddress address in new[] { IPAddress.Loopback, IPAddress.IPv6Loopback })
        {
            (await RawRequest.SendAsync(new IPEndPoint(address, port), RawRequest.Bytes("GET /", []))).Status.ShouldBe(200);
        }
    }
}
