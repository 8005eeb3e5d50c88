namespace RaftMQ.Server.Security;

/// <summary>Reads and writes certificates and keys as text (RFC 7468).</summary>
internal static class Pem
{
    /// <summary>Reads all certificates of a file. The result is never empty.</summary>
    /// <exception cref="TlsFolderException">The file is missing, incomplete or invalid.</exception>
    public static X509Certificate2Collection Certificates(string? text, string file)
    {
        var certificates = new X509Certificate2Collection();
        try
        {
            certificates.ImportFromPem(text ?? throw Missing(file));
        }
        catch (CryptographicException)
        {
            certificates.Clear();
        }

        // Compare the counts, because ImportFromPem silently skips a truncated certificate.
        return certificates.Count > 0 && certificates.Count == text.AsSpan().Count("-----BEGIN CERTIFICATE-") ? certificates
            : throw new TlsFolderException($"{file} does not hold complete certificates in PEM format; copy it again");
    }

    /// <summary>Returns a certificate with its key; null if the text is not the key of this certificate.</summary>
    public static X509Certificate2? WithKey(X509Certificate2 certificate, string key)
    {
        try
        {
            X509Certificate2 paired = ClientFiles.WithKey(certificate, key);
            return paired.HasPrivateKey ? paired : null;
        }
        catch (Exception wrong) when (wrong is CryptographicException or ArgumentException)
        {
            return null;
        }
    }

    /// <summary>Writes certificates without their keys.</summary>
    public static string Of(params IEnumerable<X509Certificate2> certificates) =>
        string.Concat(certificates.Select(certificate => certificate.ExportCertificatePem() + "\n"));

    public static TlsFolderException Missing(string file) =>
        new($"{file} is missing; `raftmq secure init` creates a folder with all files for each node");
}
