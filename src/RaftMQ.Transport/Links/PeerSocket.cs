using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;

namespace RaftMQ.Transport.Links;

/// <summary>
/// Opens sockets with the options for peers: small packets are sent at once, and a dead peer is
/// noticed within seconds.
/// </summary>
internal static class PeerSocket
{
    /// <summary>
    /// The keep-alive settings for an idle connection. It is closed after the third probe without
    /// an answer.
    /// </summary>
    private const int KeepAliveIdleSeconds = 1;
    private const int KeepAliveIntervalSeconds = 1;
    private const int KeepAliveProbes = 3;

    /// <summary>
    /// The limit for unacknowledged data. TCP sends lost data again after 0.2 s, 0.4 s, 0.8 s and
    /// so on. So after a network failure an old connection stays silent about as long as the
    /// failure lasted, while a new one works at once. With a lower limit, a few lost packets would
    /// end the connection.
    /// </summary>
    private const int UserTimeoutMilliseconds = 4_000;

    private const int LinuxTcpLevel = 6;
    private const int LinuxTcpUserTimeout = 18;

    /// <summary>Opens a connection.</summary>
    /// <returns>The socket; null if nothing answered in time. Then also whether the connection was
    /// refused, because no process listens there.</returns>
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

            // TCP can connect a socket to itself, if the system picks the target port as the local
            // port. That would also occupy the port on which the peer is to listen.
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
            // A peer may have sent the address. The system may not support it, or refuse its name.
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
            // RFC 5482. Keep-alive alone does not end a connection while data is unacknowledged.
            Span<byte> value = stackalloc byte[sizeof(int)];
            BinaryPrimitives.WriteInt32LittleEndian(value, UserTimeoutMilliseconds);
            socket.SetRawSocketOption(LinuxTcpLevel, LinuxTcpUserTimeout, value);
        }
    }
}
