using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;

namespace RaftMQ.Transport.Links;

/// <summary>
/// Opens and configures peer sockets: small packets are sent at once, and a dead peer is detected within seconds.
/// </summary>
internal static class PeerSocket
{
    /// <summary>TCP keep-alive: an idle connection is closed after three probes without a response.</summary>
    private const int KeepAliveIdleSeconds = 1;
    private const int KeepAliveIntervalSeconds = 1;
    private const int KeepAliveProbes = 3;

    /// <summary>
    /// How long sent data may stay unacknowledged before the connection is closed. Reconnecting is faster than waiting: TCP
    /// doubles its retransmission delay (0.2 s, 0.4 s, 0.8 s and so on), so after a network outage an old connection stays silent
    /// for about as long as the outage lasted. A lower timeout would close the connection after only a few lost packets.
    /// </summary>
    private const int UserTimeoutMilliseconds = 4_000;

    private const int LinuxTcpLevel = 6;
    private const int LinuxTcpUserTimeout = 18;

    /// <summary>Opens a connection.</summary>
    /// <returns>
    /// The socket, or null if the attempt failed or timed out. <c>IsRefused</c> is true if no process listens at the address.
    /// </returns>
    public static async Task<(Socket? Socket, bool IsRefused)> ConnectAsync(
        EndPoint address, TimeSpan timeout, CancellationToken stopping)
    {
        Socket? socket = null;
        try
        {
            socket = address is IPEndPoint ip
                ? new Socket(ip.AddressFamily, SocketType.Stream, ProtocolType.Tcp)
                : new Socket(SocketType.Stream, ProtocolType.Tcp);
            using var limit = CancellationTokenSource.CreateLinkedTokenSource(stopping);
            limit.CancelAfter(timeout);
            await socket.ConnectAsync(address, limit.Token).ConfigureAwait(false);

            // TCP can connect a socket to itself, if the operating system picks the target port as the local port. That
            // connection would also block the port on which the peer must listen.
            if (Equals(socket.LocalEndPoint, socket.RemoteEndPoint))
            {
                socket.Dispose();
                return default;
            }

            Prepare(socket);
            return (socket, false);
        }
        catch (Exception failure)
            when (failure is SocketException or OperationCanceledException or IOException or ArgumentException)
        {
            // The address may come from a peer. The operating system may not support the address, or may reject its host name.
            socket?.Dispose();
            return (null, failure is SocketException { SocketErrorCode: SocketError.ConnectionRefused });
        }
    }

    /// <summary>Sets the options of a connected socket.</summary>
    public static void Prepare(Socket socket)
    {
        socket.NoDelay = true;
        socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, KeepAliveIdleSeconds);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveInterval, KeepAliveIntervalSeconds);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveRetryCount, KeepAliveProbes);
        if (OperatingSystem.IsLinux())
        {
            // Set the TCP user timeout (RFC 5482). Keep-alive alone does not end a connection while data is unacknowledged.
            Span<byte> value = stackalloc byte[sizeof(int)];
            BinaryPrimitives.WriteInt32LittleEndian(value, UserTimeoutMilliseconds);
            socket.SetRawSocketOption(LinuxTcpLevel, LinuxTcpUserTimeout, value);
        }
    }
}
