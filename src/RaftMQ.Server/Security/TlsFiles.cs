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
            string path = Path.Combine(folder, name);
            return name == AdminHashFile ? TextFile.Read(path) : TextFile.ReadPem(path);
        }
        catch (TextFileException missing) when (missing.IsMissing)
        {
            return null;
        }
        catch (TextFileException denied) when (denied.InnerException is UnauthorizedAccessException)
        {
            throw new TlsFolderException($"this user may not read {name}; change its owner (chown)");
        }
        catch (TextFileException locked) when (locked.InnerException is IOException cause && PhysicalFileSystem.IsLocked(cause))
        {
            throw new TlsFolderException($"{name} is locked; try again when it is copied") { IsLocked = true };
        }
        catch (TextFileException unreadable)
        {
            throw new TlsFolderException(unreadable.Message);
        }
    }

    /// <summary>Returns only the name of the type, so that the private key never appears in a log.</summary>
    public override string ToString() => nameof(TlsFiles);
}
