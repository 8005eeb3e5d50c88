using System.Collections.Concurrent;
using System.Security.Authentication;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using RaftMQ.Connections;

namespace RaftMQ.Server.Security;

/// <summary>
/// TLS on the ports for clients. A client needs no certificate. In the protocols of <see cref="NodeSettings.CertificateLogins"/>,
/// a certificate must be valid, and gives the connection the feature <see cref="CertificateLogin"/> if it has a name.
/// </summary>
internal sealed class ClientTls(NodeCertificates certificates, NodeSettings settings, ClientErrors errors)
{
    /// <summary>The first byte of an MQTT connection.</summary>
    private const byte MqttConnect = 0x10;

    /// <summary>How long a client may take to begin its handshake.</summary>
    private static readonly TimeSpan HelloTimeout = TimeSpan.FromSeconds(10);

    /// <summary>
    /// The timeout of the handshake. It is long, because it includes the wait for our processor when all clients reconnect at
    /// once. The limits of the port evict handshakes when their places are needed.
    /// </summary>
    private static readonly TimeSpan HandshakeTimeout = TimeSpan.FromSeconds(60);

    private readonly ConcurrentDictionary<Protocol, FairSemaphore> _hellos = [];

    /// <summary>The line in which the ClientHellos of a protocol wait, by their network.</summary>
    public FairSemaphore HellosOf(Protocol protocol) => _hellos.GetOrAdd(protocol, _ => new FairSemaphore(1, 1));

    /// <summary>Adds TLS to a port.</summary>
    /// <param name="toClearText">The response to a client without TLS.</param>
    public void Use(ListenOptions listen, Protocol protocol, ReadOnlyMemory<byte> toClearText = default)
    {
        FairSemaphore hellos = HellosOf(protocol);
        listen.Use(next => async connection =>
        {
            if (await BeginsWithTlsAsync(connection, protocol, toClearText))
            {
                await next(connection);
            }
        });
        listen.Use(CloseBrokenTls);
        listen.Use(Pipes.ReadFairly);
        listen.UseHttps(new TlsHandshakeCallbackOptions
        {
            HandshakeTimeout = HandshakeTimeout,
            OnConnection = async handshake =>
            {
                await WaitForTurnAsync(hellos, handshake.Connection);
                return OptionsFor(handshake, protocol);
            },
        });
        listen.Use(next => connection =>
        {
            connection.Features.Set(new HandshakeDone());
            return next(connection);
        });
    }

    /// <summary>
    /// The reply to a ClientHello needs a signature, but the hello costs the client nothing. So only one hello of a port
    /// is in the queue of the thread pool at a time, and all other work passes a flood. A client that has left gets no reply.
    /// </summary>
    private static async Task WaitForTurnAsync(FairSemaphore hellos, ConnectionContext connection)
    {
        IPAddress address = (connection.RemoteEndPoint as IPEndPoint)?.Address ?? IPAddress.None;
        using IDisposable turn = await hellos.TakeAsync($"{ConnectionGate.NetworkOf(address)}", connection.ConnectionClosed);
        await Task.Yield();
    }

    /// <summary>
    /// Closes a connection with an unreadable ClientHello or a corrupt record. Kestrel would log an error for each such
    /// connection, so a client without a login could fill the log.
    /// </summary>
    private static ConnectionDelegate CloseBrokenTls(ConnectionDelegate next) => async connection =>
    {
        try
        {
            await next(connection);
        }
        catch (Exception failure) when (HelloFailure.Is(failure) && connection.Features.Get<HandshakeDone>() is null)
        {
            // The connection ends in the same way as after a failed handshake.
        }
        catch (IOException)
        {
            // Kestrel flushes the unsent bytes at the end. After a corrupt record, TLS encrypts nothing more.
        }
    };

    /// <summary>
    /// Chooses the public certificate, unless only the node certificate has the requested name. A joining node and
    /// <c>raftmq cluster</c> use the names of the members, and a public authority does not sign internal names.
    /// </summary>
    private static CertificateSet CertificateFor(string serverName, CertificateSet node, CertificateSet? other)
    {
        return other is null || (Matches(node) && !Matches(other)) ? node : other;

        // The client chooses the name, and MatchesHostname throws for an invalid name.
        bool Matches(CertificateSet set) =>
            Uri.CheckHostName(serverName) == UriHostNameType.Dns && set.Own.TargetCertificate.MatchesHostname(serverName);
    }

