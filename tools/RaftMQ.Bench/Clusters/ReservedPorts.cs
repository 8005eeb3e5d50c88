using System.Net;
using System.Net.Sockets;

namespace RaftMQ.Bench.Clusters;

/// <summary>
/// Free loopback ports that the operating system has chosen. The ports stay reserved until this object is disposed. The system
/// prefers odd ports for listeners and even ports for outgoing connections. So an outgoing connection does not occupy the port of
/// a node while the node restarts.
/// </summary>
internal sealed class ReservedPorts : IDisposable
{
    private readonly List<Socket> _sockets = [];

    public ReservedPorts(int count)
    {
        for (int i = 0; i < count; i++)
        {
            var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
            _sockets.Add(socket);
            socket.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        }

        Ports = [.. _sockets.Select(socket => ((IPEndPoint)socket.LocalEndPoint!).Port)];
    }

    public IReadOnlyList<int> Ports { get; }

    public void Dispose() => _sockets.ForEach(socket => socket.Dispose());
}
