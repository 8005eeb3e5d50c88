using System.Net;
using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace RaftMQ.Testing;

/// <summary>Creates certificates for tests, without the code of the program. A second instance is a foreign authority.</summary>
public sealed class TestAuthority
{
    public const string NodeName = "raftmq-node";
    public const string ServerUsage = "1.3.6.1.5.5.7.3.1";
    public const string ClientUsage = "1.3.6.1.5.5.7.3.2";

    /// <summary>Creates an authority.</summary>
    /// <param name="parent">The signing authority; null for a root.</param>
    /// <param name="days">The validity in days.</param>
    /// <param name="startDays">When a root becomes valid, in days from now.</param>
    public TestAuthority(TestAuthority? parent = null, int days = 1_000, int startDays = -10)
    {
        using AsymmetricAlgorithm key = NewKey(isRsa: false);
        CertificateRequest request = Request($"test authority {Guid.NewGuid():n}", key);
        request.CertificateExtensions.Add(X509BasicConstraintsExtension.CreateForCertificateAuthority());
        request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.KeyCertSign, critical: true));
        Certificate = parent?.Sign(request, key, days)
            ?? request.CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(startDays), DateTimeOffset.UtcNow.AddDays(days));
    }

    /// <summary>Uses an existing authority with its ECDSA key.</summary>
    public TestAuthority(X509Certificate2 certificate) => Certificate = certificate;

    /// <summary>The authority's certificate, with its private key.</summary>
    public X509Certificate2 Certificate { get; }

    /// <summary>When the certificates that this authority signs become valid, in days from now.</summary>
    public int IssuedStartDays { get; init; } = -5;

    /// <summary>Returns a node certificate; negative days give an expired certificate.</summary>
    public X509Certificate2 Node(int days = 100, bool isRsa = false) => Issue(NodeName, days, [ServerUsage, ClientUsage], isRsa);

    /// <summary>Returns the certificate of a user; negative days give an expired certificate.</summary>
    public X509Certificate2 Client(string user, int days = 100) => Issue(user, days, [ClientUsage]);

    /// <summary>Returns any certificate for 127.0.0.1 and a host name, with its key.</summary>
    public X509Certificate2 Issue(string name, int days, string[] usages, bool isRsa = false, string host = "localhost")
    {
        using AsymmetricAlgorithm key = NewKey(isRsa);
        CertificateRequest request = Request(name, key);
        var hosts = new SubjectAlternativeNameBuilder();
        hosts.AddDnsName(host);
        hosts.AddIpAddress(IPAddress.Loopback);
        request.CertificateExtensions.Add(hosts.Build());
        request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension([.. usages.Select(each => new Oid(each))], false));
        return Sign(request, key, days);
    }

    /// <summary>Writes a TLS folder that trusts this authority, and returns its path.</summary>
    /// <param name="folder">Created if missing.</param>
    /// <param name="chain">The certificate with its key, and its intermediate authorities.</param>
    public string WriteFolder(string folder, params X509Certificate2[] chain)
    {
        using AsymmetricAlgorithm key = (AsymmetricAlgorithm?)chain[0].GetECDsaPrivateKey() ?? chain[0].GetRSAPrivateKey()!;
        Directory.CreateDirectory(folder);
        File.WriteAllLines(Path.Combine(folder, "tls.crt"), chain.Select(each => each.ExportCertificatePem()));
        File.WriteAllText(Path.Combine(folder, "tls.key"), key.ExportPkcs8PrivateKeyPem());
        File.WriteAllLines(Path.Combine(folder, "ca.crt"), [Certificate.ExportCertificatePem()]);
        return folder;
    }

    /// <summary>The options of a client that trusts this authority.</summary>
    /// <param name="own">The client's certificate, or null.</param>
    public SslClientAuthenticationOptions ClientOptions(X509Certificate2? own = null) => ClientOptions([Certificate], own);

    /// <summary>The options of a client that trusts some authorities.</summary>
    public static SslClientAuthenticationOptions ClientOptions(X509Certificate2Collection trusted, X509Certificate2? own)
    {
        var policy = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
        };
        policy.CustomTrustStore.AddRange(trusted);
        return new SslClientAuthenticationOptions
        {
            TargetHost = "localhost",
            CertificateChainPolicy = policy,
            AllowTlsResume = false,
            ClientCertificateContext = own is null ? null : SslStreamCertificateContext.Create(own, null, offline: true),
        };
    }

    /// <summary>The TLS library of Windows uses a key only after an import.</summary>
    public static X509Certificate2 Imported(X509Certificate2 withKey) => !OperatingSystem.IsWindows() ? withKey
        : X509CertificateLoader.LoadPkcs12(withKey.Export(X509ContentType.Pkcs12), null, X509KeyStorageFlags.Exportable);

    private static AsymmetricAlgorithm NewKey(bool isRsa) =>
        isRsa ? RSA.Create(2048) : ECDsa.Create(ECCurve.NamedCurves.nistP256);

    private static CertificateRequest Request(string name, AsymmetricAlgorithm key)
    {
        CertificateRequest request = key is RSA rsa ? new($"CN={name}", rsa, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1)
            : new($"CN={name}", (ECDsa)key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, false));
        return request;
    }

    private X509Certificate2 Sign(CertificateRequest request, AsymmetricAlgorithm key, int days)
    {
        request.CertificateExtensions.Add(X509AuthorityKeyIdentifierExtension.CreateFromCertificate(Certificate, true, false));
        using ECDsa own = Certificate.GetECDsaPrivateKey()!;
        using X509Certificate2 signed = request.Create(
            Certificate.SubjectName, X509SignatureGenerator.CreateForECDsa(own),
            DateTimeOffset.UtcNow.AddDays(IssuedStartDays), DateTimeOffset.UtcNow.AddDays(days),
            RandomNumberGenerator.GetBytes(8));
        return Imported(key is RSA rsa ? signed.CopyWithPrivateKey(rsa) : signed.CopyWithPrivateKey((ECDsa)key));
    }
}
