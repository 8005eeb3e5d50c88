namespace RaftMQ.Client.Login;

/// <summary>Decides which certificates of nodes a client accepts, and explains a refusal.</summary>
internal static class NodeTrust
{
    private const int MaxNamesShown = 8;

    /// <summary>Returns the policy for validating the certificate chain of a node. The validation downloads nothing.</summary>
    /// <param name="authorities">The trusted authorities; null for those of the system.</param>
    public static X509ChainPolicy PolicyOf(X509Certificate2Collection? authorities)
    {
        var policy = new X509ChainPolicy { DisableCertificateDownloads = true, RevocationMode = X509RevocationMode.NoCheck };
        if (authorities is not null)
        {
            policy.TrustMode = X509ChainTrustMode.CustomRootTrust;
            policy.CustomTrustStore.AddRange(authorities);
        }

        return policy;
    }

    /// <summary>The callback that validates the certificate of a node. Returns true if .NET has found no error.</summary>
    /// <exception cref="UnusableNodeException">
    /// The certificate is invalid. The method throws, because returning false would lose the reason.
    /// </exception>
    /// <param name="option">The name of the option for the authorities, for the advice.</param>
    public static bool Require(X509Certificate2? certificate, X509Chain? chain, SslPolicyErrors errors, string option) =>
        errors == SslPolicyErrors.None
            ? true
            : throw new UnusableNodeException(ProblemOf(certificate, chain, errors, option), isUntrusted: true);

    private static string ProblemOf(X509Certificate2? certificate, X509Chain? chain, SslPolicyErrors errors, string option)
    {
        if (certificate is null || chain is null)
        {
            return "it shows no certificate; is it the address for clients?";
        }

        if (errors == SslPolicyErrors.RemoteCertificateNameMismatch)
        {
            return $"its certificate is for {NamesOf(certificate)}, not for this host; use a name from the certificate, or give "
                + "the node a certificate with this name";
        }

        X509ChainStatusFlags flags = chain.ChainStatus.Aggregate(X509ChainStatusFlags.NoError, (all, one) => all | one.Status);
        return flags switch
        {
            X509ChainStatusFlags.NotTimeValid => TimeProblemOf(chain),
            X509ChainStatusFlags.NotValidForUsage => "its certificate is not for servers; give the node a node certificate",
            _ when chain.ChainPolicy.TrustMode == X509ChainTrustMode.CustomRootTrust =>
                "its certificate is not from the given authority; check the address, and name the ca.crt of this cluster "
                + $"with {option}",
            _ => "its certificate is not from an authority that this machine trusts; name the ca.crt of the cluster "
                + $"with {option}",
        };
    }

    private static string TimeProblemOf(X509Chain chain)
    {
        X509ChainElement element = chain.ChainElements.FirstOrDefault(each => each.ChainElementStatus.Length > 0)
            ?? chain.ChainElements[0];
        string whose = element == chain.ChainElements[0] ? "its certificate" : "the certificate of its authority";
        return element.Certificate.NotBefore > TimeProvider.System.GetUtcNow()
            ? $"{whose} is not valid before {TimeText.Of(element.Certificate.NotBefore)}; check the clock of this machine"
            : $"{whose} expired at {TimeText.Of(element.Certificate.NotAfter)}; renew it, or check the clock of this machine";
    }

    private static string NamesOf(X509Certificate2 certificate)
    {
        string[] names = [.. certificate.Extensions.OfType<X509SubjectAlternativeNameExtension>()
            .SelectMany(each => each.EnumerateDnsNames().Concat(each.EnumerateIPAddresses().Select(ip => ip.ToString())))
            .Where(name => !name.Any(char.IsControl))
            .Take(MaxNamesShown)];
        return names.Length == 0 ? "no host name" : string.Join(", ", names);
    }
}
