using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;

namespace RaftMQ.Testing;

/// <summary>Free ports of the loopback interface, from the system.</summary>
public static class FreePorts
{
    /// <summary>
    /// The sockets stay bound, so the system gives their ports to no other test. They do not listen, so a node can still use the
    /// ports: .NET sets SO_REUSEADDR (socket(7)). Other systems do not allow that, so there the port is only remembered.
    /// </summary>
    private static readonly ConcurrentDictionary<int, Socket> Reserved = [];

    public static int[] Take(int count) => [.. Enumerable.Range(0, count).Select(_ => Take())];

    public static int Take() => TakeInARow(1);

    public static IPEndPoint TakeAddress() => new(IPAddress.Loopback, Take());

    /// <summary>Reserves consecutive ports, and returns the first.</summary>
    public static int TakeInARow(int count)
    {
        for (int attempt = 0; attempt < 100; attempt++)
        {
            if (Reserve(0) is { } first && Enumerable.Range(first + 1, count - 1).All(port => Reserve(port) is not null))
            {
                return first;
            }
        }

        throw new InvalidOperationException($"no {count} free ports in a row");
    }

    /// <param name="port">0 for any port.</param>
    /// <returns>The port, or null if the port is in use.</returns>
    private static int? Reserve(int port)
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            socket.Bind(new IPEndPoint(IPAddress.Loopback, port));
            int bound = ((IPEndPoint)socket.LocalEndPoint!).Port;
            if (Reserved.TryAdd(bound, socket))
            {
                if (!OperatingSystem.IsLinux())
                {
                    socket.Dispose();
                }

                return bound;
            }
        }
        catch (SocketException inUse) when (inUse.SocketErrorCode == SocketError.AddressAlreadyInUse)
        {
            // The caller tries another port.
        }

        socket.Dispose();
        return null;
    }
}
