namespace RaftMQ.Cli.Secure;

/// <summary>
/// The folder that <c>raftmq secure</c> manages. It holds the certificate authority, a TLS folder for each node, and a TLS folder
/// for each user that has a certificate.
/// </summary>
internal sealed class SecretsFolder(string path)
{
    public const string Authority = "authority";
    public const string Clients = "clients";
    public const string LockFile = ".lock";

    private const string AuthorityKeyFile = "ca.key";
    private const int LockRetryMs = 20;
    private const int SilentLockAttempts = 50;

    public string Root => path;

    public string AuthorityFolder => Path.Combine(path, Authority);

    public IEnumerable<string> TlsFolders =>
        new[] { path, Path.Combine(path, Clients) }.Where(Directory.Exists).SelectMany(Directory.GetDirectories)
            .Where(folder => File.Exists(Path.Combine(folder, TlsFiles.CertificateFile))).Order(StringComparer.Ordinal);

    /// <summary>The certificate in a folder; null if there is none.</summary>
    /// <exception cref="TlsFolderException">The authority cannot be read.</exception>
    public static X509Certificate2? CertificateIn(string folder) =>
        TlsFiles.ReadFile(folder, TlsFiles.CertificateFile) is { } text
            ? Pem.Certificates(text, Path.Combine(folder, TlsFiles.CertificateFile))[0] : null;

    public static void WriteCertificate(string folder, X509Certificate2 certificate, CertificateAuthority authority) =>
        SecretFiles.Write(
            folder,
            (TlsFiles.AuthoritiesFile, Pem.Of(authority.Trusted)),
            (TlsFiles.KeyFile, CertificateAuthority.KeyOf(certificate)),
            (TlsFiles.CertificateFile, Pem.Of(certificate)));

    /// <summary>
    /// Waits until no other process changes the folder. A configuration tool runs a command for all nodes at the same time, and
    /// each command writes the files of all nodes. The system releases the lock of a process that dies.
    /// </summary>
    /// <returns>The lock; null if the folder has no authority, so that a wrong path gets no file.</returns>
    public async Task<IDisposable?> LockAsync()
    {
        for (int attempt = 1; Directory.Exists(AuthorityFolder); attempt++)
        {
            try
            {
                return new FileStream(Path.Combine(path, LockFile), FileMode.OpenOrCreate, FileAccess.Write, FileShare.None);
            }
            catch (IOException failure) when (PhysicalFileSystem.IsLocked(failure))
            {
                if (attempt == SilentLockAttempts)
                {
                    CommandConsole.Error.WriteLine($"raftmq: waiting for another `raftmq secure` that changes {path}");
                }

                await Task.Delay(TimeSpan.FromMilliseconds(LockRetryMs), TimeProvider.System);
            }
        }

        return null;
    }

    /// <summary>Returns the TLS folder of a node. The folder is named after the node's first host name or address.</summary>
    public string NodeFolder(string host) => Path.Combine(path, host.Replace(':', '_').Replace('*', '_'));

    public string ClientFolder(string user) => Path.Combine(path, Clients, user);

    /// <summary>
    /// Reads the certificate authority. Its file may contain several certificates. The certificate that matches the authority's
    /// private key is used for signing.
    /// </summary>
    /// <exception cref="TlsFolderException">The authority cannot be read.</exception>
    public CertificateAuthority ReadAuthority()
    {
        string key = TlsFiles.ReadFile(AuthorityFolder, AuthorityKeyFile) ?? throw new TlsFolderException(
            $"{Authority}/{AuthorityKeyFile} is missing; name the folder of `raftmq secure init` with --secrets");
        X509Certificate2Collection trusted = Pem.Certificates(
            TlsFiles.ReadFile(AuthorityFolder, TlsFiles.AuthoritiesFile), $"{Authority}/{TlsFiles.AuthoritiesFile}");
        X509Certificate2? signer = trusted.Select(each => Pem.WithKey(each, key)).FirstOrDefault(each => each is not null);
        return signer?.GetECDsaPublicKey() is not null && signer.Extensions.OfType<X509SubjectKeyIdentifierExtension>().Any()
            ? new CertificateAuthority(signer, [.. trusted])
            : throw new TlsFolderException(
                $"{Authority}/ does not hold a certificate and its key from `raftmq secure init`; restore it from a copy");
    }

    /// <summary>
    /// Writes the authority, and copies its <c>ca.crt</c> into all TLS folders. The key is written last. So after an interruption
    /// the old key still signs, and all folders still trust the old key.
    /// </summary>
    public void WriteAuthority(CertificateAuthority authority)
    {
        (string, string) trusted = (TlsFiles.AuthoritiesFile, Pem.Of(authority.Trusted));
        foreach (string folder in TlsFolders)
        {
            SecretFiles.Write(folder, trusted);
        }

        SecretFiles.Write(AuthorityFolder, trusted, (AuthorityKeyFile, CertificateAuthority.KeyOf(authority.Signer)));
    }
}
