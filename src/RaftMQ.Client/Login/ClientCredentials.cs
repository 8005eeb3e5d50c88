using RaftMQ.Sockets;

namespace RaftMQ.Client.Login;

/// <summary>The login of a client, and the certificate authorities that the client trusts.</summary>
internal class ClientCredentials
{
    /// <summary>All clients of the process share the addresses that have worked.</summary>
    public static HostConnector Connector { get; } = new();

    /// <summary>The password or the token; null for neither.</summary>
    public AuthenticationHeaderValue? Authorization { get; init; }

    public SslStreamCertificateContext? Certificate { get; init; }

    /// <summary>The trusted authorities; null for those of the system.</summary>
    public X509Certificate2Collection? Authorities { get; init; }

    /// <summary>Where a user names the authorities, for the advice about a certificate that is not trusted.</summary>
    public string AuthoritiesOption { get; init; } = nameof(RaftMQClientOptions.CertificateAuthorities);

    /// <summary>The connect timeout. It includes the TLS handshake, which takes seconds on a busy machine.</summary>
    public TimeSpan ConnectTimeout { get; init; } = TimeSpan.FromSeconds(20);

    /// <summary>The header for a user with a password (RFC 7617).</summary>
    public static AuthenticationHeaderValue Basic(string user, string password) =>
        new("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes($"{user}:{password}")));

    /// <summary>Creates an HTTP client that has no response timeout and follows no redirects.</summary>
    /// <param name="url">The first node. All other nodes must have the same scheme.</param>
    public HttpClient CreateClient(Uri url) => new(CreateHandler(url)) { Timeout = Timeout.InfiniteTimeSpan };

    protected virtual HttpMessageHandler CreateHandler(Uri url)
    {
        var sockets = new SocketsHttpHandler
        {
            AllowAutoRedirect = false,
            UseProxy = false,
            UseCookies = false,
            ConnectTimeout = ConnectTimeout,
            ConnectCallback = Connector.ConnectAsync,
        };
        if (url.Scheme == Uri.UriSchemeHttps)
        {
            sockets.SslOptions = new SslClientAuthenticationOptions
            {
                ClientCertificateContext = Certificate,
                CertificateChainPolicy = NodeTrust.PolicyOf(Authorities),
                RemoteCertificateValidationCallback = (_, certificate, chain, errors) =>
                    NodeTrust.Require(certificate as X509Certificate2, chain, errors, AuthoritiesOption),
            };
        }

        return new LoginHandler(this, url.Scheme, sockets);
    }
}
