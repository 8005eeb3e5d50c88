namespace RaftMQ.Storage.Files;

/// <summary>
/// The data folder of a node, with files but no subfolders. <see cref="PhysicalFileSystem"/> uses a real folder. Tests use a
/// simulated folder, which loses or damages unsynced data. All calls are synchronous, from one thread at a time. A
/// <see cref="TooManyOpenFilesException"/> means that the process has too many open files, not that the folder is damaged.
/// </summary>
public interface IFileSystem
{
    /// <summary>The name of the folder for log lines and messages.</summary>
    string Description { get; }

    /// <summary>The free space in bytes. Not guaranteed, because other programs may use the space first.</summary>
    long FreeBytes { get; }

    /// <summary>
    /// The size limit of the folder in bytes. Null if there is no limit, or if the disk would be full before the folder reaches
    /// the limit.
    /// </summary>
    long? BudgetInForce => null;

    /// <summary>The free space on the disk in bytes, ignoring the size limit of the folder.</summary>
    long FreeBytesOfDisk => FreeBytes;

    /// <summary>
    /// The free space in bytes, including the reserve. The reserve is the amount by which a folder may still grow if the folder
    /// already exceeds its size limit.
    /// </summary>
    long FreeBytesWithReserve => FreeBytes;

    /// <summary>
    /// Sets how much space the next snapshot needs. A folder that exceeds its limit may still grow by this amount, because only a
    /// snapshot frees space.
    /// </summary>
    void ReserveForSnapshot(long bytes)
    {
    }

    /// <summary>Returns the names of all files in ordinal order.</summary>
    IReadOnlyList<string> List();

    /// <summary>Returns the length of a file, even if this process may not open it.</summary>
    long LengthOf(string name)
    {
        using IFile file = Open(name);
        return file.Length;
    }

    /// <summary>Whether overwriting a file needs new space. That is so on btrfs for the files of releases before 0.4.0.</summary>
    bool CopiesOnWrite(string name) => false;

    /// <summary>Opens an existing file for reading and writing.</summary>
    IFile Open(string name);

    /// <summary>Creates and opens an empty file, replacing any file with the same name.</summary>
    IFile Create(string name);

    /// <summary>Renames a file, replacing any file with the new name. Durable only after <see cref="SyncFolder"/>.</summary>
    void Rename(string from, string to);

    /// <summary>Deletes a file. Durable only after <see cref="SyncFolder"/>.</summary>
    void Delete(string name);

    /// <summary>Makes the creation, renaming and deletion of files durable.</summary>
    void SyncFolder();

    /// <summary>
    /// Locks the folder for this process. Returns null if another process holds the lock. The lock is released when the result is
    /// disposed or the process ends.
    /// </summary>
    IDisposable? TryLock();
}

/// <summary>
/// An open file. Offsets and lengths are in bytes. Errors throw an <see cref="IOException"/>. A full disk throws a
/// <see cref="DiskFullException"/>.
/// </summary>
public interface IFile : IDisposable
{
    long Length { get; }

    /// <summary>Reads bytes into the buffer.</summary>
    /// <returns>The number of bytes read; less than the length of the buffer only at the end of the file.</returns>
    int Read(long offset, Span<byte> buffer);

    /// <summary>Announces a read, so that the disk can begin with it (posix_fadvise). Only a hint; it does not wait.</summary>
    void Prefetch(long offset, int length)
    {
    }

    /// <summary>Writes all bytes, and extends the file if necessary. Durable only after <see cref="SyncData"/>.</summary>
    void Write(long offset, ReadOnlySpan<byte> bytes);

    /// <summary>Allocates disk space up to a length. The content of the new part is undefined.</summary>
    void Allocate(long length);

    /// <summary>Makes everything that was written durable, with the metadata that is needed to read it (fdatasync).</summary>
    void SyncData();

    /// <summary>
    /// Evicts the synced pages of the file from the page cache, so that the next reads come from the disk. Otherwise a check
    /// would read only the cache and miss damage on the disk. The operating system may keep some pages.
    /// </summary>
    void Evict();
}

internal static class FileSystemExtensions
{
    /// <summary>Deletes the files whose names match. Durable only after <see cref="IFileSystem.SyncFolder"/>.</summary>
    /// <returns>The number of deleted files.</returns>
    public static int DeleteWhere(this IFileSystem files, Func<string, bool> matches)
    {
        string[] names = [.. files.List().Where(matches)];
        Array.ForEach(names, files.Delete);
        return names.Length;
    }
}

/// <summary>There is not enough disk space. Durable data is not affected.</summary>
public sealed class DiskFullException(string message) : IOException(message);
