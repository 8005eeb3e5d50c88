using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;

namespace RaftMQ.Server.Tests.Commands;

/// <summary>Free ports of the loopback interface, from the system.</summary>
internal static class FreePorts
{
    /// <summary>The system may give a port again before the node of a test has bound it.</summary>
    private static readonly ConcurrentDictionary<int, bool> Given = new();

    public static int[] Take(int count) => [.. Enumerable.Range(0, count).Select(_ => Take())];

    public static int Take()
    {
        for (int attempt = 0; attempt < 1_000; attempt++)
        {
            // It does not listen. A process that another test starts now would keep it open for a
            // moment, and only a listening socket blocks its port.
            using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
            socket.Bind(new IPEndPoint(IPAddress.Loopback, 0));
            int port = ((IPEndPoint)socket.LocalEndPoint!).Port;
            if (Given.TryAdd(port, true))
            {
                return port;
            }
        }

        throw new InvalidOperationException("the system gives only ports that tests have had already");
    }
}
