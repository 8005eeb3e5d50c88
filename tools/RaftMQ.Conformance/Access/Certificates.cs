using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace RaftMQ.Conformance.Access;

/// <summary>The authority of one container. It signs the certificates of the broker and of its clients.</summary>
internal sealed class Certificates
{
    /// <summary>RaftMQ demands this common name.</summary>
    private const string NodeName = "raftmq-node";

    private readonly X509Certificate2 _authority;

    private Certificates()
    {
        var request = new CertificateRequest("CN=authority", NewKey(), HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(X509BasicConstraintsExtension.CreateForCertificateAuthority());
        request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.KeyCertSign, critical: true));
        DateTimeOffset now = TimeProvider.System.GetUtcNow();
        _authority = request.CreateSelfSigned(now.AddDays(-1), now.AddYears(1));
    }

    /// <summary>Makes an authority, and writes the files of a broker.</summary>
    public static Certificates WriteTo(string folder)
    {
        var certificates = new Certificates();
        using X509Certificate2 broker = certificates.Issue(NodeName);
        Directory.CreateDirectory(folder);
        File.WriteAllText(Path.Combine(folder, "ca.crt"), certificates._authority.ExportCertificatePem());
        File.WriteAllText(Path.Combine(folder, "tls.crt"), broker.ExportCertificatePem());
        File.WriteAllText(Path.Combine(folder, "tls.key"), broker.GetECDsaPrivateKey()!.ExportPkcs8PrivateKeyPem());
        return certificates;
    }

    public X509Certificate2 Issue(string name)
    {
        ECDsa key = NewKey();
        var request = new CertificateRequest($"CN={name}", key, HashAlgorithmName.SHA256);
        if (name == NodeName)
        {
            var names = new SubjectAlternativeNameBuilder();
            names.AddDnsName("localhost");
            names.AddIpAddress(IPAddress.Loopback);
            names.AddIpAddress(IPAddress.Parse(Container.Address));
            request.CertificateExtensions.Add(names.Build());
        }

        byte[] serial = [1, .. RandomNumberGenerator.GetBytes(8)];
        return request.Create(_authority, _authority.NotBefore, _authority.NotAfter, serial).CopyWithPrivateKey(key);
    }

    public X509ChainPolicy Trust() => new()
    {
        TrustMode = X509ChainTrustMode.CustomRootTrust,
        CustomTrustStore = { _authority },
        RevocationMode = X509RevocationMode.NoCheck,
    };

    private static ECDsa NewKey() => ECDsa.Create(ECCurve.NamedCurves.nistP256);
}
