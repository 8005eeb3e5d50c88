using System.Net;
using System.Net.Sockets;

namespace RaftMQ.Cluster.Tests.Chaos;

/// <summary>
/// Forwards a loopback port to a port of a node. A client library creates its own sockets, so it cannot enter the network of
/// the node. TLS passes through unchanged.
/// </summary>
internal sealed class PortForwarder : IDisposable
{
    private readonly Socket _listener = NewSocket();
    private readonly Link _link = new(0);
    private readonly Machine _machine;
    private readonly IPEndPoint _target;

    /// <param name="machine">The machine of the node.</param>
    /// <param name="target">The port as that machine sees it; null for AMQP with TLS.</param>
    /// <param name="conditions">The conditions between the client and the node; null for a perfect link.</param>
    public PortForwarder(Machine machine, IPEndPoint? target = null, LinkConditions? conditions = null)
    {
        if (conditions is not null)
        {
            _link.Begin(conditions);
        }

        (_machine, _target) = (machine, target ?? new IPEndPoint(machine.Client.Address, Network.AmqpsPort));
        _listener.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        _listener.Listen();
        Address = (IPEndPoint)_listener.LocalEndPoint!;
        _ = AcceptAsync();
    }

    public IPEndPoint Address { get; }

    public void Dispose() => _listener.Dispose();

    private static Socket NewSocket() => new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);

    private async Task AcceptAsync()
    {
        try
        {
            while (true)
            {
                _ = PassAsync(await _listener.AcceptAsync());
            }
        }
        catch (Exception ended) when (ended is ObjectDisposedException or SocketException)
        {
            // The test has ended.
        }
    }

    private async Task PassAsync(Socket client)
    {
        using Socket node = _machine.Network!.Run(NewSocket);
        try
        {
            await node.ConnectAsync(_target);
            await new ProxiedConnection(client, node, _link, _link).RunAsync(CancellationToken.None);
        }
        catch (SocketException)
        {
            client.Close(0);
        }
    }
}
