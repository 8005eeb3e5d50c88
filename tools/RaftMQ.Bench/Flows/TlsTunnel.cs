using System.Net;
using System.Net.Security;
using System.Net.Sockets;

namespace RaftMQ.Bench.Flows;

/// <summary>Carries one connection over TLS. <c>SslStream</c> cannot work with the non-blocking sockets of the clients.</summary>
internal static class TlsTunnel
{
    /// <summary>Connects to a broker, and lets <paramref name="socket"/> send and receive the clear text.</summary>
    /// <exception cref="System.Security.Authentication.AuthenticationException">The system does not trust the broker.</exception>
    public static void Connect(Socket socket, string host, int port)
    {
        var remote = new SslStream(new TcpClient(host, port) { NoDelay = true }.GetStream());
        remote.AuthenticateAsClient(host);
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        socket.Connect(listener.LocalEndpoint);
        Socket accepted = listener.AcceptSocket();
        accepted.NoDelay = true;
        _ = CopyAsync(new NetworkStream(accepted, ownsSocket: true), remote);
    }

    private static async Task CopyAsync(Stream local, Stream remote)
    {
        await using (local)
        await using (remote)
        {
            await Task.WhenAny(local.CopyToAsync(remote), remote.CopyToAsync(local));
        }
    }
}
