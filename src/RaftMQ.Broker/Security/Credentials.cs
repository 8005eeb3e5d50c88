namespace RaftMQ.Broker.Security;

/// <summary>The credentials that a client presents to log in.</summary>
/// <param name="address">The address of the client; null for a client in this process.</param>
public readonly struct Credentials(IPAddress? address)
{
    public IPAddress Address { get; } =
        address is null ? IPAddress.Loopback : address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address;

    /// <summary>The user name; null if the secret or the certificate identifies the user.</summary>
    public string? User { get; init; }

    /// <summary>A password, a token or a JWT; null for none.</summary>
    public string? Secret { get; init; }

    /// <summary>The client certificate; null for none. Used only if there is no secret.</summary>
    public CertificateLogin? Certificate { get; init; }

    /// <summary>
    /// Whether the request may come from another machine, even if its address is the loopback address. It has the headers of a
    /// proxy, or a host name that somebody else may own: a web page can point its own name at that address (DNS rebinding).
    /// </summary>
    public bool MayBeRemote { get; init; }

    /// <summary>
    /// Whether the login must work while the cluster has no leader. The node then uses its local copy of the users. Meant for
    /// requests that only show the node's status.
    /// </summary>
    public bool NeedsNoLeader { get; init; }

    /// <summary>Whether the client shows neither a secret nor a certificate.</summary>
    public bool IsEmpty => Secret is null && Certificate is null;

    public bool IsFromThisMachine => IPAddress.IsLoopback(Address) && !MayBeRemote;

    internal IClientConnection? Connection { private get; init; }

    internal bool HasLeft => Connection is IConnectedClient { IsDisconnected: true } or { Aborted.IsCancellationRequested: true };
}
