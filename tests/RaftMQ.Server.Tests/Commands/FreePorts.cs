using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;

namespace RaftMQ.Server.Tests.Commands;

/// <summary>Free ports of the loopback interface, from the system.</summary>
internal static class FreePorts
{
    /// <summary>
    /// The sockets stay bound, so the system gives their ports to no other test. They do not
    /// listen, so a node can still use the ports: .NET sets SO_REUSEADDR (socket(7)).
    /// </summary>
    private static readonly ConcurrentBag<Socket> Reserved = [];

    public static int[] Take(int count) => [.. Enumerable.Range(0, count).Select(_ => Take())];

    public static int Take()
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        Reserved.Add(socket);
        socket.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        return ((IPEndPoint)socket.LocalEndPoint!).Port;
    }
}
