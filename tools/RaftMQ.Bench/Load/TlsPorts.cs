using System.Collections.Concurrent;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;

namespace RaftMQ.Bench.Load;

/// <summary>
/// Records which local ports use TLS, and their certificates. With this record, the rest of the benchmark can connect to a node
/// by its port alone.
/// </summary>
internal static class TlsPorts
{
    private static readonly ConcurrentDictionary<int, SslClientAuthenticationOptions> Options = [];

    /// <summary>Registers a port as a TLS port. Later connections to the port use the certificates in the folder.</summary>
    public static void Add(int port, string folder)
    {
        var policy = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
        };
        policy.CustomTrustStore.ImportFromPemFile(Path.Combine(folder, "ca.crt"));
        var own = X509Certificate2.CreateFromPemFile(Path.Combine(folder, "tls.crt"), Path.Combine(folder, "tls.key"));
        Options[port] = new SslClientAuthenticationOptions
        {
            TargetHost = "localhost",
            CertificateChainPolicy = policy,
            ClientCertificateContext = SslStreamCertificateContext.Create(own, null, offline: true),
        };
    }

    /// <summary>Performs the TLS handshake. Returns null if the port uses clear text.</summary>
    public static SslStream? Open(Socket socket, int port)
    {
        if (!Options.TryGetValue(port, out SslClientAuthenticationOptions? options))
        {
            return null;
        }

        var tls = new SslStream(new DirectStream(socket));
        try
        {
            tls.AuthenticateAsClient(options);
            return tls;
        }
        catch (AuthenticationException failure)
        {
            tls.Dispose();
            throw new IOException("the handshake of TLS failed", failure);
        }
    }

    /// <summary>
    /// A socket stream that skips the system call for a zero-byte read. SslStream makes such a read before each TLS record.
    /// </summary>
    private sealed class DirectStream(Socket socket) : NetworkStream(socket)
    {
        public override int Read(Span<byte> buffer) => buffer.IsEmpty ? 0 : Socket.Receive(buffer);

        public override void Write(ReadOnlySpan<byte> buffer) => Socket.Send(buffer);
    }
}
