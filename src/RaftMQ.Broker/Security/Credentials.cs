using System.Net;

namespace RaftMQ.Broker.Security;

/// <summary>What a client shows to log in. Nothing at all stands for the guest.</summary>
/// <param name="address">The address of the client; null if it is in this process.</param>
public readonly struct Credentials(IPAddress? address)
{
    /// <summary>The address of the client.</summary>
    public IPAddress Address { get; } =
        address is null ? IPAddress.Loopback : address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address;

    /// <summary>The name of a user; null if the secret or the certificate names it.</summary>
    public string? User { get; init; }

    /// <summary>A password, a token or a JWT; null for none.</summary>
    public string? Secret { get; init; }

    /// <summary>Its certificate; null for none. It only counts if there is no secret.</summary>
    public CertificateLogin? Certificate { get; init; }

    /// <summary>
    /// Whether it addresses this node by a name that somebody else may own. A web page can point
    /// its own name at the loopback address (DNS rebinding), and a proxy passes on such names.
    /// </summary>
    public bool NamesForeignHost { get; init; }

    /// <summary>
    /// Whether the login must work while the cluster has no leader. The node then uses the users
    /// that it knows. That is for requests that only show its state.
    /// </summary>
    public bool NeedsNoLeader { get; init; }
}
