namespace RaftMQ.Broker.Security;

/// <summary>
/// The certificate that a client has shown. The listener has verified it, and sets this as a
/// feature of the connection. A connection without a valid certificate has no such feature.
/// </summary>
/// <param name="Name">Its common name, which is the name of a user.</param>
/// <param name="IsNode">Whether it is the certificate of a node of this cluster.</param>
/// <param name="ExpiresAt">When it ends.</param>
public sealed record CertificateLogin(string Name, bool IsNode, DateTimeOffset ExpiresAt)
{
    /// <summary>The common name of all certificates of nodes.</summary>
    public const string NodeName = "raftmq-node";
}
