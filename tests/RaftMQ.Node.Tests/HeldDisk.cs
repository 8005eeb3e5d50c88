using RaftMQ.Simulation.Disk;
using RaftMQ.Storage.Files;

namespace RaftMQ.Node.Tests;

/// <summary>A disk that can be held. A caller that lists the files then blocks until the disk is released.</summary>
internal sealed class HeldDisk(SimulatedDisk disk) : IFileSystem
{
    private readonly ManualResetEventSlim _released = new(initialState: true);
    private volatile bool _hasWaiter;

    public string Description => "a held disk";

    public long FreeBytes => disk.FreeBytes;

    /// <summary>Whether a caller has waited.</summary>
    public bool HasWaiter => _hasWaiter;

    public void Hold() => _released.Reset();

    public void Release() => _released.Set();

    public IReadOnlyList<string> List()
    {
        _hasWaiter |= !_released.IsSet;
        _released.Wait(NodeCluster.Patience);
        return disk.List();
    }

    public IFile Open(string name) => disk.Open(name);

    public IFile Create(string name) => disk.Create(name);

    public void Rename(string from, string to) => disk.Rename(from, to);

    public void Delete(string name) => disk.Delete(name);

    public void SyncFolder() => disk.SyncFolder();

    public IDisposable? TryLock() => ((IFileSystem)disk).TryLock();
}
