using RaftMQ.Simulation.Disk;
using RaftMQ.Storage.Files;

namespace RaftMQ.Node.Tests;

/// <summary>
/// Makes a <see cref="SimulatedDisk"/> thread-safe, as a real file system is. The threads of the node and the test share it.
/// </summary>
public sealed class LockedDisk(ulong seed) : IFileSystem
{
    private readonly SimulatedDisk _disk = new(seed);

    public string Description => "a simulated disk";

    /// <summary>The disk hangs while a test holds this lock.</summary>
    public Lock Gate { get; } = new();

    /// <summary>Runs before each sync of a file, on the thread that syncs.</summary>
    public Action? BeforeSync { get; set; }

    /// <summary>Runs with the name of each file that is about to be opened or created, on the calling thread.</summary>
    public Action<string>? BeforeOpen { get; set; }

    public long FreeBytes => Locked(() => _disk.FreeBytes);

    public long UsedBytes => Locked(() => _disk.UsedBytes);

    /// <inheritdoc cref="SimulatedDisk.FailNextSync"/>
    public void FailNextSync() => Locked(_disk.FailNextSync);

    /// <summary>Damages one byte of a file, on the disk and in the cache.</summary>
    public void FlipBit(string name, int offset) => Locked(() => _disk.FlipBit(name, offset, bit: 1));

    public IReadOnlyList<string> List() => Locked(_disk.List);

    public IFile Open(string name)
    {
        BeforeOpen?.Invoke(name);
        return Locked(() => new LockedFile(this, _disk.Open(name)));
    }

    public IFile Create(string name)
    {
        BeforeOpen?.Invoke(name);
        return Locked(() => new LockedFile(this, _disk.Create(name)));
    }

    public void Rename(string from, string to) => Locked(() => _disk.Rename(from, to));

    public void Delete(string name) => Locked(() => _disk.Delete(name));

    public void SyncFolder() => Locked(_disk.SyncFolder);

    public IDisposable? TryLock() => Locked(_disk.TryLock);

    private T Locked<T>(Func<T> get)
    {
        lock (Gate)
        {
            return get();
        }
    }

    private void Locked(Action act)
    {
        lock (Gate)
        {
            act();
        }
    }

    private sealed class LockedFile(LockedDisk disk, IFile file) : IFile
    {
        public long Length
        {
            get
            {
                lock (disk.Gate)
                {
                    return file.Length;
                }
            }
        }

        public int Read(long offset, Span<byte> buffer)
        {
            lock (disk.Gate)
            {
                return file.Read(offset, buffer);
            }
        }

        public void Write(long offset, ReadOnlySpan<byte> bytes)
        {
            lock (disk.Gate)
            {
                file.Write(offset, bytes);
            }
        }

        public void Allocate(long length)
        {
            lock (disk.Gate)
            {
                file.Allocate(length);
            }
        }

        public void SyncData()
        {
            disk.BeforeSync?.Invoke();
            lock (disk.Gate)
            {
                file.SyncData();
            }
        }

        public void Evict()
        {
            lock (disk.Gate)
            {
                file.Evict();
            }
        }

        public void Dispose()
        {
            lock (disk.Gate)
            {
                file.Dispose();
            }
        }
    }
}
