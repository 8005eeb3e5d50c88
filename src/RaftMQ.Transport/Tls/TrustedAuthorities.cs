using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace RaftMQ.Transport.Tls;

/// <summary>
/// The certificate authorities that are trusted to sign the certificates of nodes and users. The system's trust store is never
/// used. No certificates or revocation lists are downloaded, because a certificate could make this node contact any address.
/// </summary>
public sealed class TrustedAuthorities(X509Certificate2Collection certificates)
{
    /// <summary>The extended key usage of a TLS server (RFC 5280, section 4.2.1.12).</summary>
    public const string ServerUsage = "1.3.6.1.5.5.7.3.1";

    /// <summary>The extended key usage of a TLS client.</summary>
    public const string ClientUsage = "1.3.6.1.5.5.7.3.2";

    private const string CommonName = "2.5.4.3";

    public IReadOnlyList<X509Certificate2> Certificates { get; } = [.. certificates];

    /// <summary>The common name of a certificate; null if it has none or several.</summary>
    public static string? NameOf(X509Certificate2 certificate) =>
        certificate.SubjectName.EnumerateRelativeDistinguishedNames()
            .Where(part => !part.HasMultipleElements && part.GetSingleElementType().Value == CommonName)
            .ToArray() is [var only] ? only.GetSingleElementValue() : null;

    /// <summary>Why a chain is invalid, as text that completes the sentence "the certificate …".</summary>
    public static string ProblemOf(X509Chain? chain)
    {
        X509ChainStatusFlags flags = (chain?.ChainStatus ?? [])
            .Aggregate(X509ChainStatusFlags.NoError, (all, status) => all | status.Status);
        const X509ChainStatusFlags Foreign =
            X509ChainStatusFlags.UntrustedRoot | X509ChainStatusFlags.PartialChain | X509ChainStatusFlags.NotSignatureValid;
        return flags switch
        {
            _ when (flags & Foreign) != 0 => "is not signed by an authority in ca.crt",
            _ when flags.HasFlag(X509ChainStatusFlags.NotTimeValid) => "or its authority has expired or is not valid yet",
            _ when flags.HasFlag(X509ChainStatusFlags.NotValidForUsage) => "does not have the right extended key usage",
            _ => $"is invalid ({flags})",
        };
    }

    /// <summary>Returns the rules by which a certificate is checked.</summary>
    /// <param name="usage"><see cref="ServerUsage"/> or <see cref="ClientUsage"/>.</param>
    public X509ChainPolicy PolicyFor(string usage)
    {
        var policy = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
            DisableCertificateDownloads = true,
        };
        policy.CustomTrustStore.AddRange(certificates);
        policy.ApplicationPolicy.Add(new Oid(usage));
        return policy;
    }

    /// <summary>Whether a valid chain ends at one of these authorities.</summary>
    public bool IsRootOf(X509Chain chain) =>
        Certificates.Any(each => each.RawDataMemory.Span.SequenceEqual(chain.ChainElements[^1].Certificate.RawDataMemory.Span));
}
