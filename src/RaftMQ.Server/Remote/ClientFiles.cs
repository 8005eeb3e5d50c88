namespace RaftMQ.Server.Remote;

/// <summary>Reads the certificates of a client from PEM files.</summary>
internal static class ClientFiles
{
    /// <summary>Reads <c>tls.crt</c> and <c>tls.key</c>.</summary>
    /// <exception cref="CommandFailedException">A file cannot be used.</exception>
    public static SslStreamCertificateContext ReadCertificate(string folder)
    {
        const string Advice = "name a folder with tls.crt and tls.key";
        (string chainPath, string keyPath) = (Path.Combine(folder, "tls.crt"), Path.Combine(folder, "tls.key"));
        X509Certificate2Collection chain = ReadAll(chainPath, Advice);
        try
        {
            X509Certificate2 own = WithKey(chain[0], Read(keyPath, Advice));
            return SslStreamCertificateContext.Create(own, [.. chain.Skip(1)], offline: true);
        }
        catch (Exception wrong) when (wrong is CryptographicException or ArgumentException)
        {
            throw Unusable($"{keyPath} is not the key of {chainPath}; copy both files again, in PEM format without a passphrase");
        }
    }

    /// <summary>Reads <c>ca.crt</c>; null if the folder has no such file.</summary>
    /// <exception cref="CommandFailedException">The file cannot be used.</exception>
    public static X509Certificate2Collection? FindAuthorities(string folder) =>
        Path.Combine(folder, "ca.crt") is var path && File.Exists(path) ? ReadAuthorities(path) : null;

    /// <summary>Reads the certificates of one or more authorities.</summary>
    /// <exception cref="CommandFailedException">The file cannot be used.</exception>
    public static X509Certificate2Collection ReadAuthorities(string path) => ReadAll(path, "name the file ca.crt of the cluster");

    /// <summary>Joins a certificate and its key in PEM format, in a form that the TLS library of the system can use.</summary>
    /// <exception cref="CryptographicException">The key belongs to another certificate.</exception>
    /// <exception cref="ArgumentException">The text has no key.</exception>
    public static X509Certificate2 WithKey(X509Certificate2 certificate, string key)
    {
        // Windows refuses a key that exists only in the memory of the process, and accepts one that was imported.
        X509Certificate2 paired = X509Certificate2.CreateFromPem(certificate.ExportCertificatePem(), key);
        return OperatingSystem.IsWindows() && paired.HasPrivateKey
            ? X509CertificateLoader.LoadPkcs12(paired.Export(X509ContentType.Pkcs12), password: null)
            : paired;
    }

    private static X509Certificate2Collection ReadAll(string path, string advice)
    {
        var certificates = new X509Certificate2Collection();
        try
        {
            certificates.ImportFromPem(Read(path, advice));
        }
        catch (CryptographicException)
        {
            throw Unusable($"{path} has a damaged certificate; copy the file again");
        }

        return certificates.Count > 0 ? certificates : throw Unusable($"{path} has no certificate in PEM format; {advice}");
    }

    private static string Read(string path, string advice)
    {
        try
        {
            return TextFile.ReadPem(path);
        }
        catch (TextFileException unreadable)
        {
            bool isDenied = unreadable.InnerException is UnauthorizedAccessException && File.Exists(path);
            throw Unusable($"{unreadable.Message}; {(isDenied ? "run the command as the owner of the file" : advice)}");
        }
    }

    private static CommandFailedException Unusable(string why) => new(ExitCode.Configuration, why);
}
