using System.Collections.Concurrent;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;

namespace RaftMQ.Bench.Load;

/// <summary>The ports of this machine that use TLS. The rest of the benchmark knows a node only by its port.</summary>
internal static class TlsPorts
{
    private static readonly ConcurrentDictionary<int, SslClientAuthenticationOptions> Options = [];

    /// <summary>From now on, connections to a port use the certificates in a TLS folder.</summary>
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

    /// <summary>Performs the handshake; null if the port uses clear text.</summary>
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

    /// <summary>SslStream makes a zero-byte read before each record. This stream saves the system call for that read.</summary>
    private sealed class DirectStream(Socket socket) : NetworkStream(socket)
    {
        public override int Read(Span<byte> buffer) => buffer.IsEmpty ? 0 : Socket.Receive(buffer);

        public override void Write(ReadOnlySpan<byte> buffer) => Socket.Send(buffer);
    }
}
