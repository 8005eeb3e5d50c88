using System.Net.Security;

namespace RaftMQ.Transport.Tls;

/// <summary>What a node shows to its peers, and what it requires of them.</summary>
/// <param name="Own">The certificate of this node with its key and its chain.</param>
/// <param name="Authorities">One of them must have signed the certificate of a peer.</param>
/// <param name="NodeName">The common name that the certificate of a peer must have.</param>
public sealed record PeerCertificates(SslStreamCertificateContext Own, TrustedAuthorities Authorities, string NodeName);
