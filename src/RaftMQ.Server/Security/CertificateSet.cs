namespace RaftMQ.Server.Security;

/// <summary>The checked contents of a TLS folder.</summary>
/// <param name="Own">The certificate with its key and its chain.</param>
/// <param name="Authorities">The certificates in <c>ca.crt</c>. The folder <c>tls.publicFolder</c> may have none.</param>
/// <param name="ExpiresAt">When the certificate or one of its authorities expires.</param>
internal sealed record CertificateSet(SslStreamCertificateContext Own, TrustedAuthorities Authorities, DateTimeOffset ExpiresAt)
{
    private const string Renew = "create one with `raftmq secure node`";

    /// <summary>Checks the files of a folder.</summary>
    /// <param name="isNode">
    /// Whether the files must hold a node certificate. Any other certificate is only shown to clients, and may have any name and
    /// any authority.
    /// </param>
    /// <exception cref="TlsFolderException">The files cannot be used.</exception>
    public static CertificateSet Of(TlsFiles files, bool isNode, DateTimeOffset now)
    {
        X509Certificate2Collection chain = Pem.Certificates(files.Certificate, TlsFiles.CertificateFile);
        X509Certificate2 own = Pem.WithKey(chain[0], files.Key ?? throw Pem.Missing(TlsFiles.KeyFile))
            ?? throw new TlsFolderException(
                "tls.key is not the key of the first certificate in tls.crt; copy both again (RSA or ECDSA, PEM, no passphrase)");
        chain.RemoveAt(0);
        var authorities = new TrustedAuthorities(
            !isNode && string.IsNullOrWhiteSpace(files.Authorities) ? []
            : Pem.Certificates(files.Authorities, TlsFiles.AuthoritiesFile));
        RequireValidAt(own, now);
        RequireUsage(own, TrustedAuthorities.ServerUsage, "serverAuth");
        DateTimeOffset expiresAt = isNode ? CheckNode(own, chain, authorities, now) : own.NotAfter;
        return new CertificateSet(SslStreamCertificateContext.Create(own, chain, offline: true), authorities, expiresAt);
    }

    private static void RequireValidAt(X509Certificate2 own, DateTimeOffset now)
    {
        if (now > own.NotAfter)
        {
            throw new TlsFolderException(
                $"tls.crt has expired at {own.NotAfter.ToUniversalTime():u}; renew it, or check the clock of this machine")
            {
                DependsOnClock = true,
            };
        }

        RequireBegun(own, "tls.crt", now);
    }

    private static void RequireBegun(X509Certificate2 certificate, string name, DateTimeOffset now)
    {
        if (now < certificate.NotBefore)
        {
            throw new TlsFolderException(
                $"{name} is not valid before {certificate.NotBefore.ToUniversalTime():u}; check the clock of this machine")
            {
                DependsOnClock = true,
            };
        }
    }

    // Requires that the certificate allows the given extended key usage. A certificate without that extension is valid for every
    // usage (RFC 5280, section 4.2.1.12).
    private static void RequireUsage(X509Certificate2 own, string usage, string name)
    {
        if (own.Extensions.OfType<X509EnhancedKeyUsageExtension>()
            .Any(usages => !usages.EnhancedKeyUsages.Cast<Oid>().Any(each => each.Value == usage)))
        {
            throw new TlsFolderException($"tls.crt does not have the extended key usage {name}; use a certificate that has it");
        }
    }

    /// <returns>The earliest expiry in the chain.</returns>
    private static DateTimeOffset CheckNode(
        X509Certificate2 own, X509Certificate2Collection intermediates, TrustedAuthorities authorities, DateTimeOffset now)
    {
        if (TrustedAuthorities.NameOf(own) != CertificateLogin.NodeName)
        {
            throw new TlsFolderException($"tls.crt does not have the common name {CertificateLogin.NodeName}; {Renew}");
        }

        RequireUsage(own, TrustedAuthorities.ClientUsage, "clientAuth");
        using var chain = new X509Chain { ChainPolicy = authorities.PolicyFor(TrustedAuthorities.ServerUsage) };
        chain.ChainPolicy.ApplicationPolicy.Add(new Oid(TrustedAuthorities.ClientUsage));
        chain.ChainPolicy.ExtraStore.AddRange(intermediates);
        chain.ChainPolicy.VerificationTime = now.UtcDateTime;
        bool isValid = chain.Build(own);
        foreach (X509ChainElement authority in chain.ChainElements.Skip(1))
        {
            RequireBegun(authority.Certificate, "the authority of tls.crt", now);
        }

        return isValid ? chain.ChainElements.Min(element => element.Certificate.NotAfter.ToUniversalTime())
            : throw new TlsFolderException(
                $"tls.crt {TrustedAuthorities.ProblemOf(chain)}; put its root authority into ca.crt, or {Renew}");
    }
}