    /// <summary>Refuses a client without TLS. HTTP and AMQP begin with a letter, and MQTT with CONNECT.</summary>
    private async Task<bool> BeginsWithTlsAsync(ConnectionContext connection, Protocol protocol, ReadOnlyMemory<byte> toClearText)
    {
        try
        {
            using var timeout = new CancellationTokenSource(HelloTimeout, TimeProvider.System);
            ReadResult read = await connection.Transport.Input.ReadAsync(timeout.Token);
            bool hasByte = new SequenceReader<byte>(read.Buffer).TryPeek(out byte first);
            if (!char.IsAsciiLetter((char)first) && first != MqttConnect)
            {
                connection.Transport.Input.AdvanceTo(read.Buffer.Start);
                return hasByte;
            }

            errors.RecordClosed(
                protocol.Name, connection.RemoteEndPoint,
                $"it sent clear text to the TLS port {connection.LocalEndPoint}; use {protocol.Scheme(usesTls: true)}://");
            connection.Transport.Input.AdvanceTo(read.Buffer.End);
            await connection.Transport.Output.WriteAsync(toClearText, timeout.Token);
            return false;
        }
        catch (Exception gone) when (gone is OperationCanceledException or IOException)
        {
            return false;
        }
    }

    private SslServerAuthenticationOptions OptionsFor(TlsHandshakeCallbackContext handshake, Protocol protocol)
    {
        ConnectionContext connection = handshake.Connection;
        (CertificateSet node, CertificateSet? other) = (certificates.Node, certificates.Public);
        X509ChainPolicy policy = node.Authorities.PolicyFor(TrustedAuthorities.ClientUsage);
        policy.CustomTrustStore.AddRange(other?.Authorities.Certificates.ToArray() ?? []);
        return new SslServerAuthenticationOptions
        {
            ServerCertificateContext = CertificateFor(handshake.ClientHelloInfo.ServerName, node, other).Own,
            EnabledSslProtocols = SslProtocols.Tls12 | SslProtocols.Tls13,
            ApplicationProtocols = [protocol.Alpn],
            AllowRenegotiation = false,

            // Disable session resumption, because a resumed session no longer has the client's intermediate certificates.
            AllowTlsResume = false,

            // Despite its name, this option only requests a certificate. The callback below also accepts a client without one.
            ClientCertificateRequired = true,
            CertificateChainPolicy = policy,
            RemoteCertificateValidationCallback =
                (_, shown, chain, faults) => shown is null || Accept((X509Certificate2)shown, chain, faults),
        };

        bool Accept(X509Certificate2 shown, X509Chain? chain, SslPolicyErrors faults)
        {
            (CertificateLogin? login, string? problem) = Check(shown, chain, faults, node.Authorities);
            bool logsIn = settings.CertificateLogins.Contains(protocol);

            // Nodes join, and operators change the members, over HTTP with the certificate of a node.
            if (logsIn || (login is { IsNode: true } && protocol == Protocol.Http))
            {
                connection.Features.Set(login);
            }
            else if (login is not null)
            {
                connection.Features.Set(new IgnoredCertificate());
            }

            bool isRefused = problem is not null && (logsIn || settings.VerifiesAllCertificates);
            if (isRefused)
            {
                errors.Record(new(
                    ClientErrorReport.LoginRefused, protocol.Name,
                    $"its certificate {problem}; `raftmq secure client` creates a valid one",
                    Address: $"{connection.RemoteEndPoint}"));
            }

            return !isRefused;
        }
    }

    /// <returns>
    /// The login that the certificate gives, or what is wrong with it. A valid certificate without a common name gives neither.
    /// Many issuers write only alternative names, and their clients log in with a password.
    /// </returns>
    private static (CertificateLogin? Login, string? Problem) Check(
        X509Certificate2 shown, X509Chain? chain, SslPolicyErrors faults, TrustedAuthorities own)
    {
        if (faults != SslPolicyErrors.None || chain is null)
        {
            return (null, TrustedAuthorities.ProblemOf(chain));
        }

        if (TrustedAuthorities.NameOf(shown) is not { } name)
        {
            return (null, null);
        }

        bool isNode = name == CertificateLogin.NodeName;
        if (isNode && !own.IsRootOf(chain))
        {
            return (null, "has the name of a node, but is signed by an authority of tls.publicFolder");
        }

        DateTime end = chain.ChainElements.Min(element => element.Certificate.NotAfter.ToUniversalTime());
        return (new CertificateLogin(name, isNode, end), null);
    }

    private sealed class HandshakeDone;
}
