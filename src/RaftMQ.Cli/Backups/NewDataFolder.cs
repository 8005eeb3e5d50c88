namespace RaftMQ.Cli.Backups;

/// <summary>
/// The data folder that <c>restore</c> and <c>recover</c> fill. The folder must be empty, is created if it is missing, and stays
/// locked. If the command fails, everything that the command created is deleted.
/// </summary>
internal sealed class NewDataFolder : IDisposable
{
    private const string LockName = "lock";
    private const int MaxNames = 3;

    /// <summary>Files that an empty folder may contain: the lock, and what mkfs creates in a new file system.</summary>
    private static readonly string[] Ignored = [LockName, "lost+found"];

    private readonly string _path;
    private readonly CreatedFolders _created;
    private readonly bool _hadLock;
    private readonly IDisposable _lock;
    private bool _isKept;

    /// <summary>Creates and locks the folder.</summary>
    /// <exception cref="CommandFailedException">The folder cannot be created, is not empty, or is in use.</exception>
    public NewDataFolder(string path)
    {
        (_path, _created, _hadLock) = (path, new CreatedFolders(path), File.Exists(Path.Combine(path, LockName)));
        try
        {
            Files = new PhysicalFileSystem(path);
            _lock = Files.TryLock()
                ?? throw new CommandFailedException(ExitCode.DataRefused, $"the folder {path} is in use by another process");
        }
        catch (UnauthorizedAccessException)
        {
            _created.Remove();
            throw NotAllowed(path);
        }
        catch (IOException failure)
        {
            _created.Remove();
            throw new CommandFailedException(
                ExitCode.DiskFailed, $"the folder {path} cannot be created: {failure.Message.TrimEnd('.')}; name another one");
        }

        try
        {
            // Check again under the lock: another process may have used the folder after the first check.
            RequireEmpty(path);
            RestoredFolder.Mark(Files);
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    public IFileSystem Files { get; }

    public static Option<string> Option() => new("--data")
    {
        Description = "The data folder to create. It must be empty or missing.",
        Required = true,
        HelpName = "DIR",
    };

    /// <summary>Requires that a folder is empty or can be created. <see cref="Ignored"/> names do not count.</summary>
    /// <exception cref="CommandFailedException">The folder is not empty, or cannot be created.</exception>
    public static void RequireEmpty(string path)
    {
        try
        {
            IEnumerable<string> entries = Directory.Exists(path) ? Directory.EnumerateFileSystemEntries(path) : [];
            string[] names = [.. entries.Select(entry => Path.GetFileName(entry)).Except(Ignored).Order(StringComparer.Ordinal)];
            if (names.Length > 0)
            {
                string held = string.Join(", ", names.Take(MaxNames)) + (names.Length > MaxNames ? ", …" : "");
                throw new CommandFailedException(
                    ExitCode.DataRefused,
                    $"the folder {path} is not empty: it holds {held}; existing data is never replaced; name another folder");
            }
        }
        catch (UnauthorizedAccessException)
        {
            throw NotAllowed(path);
        }

        for (string? above = Path.GetFullPath(path); above is not null
            && !Directory.Exists(above); above = Path.GetDirectoryName(above))
        {
            if (File.Exists(above))
            {
                throw new CommandFailedException(
                    ExitCode.Configuration, $"{above} is a file, not a folder; name another one with --data");
            }
        }
    }

    private static CommandFailedException NotAllowed(string path) =>
        new(ExitCode.DataRefused, $"this user may not read and write the folder {path}; name another one");

    /// <summary>Returns the error for a disk failure while the folder is being filled.</summary>
    public static CommandFailedException WriteFailed(string source, string path, Exception failure) => new(
        ExitCode.DiskFailed,
        $"{source} could not be written to {path}: {failure.Message.TrimEnd('.')}; "
        + (failure is DiskFullException ? "free some space, or name another folder with --data"
            : "check the disk, and try again"));

    /// <summary>Marks the folder as complete, so that disposing does not delete it.</summary>
    public void Keep() => _isKept = true;

    public void Dispose()
    {
        if (!_isKept && !_hadLock)
        {
            File.Delete(Path.Combine(_path, LockName));
        }

        _lock.Dispose();
        if (!_isKept)
        {
            _created.Remove();
        }
    }
}
