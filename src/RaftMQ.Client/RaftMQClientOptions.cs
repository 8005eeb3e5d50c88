namespace RaftMQ.Client;

/// <summary>The settings of a <see cref="RaftMQClient"/>. The client copies the settings when it is created.</summary>
public sealed class RaftMQClientOptions
{
    /// <summary>The HTTP addresses of the nodes, such as <c>http://127.0.0.1:8080</c>. List all nodes for a fail-over.</summary>
    public IList<Uri> Nodes { get; set; } = [];

    /// <summary>The virtual host; null for the default virtual host.</summary>
    public string? VirtualHost { get; set; }

    /// <summary>The user, together with <see cref="Password"/>. A client without a login sends guest:guest.</summary>
    public string? User { get; set; }

    /// <summary>The password of <see cref="User"/>.</summary>
    public string? Password { get; set; }

    /// <summary>An access token, instead of a user and a password.</summary>
    public string? Token { get; set; }

    /// <summary>The client certificate with its private key, for a login over TLS.</summary>
    public SslStreamCertificateContext? Certificate { get; set; }

    /// <summary>The authorities that sign the certificates of the nodes; null for the authorities of the system.</summary>
    public X509Certificate2Collection? CertificateAuthorities { get; set; }

    /// <summary>Whether a password or a token may go to other machines without TLS.</summary>
    public bool AllowInsecure { get; set; }

    /// <summary>
    /// How long the client waits for a silent node before it tries the next node. A slow upload or download may take longer, as
    /// long as bytes move. The default is 10 seconds.
    /// </summary>
    public TimeSpan RequestTimeout { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>How long a request is retried after its first failure. 30 seconds by default, 5 minutes at most.</summary>
    public TimeSpan RetryTimeout { get; set; } = TimeSpan.FromSeconds(ApiClient.MaxRetrySeconds);

    /// <summary>
    /// How objects become JSON bodies, and back. The default is <see cref="JsonSerializerOptions.Web"/>. For source-generated
    /// JSON, use the options of your <c>JsonSerializerContext</c>.
    /// </summary>
    public JsonSerializerOptions? JsonOptions { get; set; }

    /// <summary>Gets the retries, the exceptions of handlers and the lost leases; null for no log.</summary>
    public ILoggerFactory? LoggerFactory { get; set; }

    /// <summary>The clock for retries and for the extension of leases.</summary>
    public TimeProvider TimeProvider { get; set; } = TimeProvider.System;

    /// <summary>Returns what is wrong with the settings; null if the settings are valid.</summary>
    internal string? FindProblem() => this switch
    {
        { Nodes: null or [] } => "Nodes is empty; add the HTTP address of a node, for example http://127.0.0.1:8080",
        _ when Nodes.Any(url => url is not { IsAbsoluteUri: true, Scheme: "http" or "https", UserInfo: "", PathAndQuery: "/" }) =>
            "Nodes has an invalid address; write http://host:port or https://host:port, without a login or a path",
        _ when (User is null) != (Password is null) => "User and Password belong together; set both or neither",
        { User: not null, Token: not null } => "User and Token are two logins; set only one",
        { Token: { } token } when token.Length == 0 || token.AsSpan().ContainsAnyExceptInRange('!', '~') =>
            "Token is empty or has invalid characters; remove spaces and line breaks",
        _ when (User ?? Token) is not null && !AllowInsecure && Nodes.Any(url => url is { Scheme: "http", IsLoopback: false }) =>
            "The password or the token would cross the network in clear text; write https:// in Nodes, or set AllowInsecure",
        { RequestTimeout.TotalMinutes: <= 0 or > 2 } => "RequestTimeout must be positive, and at most 2 minutes",

        // The cluster remembers an idempotency key for ten minutes. A later retry could store a message twice.
        { RetryTimeout.TotalMinutes: < 0 or > 5 } => "RetryTimeout must be between 0 and 5 minutes",
        { TimeProvider: null } => "TimeProvider is null; use TimeProvider.System",
        _ => null,
    };

    internal ClientCredentials ToCredentials() => new()
    {
        Authorization = this switch
        {
            { User: { } user, Password: { } password } => ClientCredentials.Basic(user, password),
            { Token: { } token } => new AuthenticationHeaderValue("Bearer", token),
            { Certificate: null } => ClientCredentials.Basic("guest", "guest"),
            _ => null,
        },
        Certificate = Certificate,
        Authorities = CertificateAuthorities is null ? null : new(CertificateAuthorities),
        ConnectTimeout = RequestTimeout,
    };
}
