namespace RaftMQ.Client.Login;

/// <summary>The login of a command, and the certificate authorities that the command trusts.</summary>
internal sealed class ClientCredentials
{
    /// <summary>No login. The authorities of the system are trusted.</summary>
    public static ClientCredentials None { get; } = new();

    /// <summary>The password or the token; null for neither.</summary>
    public AuthenticationHeaderValue? Authorization { get; init; }

    /// <summary>The user of <see cref="Authorization"/> if it is a default that nobody has named; otherwise null.</summary>
    public string? AssumedUser { get; init; }

    public SslStreamCertificateContext? Certificate { get; init; }

    /// <summary>The trusted authorities; null for those of the system.</summary>
    public X509Certificate2Collection? Authorities { get; init; }

    /// <summary>Whether a password or a token may go to other machines in clear text.</summary>
    public bool AllowsInsecure { get; init; }

    /// <summary>
    /// Whether the caller is a command. A command looks for a node that is ready, reports a wrong address at once, and gets
    /// advice about its options. An application may start before its cluster, so it retries even if no node has ever responded.
    /// </summary>
    public bool IsOfCommand { get; init; } = true;

    /// <summary>The connect timeout. It includes the TLS handshake, which takes seconds on a busy machine.</summary>
    public TimeSpan ConnectTimeout { get; init; } = TimeSpan.FromSeconds(20);

    /// <summary>The timeout of a quick request whose failure ends the command. It includes connection and login.</summary>
    public TimeSpan FirstResponseTimeout => 2 * ConnectTimeout;

    /// <summary>The header for a user with a password (RFC 7617).</summary>
    public static AuthenticationHeaderValue Basic(string user, string password) =>
        new("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes($"{user}:{password}")));

    /// <summary>
    /// Requires that an address is safe for a password or a token: it uses TLS or loopback, or the user has allowed clear text.
    /// </summary>
    /// <exception cref="CommandFailedException">Other machines could read the secret.</exception>
    public void RequirePrivate(Uri url)
    {
        if (url.Scheme != Uri.UriSchemeHttps && !url.IsLoopback && !AllowsInsecure)
        {
            throw new CommandFailedException(
                ExitCode.Configuration,
                $"{url.GetLeftPart(UriPartial.Authority)} was not contacted, "
                + "because a password or a token would cross the network in clear text; write https://, or add --allow-insecure");
        }
    }

    /// <summary>
    /// Creates an HTTP client that has no response timeout and follows no redirects. If the login or the certificate of a node is
    /// refused, a request throws a <see cref="CommandFailedException"/>.
    /// </summary>
    /// <param name="url">The first node. All other nodes must have the same scheme.</param>
    public HttpClient CreateClient(Uri url)
    {
        var sockets = new SocketsHttpHandler
        {
            AllowAutoRedirect = false,
            UseProxy = false,
            UseCookies = false,
            ConnectTimeout = ConnectTimeout,
        };
        if (url.Scheme == Uri.UriSchemeHttps)
        {
            sockets.SslOptions = new SslClientAuthenticationOptions
            {
                ClientCertificateContext = Certificate,
                CertificateChainPolicy = NodeTrust.PolicyOf(Authorities),
                RemoteCertificateValidationCallback = (_, certificate, chain, errors) =>
                    NodeTrust.Require(
                        certificate as X509Certificate2, chain, errors,
                        IsOfCommand ? "--ca or RAFTMQ_CA" : nameof(RaftMQClientOptions.CertificateAuthorities)),
            };
        }

        return new HttpClient(new LoginHandler(this, url.Scheme, sockets)) { Timeout = Timeout.InfiniteTimeSpan };
    }
}
