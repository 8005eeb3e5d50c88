namespace RaftMQ.Broker.Security;

/// <summary>
/// A client certificate that the listener has verified. The listener sets this record as a feature of the connection. A
/// connection without a valid certificate lacks the feature.
/// </summary>
/// <param name="Name">The certificate's common name, which is a user name.</param>
/// <param name="IsNode">Whether the certificate belongs to a node of this cluster.</param>
public sealed record CertificateLogin(string Name, bool IsNode, DateTimeOffset ExpiresAt)
{
    /// <summary>The common name of all node certificates.</summary>
    public const string NodeName = "raftmq-node";
}
