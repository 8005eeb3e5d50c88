using RaftMQ.Storage.Files;

namespace RaftMQ.Testing.InProcess;

/// <summary>Keeps the syncs of data folders from ending, as a very slow disk does. Disposing it lets them go on.</summary>
public sealed class HeldSyncs : IDisposable
{
    private volatile TaskCompletionSource? _held;

    public void Hold() => _held = new TaskCompletionSource();

    public void Release() => _held?.TrySetResult();

    public void Dispose() => Release();

    public IFileSystem Wrap(IFileSystem files) => new Folder(files, this);

    private sealed class Folder(IFileSystem files, HeldSyncs syncs) : IFileSystem
    {
        public string Description => files.Description;

        public long FreeBytes => files.FreeBytes;

        public IReadOnlyList<string> List() => files.List();

        public IFile Open(string name) => new HeldFile(files.Open(name), syncs);

        public IFile Create(string name) => new HeldFile(files.Create(name), syncs);

        public void Rename(string from, string to) => files.Rename(from, to);

        public void Delete(string name) => files.Delete(name);

        public void SyncFolder() => files.SyncFolder();

        public IDisposable? TryLock() => files.TryLock();
    }

    private sealed class HeldFile(IFile file, HeldSyncs syncs) : IFile
    {
        public long Length => file.Length;

        public int Read(long offset, Span<byte> buffer) => file.Read(offset, buffer);

        public void Write(long offset, ReadOnlySpan<byte> bytes) => file.Write(offset, bytes);

        public void Allocate(long length) => file.Allocate(length);

        public void SyncData()
        {
            syncs._held?.Task.Wait();
            file.SyncData();
        }

        public void Evict() => file.Evict();

        public void Dispose() => file.Dispose();
    }
}
