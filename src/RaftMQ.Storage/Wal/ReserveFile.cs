using RaftMQ.Storage.Files;

namespace RaftMQ.Storage.Wal;

/// <summary>
/// A file that reserves disk space. When the disk is full, the file is deleted, and consuming, elections and snapshots continue
/// in the freed space (docs/decisions/0009).
/// </summary>
internal sealed class ReserveFile(IFileSystem files, long bytes)
{
    /// <summary>The file is deleted at startup, together with the spare segments.</summary>
    public const string Name = "reserve.spare";

    /// <summary>Whether the space is reserved.</summary>
    public bool Exists { get; private set; }

    /// <summary>Creates the file if there is enough space.</summary>
    /// <param name="otherBytes">The free space that must remain.</param>
    public void Create(long otherBytes)
    {
        if (Exists || files.FreeBytes - otherBytes < bytes)
        {
            return;
        }

        Exists = true;
        try
        {
            using IFile file = files.Create(Name);
            file.Allocate(bytes);
        }
        catch (DiskFullException)
        {
            Delete();
        }
    }

    /// <summary>Makes the space available.</summary>
    /// <returns>Whether there was a file to delete.</returns>
    public bool Delete()
    {
        bool existed = Exists;
        if (existed)
        {
            files.Delete(Name);
            Exists = false;
        }

        return existed;
    }
}
