using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace RaftMQ.Bench.Clusters;

/// <summary>One certificate for all nodes that this process starts, from an authority of its own.</summary>
internal static class Certificates
{
    private static readonly Lazy<(X509Certificate2 Authority, X509Certificate2 Node, string Key)> Own = new(Create);

    public static bool IsOwn(X509Certificate? certificate) =>
        Own.IsValueCreated && certificate is not null && certificate.GetRawCertData().SequenceEqual(Own.Value.Node.RawData);

    public static void WriteTo(string folder)
    {
        File.WriteAllText(Path.Combine(folder, "ca.crt"), Own.Value.Authority.ExportCertificatePem());
        File.WriteAllText(Path.Combine(folder, "tls.crt"), Own.Value.Node.ExportCertificatePem());
        File.WriteAllText(Path.Combine(folder, "tls.key"), Own.Value.Key);
    }

    private static (X509Certificate2, X509Certificate2, string) Create()
    {
        (DateTimeOffset from, DateTimeOffset until) = (DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddYears(1));
        using var authorityKey = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=raftmq-bench", authorityKey, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(X509BasicConstraintsExtension.CreateForCertificateAuthority());
        X509Certificate2 authority = request.CreateSelfSigned(from, until);

        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var names = new SubjectAlternativeNameBuilder();
        names.AddIpAddress(IPAddress.Loopback);
        names.AddDnsName("localhost");
        request = new CertificateRequest("CN=raftmq-node", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(names.Build());
        return (authority, request.Create(authority, from, until, [1]), key.ExportPkcs8PrivateKeyPem());
    }
}
