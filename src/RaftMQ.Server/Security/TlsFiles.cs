namespace RaftMQ.Server.Security;

/// <summary>The contents of the files in a TLS folder. The file names are those of a Kubernetes TLS secret.</summary>
/// <param name="Certificate">The certificate and its chain; null if the file is missing.</param>
/// <param name="Key">The private key; null if the file is missing.</param>
/// <param name="Authorities">The trusted authorities; null if the file is missing.</param>
internal sealed record TlsFiles(string? Certificate, string? Key, string? Authorities)
{
    public const string CertificateFile = "tls.crt";
    public const string KeyFile = "tls.key";
    public const string AuthoritiesFile = "ca.crt";
    public const string AdminHashFile = "admin.hash";

    private const int MaxFileBytes = 1024 * 1024;

    /// <summary>Reads the three files.</summary>
    /// <exception cref="TlsFolderException">A file cannot be read.</exception>
    public static TlsFiles Read(string folder) =>
        new(ReadFile(folder, CertificateFile), ReadFile(folder, KeyFile), ReadFile(folder, AuthoritiesFile));

    /// <summary>Reads one file; null if the file is missing.</summary>
    /// <exception cref="TlsFolderException">The file cannot be read.</exception>
    public static string? ReadFile(string folder, string name)
    {
        try
        {
            using FileStream file = File.OpenRead(Path.Combine(folder, name));
            using var reader = new StreamReader(file);
            return file.Length <= MaxFileBytes ? reader.ReadToEnd()
                : throw new TlsFolderException($"{name} is larger than {MaxFileBytes} bytes; is it the right file?");
        }
        catch (Exception missing) when (missing is FileNotFoundException or DirectoryNotFoundException)
        {
            return null;
        }
        catch (UnauthorizedAccessException)
        {
            throw new TlsFolderException($"this user may not read {name}; change its owner (chown)");
        }
        catch (IOException locked) when (PhysicalFileSystem.IsLocked(locked))
        {
            throw new TlsFolderException($"{name} is locked; try again when it is copied") { IsLocked = true };
        }
        catch (IOException failure)
        {
            throw new TlsFolderException($"{name} cannot be read: {failure.Message.TrimEnd('.')}");
        }
    }

    /// <summary>Returns only the name of the type, so that the private key never appears in a log.</summary>
    public override string ToString() => nameof(TlsFiles);
}
