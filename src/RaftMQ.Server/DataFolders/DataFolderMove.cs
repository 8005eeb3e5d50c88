namespace RaftMQ.Server.DataFolders;

/// <summary>Moves the data folder of a stopped node to another file system (src/RaftMQ.Server/README.md#the-volume).</summary>
internal static class DataFolderMove
{
    /// <summary>Marks an incomplete copy, or an original that is being deleted. No start takes it for a data folder.</summary>
    public const string Suffix = ".moving";

    /// <summary>
    /// The original stays until the copy is complete and synced. So an interrupted move begins again, or leaves two whole
    /// folders, of which the next start asks the user to choose one.
    /// </summary>
    /// <exception cref="CommandFailedException">The folder is in use, or cannot be moved.</exception>
    public static void Run(string from, string to)
    {
        try
        {
            using IDisposable locked = new PhysicalFileSystem(from).TryLock() ?? throw new IOException("another node uses it");
            DeleteIfExists(to + Suffix);
            DeleteIfExists(from + Suffix);
            Copy(from, to + Suffix);
            if (Directory.Exists(to))
            {
                // This fails unless the folder is empty.
                Directory.Delete(to);
            }

            Directory.Move(to + Suffix, to);
            SyncParentOf(to);
            Directory.Move(from, from + Suffix);

            // After a rollback, the former release must not take the missing folder for a new node.
            Directory.CreateSymbolicLink(from, to);
            SyncParentOf(from);
            Directory.Delete(from + Suffix, recursive: true);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw new CommandFailedException(
                ExitCode.DataRefused,
                $"{from} is not on the mounted volume, and cannot be moved to {to}: {failure.Message}; correct that, or move the "
                + "folder yourself");
        }
    }

    private static void Copy(string from, string to)
    {
        var target = new PhysicalFileSystem(to);
        foreach (string file in Directory.GetFiles(from).Where(file => Path.GetFileName(file) != PhysicalFileSystem.LockName))
        {
            string name = Path.GetFileName(file);
            File.Copy(file, Path.Combine(to, name));
            using IFile copied = target.Open(name);
            copied.SyncData();
        }

        foreach (string folder in Directory.GetDirectories(from))
        {
            Copy(folder, Path.Combine(to, Path.GetFileName(folder)));
        }

        target.SyncFolder();
    }

    private static void SyncParentOf(string folder) => new PhysicalFileSystem(Path.GetDirectoryName(folder)!).SyncFolder();

    private static void DeleteIfExists(string folder)
    {
        if (Directory.Exists(folder))
        {
            Directory.Delete(folder, recursive: true);
        }
    }
}
