using RaftMQ.Storage.Files;

namespace RaftMQ.Node.Tests;

/// <summary>A disk that can be held. A caller that lists the files then blocks until the disk is released.</summary>
internal sealed class HeldDisk : IFileSystem
{
    private readonly ManualResetEventSlim _released = new(initialState: true);
    private readonly LockedDisk _disk = new(seed: 1);

    public string Description => "a held disk";

    public long FreeBytes => _disk.FreeBytes;

    public void Hold() => _released.Reset();

    public void Release() => _released.Set();

    public IReadOnlyList<string> List()
    {
        _released.Wait(NodeCluster.Patience);
        return _disk.List();
    }

    public IFile Open(string name) => _disk.Open(name);

    public IFile Create(string name) => _disk.Create(name);

    public void Rename(string from, string to) => _disk.Rename(from, to);

    public void Delete(string name) => _disk.Delete(name);

    public void SyncFolder() => _disk.SyncFolder();

    public IDisposable? TryLock() => _disk.TryLock();
}
