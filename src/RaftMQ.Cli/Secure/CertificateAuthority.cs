using RaftMQ.Transport.Tls;

namespace RaftMQ.Cli.Secure;

/// <summary>The certificate authority of a cluster. It signs certificates with ECDSA P-256 keys.</summary>
/// <param name="Signer">The certificate of the authority, with its key.</param>
/// <param name="Trusted">All trusted authorities of the cluster. There are two while the authority is being replaced.</param>
internal sealed record CertificateAuthority(X509Certificate2 Signer, IReadOnlyList<X509Certificate2> Trusted)
{
    public const int ValidDays = 3_650;

    private const int SerialBytes = 16;

    /// <summary>
    /// The time by which the start of a certificate's validity is backdated, because the clocks of machines differ.
    /// </summary>
    private static readonly TimeSpan ClockTolerance = TimeSpan.FromHours(1);

    private static readonly string[] LoopbackNames = ["localhost", "127.0.0.1", "::1"];

    /// <param name="earlier">Authorities that stay trusted beside the new authority.</param>
    public static CertificateAuthority Create(IEnumerable<X509Certificate2> earlier)
    {
        // Each authority has its own name, because some clients look up the issuer by name only.
        using ECDsa key = NewKey();
        CertificateRequest request = Request($"RaftMQ authority {RandomNumberGenerator.GetHexString(8, lowercase: true)}", key);
        request.CertificateExtensions.Add(X509BasicConstraintsExtension.CreateForCertificateAuthority(pathLengthConstraint: 0));
        request.CertificateExtensions.Add(
            new X509KeyUsageExtension(X509KeyUsageFlags.KeyCertSign | X509KeyUsageFlags.CrlSign, critical: true));
        DateTimeOffset now = TimeProvider.System.GetUtcNow();
        X509Certificate2 signer = request.CreateSelfSigned(now - ClockTolerance, now.AddDays(ValidDays));
        return new CertificateAuthority(signer, [signer, .. earlier]);
    }

    public static IEnumerable<string> HostsOf(X509Certificate2 certificate) =>
        certificate.Extensions.OfType<X509SubjectAlternativeNameExtension>()
            .SelectMany(names => names.EnumerateDnsNames().Concat(names.EnumerateIPAddresses().Select(ip => ip.ToString())));

    /// <summary>Returns the private key of a certificate that this class has created, in PEM format.</summary>
    public static string KeyOf(X509Certificate2 certificate)
    {
        using ECDsa key = certificate.GetECDsaPrivateKey()!;
        return key.ExportPkcs8PrivateKeyPem() + "\n";
    }

    /// <summary>Returns a node certificate with its key.</summary>
    /// <param name="hosts">The host names and addresses of the node. The loopback names and addresses are added.</param>
    /// <param name="days">How long the certificate is valid; at most as long as the authority.</param>
    public X509Certificate2 IssueNode(IEnumerable<string> hosts, int days)
    {
        var names = new SubjectAlternativeNameBuilder();
        foreach (string host in hosts.Concat(LoopbackNames).Distinct(StringComparer.OrdinalIgnoreCase))
        {
            if (IPAddress.TryParse(host, out IPAddress? address))
            {
                names.AddIpAddress(address);
            }
            else
            {
                names.AddDnsName(host);
            }
        }

        return Issue(
            CertificateLogin.NodeName, days, names.Build(), TrustedAuthorities.ServerUsage, TrustedAuthorities.ClientUsage);
    }

    /// <summary>Returns the certificate of a user with its key.</summary>
    public X509Certificate2 IssueClient(string user, int days) => Issue(user, days, null, TrustedAuthorities.ClientUsage);

    private static ECDsa NewKey() => ECDsa.Create(ECCurve.NamedCurves.nistP256);

    private static CertificateRequest Request(string name, ECDsa key)
    {
        var subject = new X500DistinguishedNameBuilder();
        subject.AddCommonName(name);
        var request = new CertificateRequest(subject.Build(), key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, critical: false));
        return request;
    }

    private X509Certificate2 Issue(string name, int days, X509Extension? hosts, params string[] usages)
    {
        using ECDsa key = NewKey();
        CertificateRequest request = Request(name, key);
        request.CertificateExtensions.Add(X509BasicConstraintsExtension.CreateForEndEntity(critical: true));
        request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.DigitalSignature, critical: true));
        request.CertificateExtensions.Add(
            new X509EnhancedKeyUsageExtension([.. usages.Select(usage => new Oid(usage))], critical: false));
        request.CertificateExtensions.Add(X509AuthorityKeyIdentifierExtension.CreateFromCertificate(
            Signer, includeKeyIdentifier: true, includeIssuerAndSerial: false));
        if (hosts is not null)
        {
            request.CertificateExtensions.Add(hosts);
        }

        DateTimeOffset now = TimeProvider.System.GetUtcNow();
        DateTimeOffset begin = now - ClockTolerance < Signer.NotBefore ? Signer.NotBefore : now - ClockTolerance;
        DateTimeOffset end = now.AddDays(days) > Signer.NotAfter ? Signer.NotAfter : now.AddDays(days);
        using X509Certificate2 signed = request.Create(Signer, begin, end, RandomNumberGenerator.GetBytes(SerialBytes));
        return signed.CopyWithPrivateKey(key);
    }
}
