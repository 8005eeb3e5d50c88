using Microsoft.Win32.SafeHandles;

// In this project, only this file, NativeFiles.cs and WindowsAccess.cs access the real file system.
#pragma warning disable RS0030
namespace RaftMQ.Storage.Files;

public sealed class PhysicalFileSystem : IFileSystem
{
    public const string LockName = "lock";

    private readonly string _path;
    private readonly bool _isReadOnly;
    private long _reads;
    private long _writes;

    /// <summary>Opens a folder, and creates it if necessary.</summary>
    /// <exception cref="IOException">The folder cannot be created.</exception>
    public PhysicalFileSystem(string path)
    {
        _path = Path.GetFullPath(path);
        WindowsAccess.CreatePrivateFolder(_path);
    }

    private PhysicalFileSystem(string path, bool isReadOnly) => (_path, _isReadOnly) = (path, isReadOnly);

    /// <summary>The number of completed reads. With <see cref="Writes"/>, it tells a slow disk from one that hangs.</summary>
    public long Reads => Volatile.Read(ref _reads);

    /// <summary>The number of completed writes and syncs of files.</summary>
    public long Writes => Volatile.Read(ref _writes);

    /// <summary>Opens an existing folder for reading. Every attempt to change the folder throws an exception.</summary>
    /// <exception cref="DirectoryNotFoundException">The folder does not exist.</exception>
    public static PhysicalFileSystem OpenReadOnly(string path)
    {
        string full = Path.GetFullPath(path);
        return Directory.Exists(full)
            ? new PhysicalFileSystem(full, isReadOnly: true)
            : throw new DirectoryNotFoundException(
                File.Exists(full) ? $"{full} is a file, not a folder" : $"there is no folder {full}");
    }

    /// <summary>Whether a file could not be opened because another process has locked it.</summary>
    public static bool IsLocked(IOException failure) => NativeFiles.IsLocked(failure);

    /// <summary>Whether <see cref="SyncFolder"/> failed because the folder does not exist.</summary>
    public static bool IsMissing(IOException failure) => NativeFiles.IsMissing(failure.HResult);

    public string Description => _path;

    public long FreeBytes => NativeFiles.FreeBytes(_path);

    public IReadOnlyList<string> List()
    {
        try
        {
            IEnumerable<string> names = Directory.EnumerateFiles(_path).Select(path => Path.GetFileName(path));
            return [.. names.Where(name => name != LockName).Order(StringComparer.Ordinal)];
        }
        catch (IOException e) when (NativeFiles.IsOutOfDescriptors(e))
        {
            throw new TooManyOpenFilesException(_path);
        }
    }

    public long LengthOf(string name) => new FileInfo(PathOf(name)).Length;

    public bool CopiesOnWrite(string name)
    {
        if (!NativeFiles.IsBtrfs(_path))
        {
            return false;
        }

        using var file = new PhysicalFile(this, PathOf(name), FileMode.Open, FileAccess.Read);
        return file.CopiesOnWrite;
    }

    public IFile Open(string name) =>
        new PhysicalFile(this, PathOf(name), FileMode.Open, _isReadOnly ? FileAccess.Read : FileAccess.ReadWrite);

    public IFile Create(string name) => new PhysicalFile(this, Changing(name), FileMode.Create, FileAccess.ReadWrite);

    public void Rename(string from, string to)
    {
        try
        {
            File.Move(Changing(from), Changing(to), overwrite: true);
        }
        catch (IOException e) when (NativeFiles.IsDiskFull(e))
        {
            throw new DiskFullException(e.Message);
        }
    }

    public void Delete(string name) => File.Delete(Changing(name));

    public void SyncFolder() => NativeFiles.SyncFolder(_path);

    public IDisposable? TryLock()
    {
        try
        {
            return Lock();
        }
        catch (IOException e) when (NativeFiles.IsOutOfDescriptors(e))
        {
            throw new TooManyOpenFilesException(_path);
        }
        catch (FileNotFoundException) when (_isReadOnly)
        {
            // The folder has no lock file. Every node creates that file at startup, so no process is using this folder. Return a
            // dummy lock, because creating the file would change a read-only folder.
            return new MemoryStream();
        }
        catch (IOException e) when (NativeFiles.IsLocked(e))
        {
            return null;
        }
    }

    /// <param name="name">A file, or the empty string for the folder itself.</param>
    /// <returns>Null if the name does not exist.</returns>
    public FileStamp? StampOf(string name) => NativeFiles.StampOf(PathOf(name));

