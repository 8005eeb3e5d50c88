namespace RaftMQ.Transport.Tls;

/// <summary>The certificate that a node presents to its peers, and the requirements for the peers' certificates.</summary>
/// <param name="Own">The certificate of this node with its key and its chain.</param>
/// <param name="Authorities">One of these authorities must have signed the certificate of a peer.</param>
/// <param name="NodeName">The common name that the certificate of a peer must have.</param>
public sealed record PeerCertificates(SslStreamCertificateContext Own, TrustedAuthorities Authorities, string NodeName);
