using RaftMQ.Simulation.Disk;
using RaftMQ.Storage.Files;

namespace RaftMQ.Node.Tests;

/// <summary>Makes a <see cref="SimulatedDisk"/> thread-safe, as a real file system is.</summary>
public sealed class LockedDisk(SimulatedDisk disk) : IFileSystem
{
    public string Description => "a simulated disk";

    /// <summary>Runs before each sync of a file, on the thread that syncs.</summary>
    public Action? BeforeSync { get; init; }

    public long FreeBytes => Locked(() => disk.FreeBytes);

    public IReadOnlyList<string> List() => Locked(disk.List);

    public IFile Open(string name) => Locked(() => new LockedFile(disk, disk.Open(name), BeforeSync));

    public IFile Create(string name) => Locked(() => new LockedFile(disk, disk.Create(name), BeforeSync));

    public void Rename(string from, string to) => Locked(() => disk.Rename(from, to));

    public void Delete(string name) => Locked(() => disk.Delete(name));

    public void SyncFolder() => Locked(disk.SyncFolder);

    public IDisposable? TryLock() => Locked(disk.TryLock);

    private T Locked<T>(Func<T> get)
    {
        lock (disk)
        {
            return get();
        }
    }

    private void Locked(Action act)
    {
        lock (disk)
        {
            act();
        }
    }

    private sealed class LockedFile(SimulatedDisk disk, IFile file, Action? beforeSync) : IFile
    {
        public long Length
        {
            get
            {
                lock (disk)
                {
                    return file.Length;
                }
            }
        }

        public int Read(long offset, Span<byte> buffer)
        {
            lock (disk)
            {
                return file.Read(offset, buffer);
            }
        }

        public void Write(long offset, ReadOnlySpan<byte> bytes)
        {
            lock (disk)
            {
                file.Write(offset, bytes);
            }
        }

        public void Allocate(long length)
        {
            lock (disk)
            {
                file.Allocate(length);
            }
        }

        public void SyncData()
        {
            beforeSync?.Invoke();
            lock (disk)
            {
                file.SyncData();
            }
        }

        public void Evict()
        {
            lock (disk)
            {
                file.Evict();
            }
        }

        public void Dispose()
        {
            lock (disk)
            {
                file.Dispose();
            }
        }
    }
}