    /// <summary>Why this process could not read and write a file now; null if it could. Changes nothing.</summary>
    /// <param name="name">A file, or the empty string for the folder itself.</param>
    public string? WhyNoAccess(string name) => NativeFiles.WhyNoAccess(PathOf(name));

    /// <summary>Creates the folder durably if it is missing. If its path is a symbolic link, creates the target.</summary>
    /// <param name="suffix">Is appended to the name of a file that has taken the place of the folder.</param>
    public void CreateAgain(string suffix)
    {
        string path = Path.TrimEndingDirectorySeparator(Changing(""));
        path = new FileInfo(path).LinkTarget is null ? path : File.ResolveLinkTarget(path, returnFinalTarget: true)!.FullName;
        if (Directory.Exists(path))
        {
            return;
        }

        if (File.Exists(path))
        {
            File.Move(path, $"{path}.{suffix}");
        }

        WindowsAccess.CreatePrivateFolder(path);
        NativeFiles.SyncFolder(Path.GetDirectoryName(path)!);
    }

    /// <summary>Moves a file out of the node's sight, durably. Creates the subfolder if necessary.</summary>
    public void MoveToSubfolder(string name, string subfolder)
    {
        Directory.CreateDirectory(Changing(subfolder));
        File.Move(PathOf(name), Path.Combine(_path, subfolder, name));
        NativeFiles.SyncFolder(PathOf(subfolder));
        SyncFolder();
    }

    private SafeFileHandle Lock()
    {
        SafeFileHandle file = _isReadOnly
            ? File.OpenHandle(PathOf(LockName), FileMode.Open, FileAccess.Read, FileShare.Read)
            : File.OpenHandle(PathOf(LockName), FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None);
        try
        {
            NativeFiles.RequireLock(file, isShared: _isReadOnly);
            return file;
        }
        catch (IOException)
        {
            file.Dispose();
            throw;
        }
    }

    private string Changing(string name) => _isReadOnly
        ? throw new InvalidOperationException($"{_path} is opened read-only, so {name} cannot be changed")
        : PathOf(name);

    private string PathOf(string name) => Path.Combine(_path, name);

    private sealed class PhysicalFile : IFile
    {
        private readonly PhysicalFileSystem _folder;
        private readonly SafeFileHandle _handle;

        public PhysicalFile(PhysicalFileSystem folder, string path, FileMode mode, FileAccess access)
        {
            _folder = folder;
            try
            {
                _handle = File.OpenHandle(path, mode, access, FileShare.ReadWrite | FileShare.Delete);
            }
            catch (IOException e) when (NativeFiles.IsDiskFull(e))
            {
                // Even an empty file needs disk space: an inode, or a block of the folder.
                throw new DiskFullException(e.Message);
            }
            catch (IOException e) when (NativeFiles.IsOutOfDescriptors(e))
            {
                throw new TooManyOpenFilesException(Path.GetDirectoryName(path)!);
            }
        }

        public long Length => RandomAccess.GetLength(_handle);

        public int Read(long offset, Span<byte> buffer)
        {
            int total = 0;
            while (total < buffer.Length)
            {
                int read = RandomAccess.Read(_handle, buffer[total..], offset + total);
                if (read == 0)
                {
                    break;
                }

                total += read;
            }

            Interlocked.Increment(ref _folder._reads);
            return total;
        }

        public void Write(long offset, ReadOnlySpan<byte> bytes)
        {
            try
            {
                RandomAccess.Write(_handle, bytes, offset);
                Interlocked.Increment(ref _folder._writes);
            }
            catch (IOException e) when (NativeFiles.IsDiskFull(e))
            {
                throw new DiskFullException(e.Message);
            }
            catch (ArgumentOutOfRangeException e) when (offset >= 0)
            {
                // This is how .NET reports EFBIG.
                throw new IOException("a file is too large for its file system, or for the limit of the process (ulimit -f)", e);
            }
        }

        public void Allocate(long length) => NativeFiles.Allocate(_handle, length);

        public void SyncData()
        {
            NativeFiles.SyncData(_handle);
            Interlocked.Increment(ref _folder._writes);
        }

        public void Prefetch(long offset, int length) => NativeFiles.Prefetch(_handle, offset, length);

        public bool CopiesOnWrite => NativeFiles.CopiesOnWrite(_handle);

        public void Evict() => NativeFiles.Evict(_handle);

        public void Dispose() => _handle.Dispose();
    }
}
