namespace RaftMQ.Node;

/// <summary>
/// A data folder that two threads use at the same time. A lock serializes the operations that create, open, rename, delete or
/// grow a file. Reading, syncing and overwriting do not take the lock.
/// </summary>
internal sealed class SharedFileSystem(IFileSystem files) : IFileSystem
{
    private readonly Lock _gate = new();

    public string Description => files.Description;

    public long FreeBytes => Locked(() => files.FreeBytes);

    public long? BudgetInForce => Locked(() => files.BudgetInForce);

    public long FreeBytesOfDisk => Locked(() => files.FreeBytesOfDisk);

    public long FreeBytesWithReserve => Locked(() => files.FreeBytesWithReserve);

    public void ReserveForSnapshot(long bytes)
    {
        lock (_gate)
        {
            files.ReserveForSnapshot(bytes);
        }
    }

    public IReadOnlyList<string> List() => files.List();

    public long LengthOf(string name) => files.LengthOf(name);

    public bool CopiesOnWrite(string name) => files.CopiesOnWrite(name);

    public IFile Open(string name) => Locked(() => new SharedFile(files.Open(name), _gate));

    public IFile Create(string name) => Locked(() => new SharedFile(files.Create(name), _gate));

    public void Rename(string from, string to)
    {
        lock (_gate)
        {
            files.Rename(from, to);
        }
    }

    public void Delete(string name)
    {
        lock (_gate)
        {
            files.Delete(name);
        }
    }

    public void SyncFolder() => files.SyncFolder();

    public IDisposable? TryLock() => files.TryLock();

    private T Locked<T>(Func<T> get)
    {
        lock (_gate)
        {
            return get();
        }
    }

    private sealed class SharedFile(IFile file, Lock gate) : IFile
    {
        private long _length = file.Length;

        public long Length => file.Length;

        public int Read(long offset, Span<byte> buffer) => file.Read(offset, buffer);

        public void Prefetch(long offset, int length) => file.Prefetch(offset, length);

        public void Write(long offset, ReadOnlySpan<byte> bytes)
        {
            long end = offset + bytes.Length;
            if (end <= _length)
            {
                file.Write(offset, bytes);
                return;
            }

            lock (gate)
            {
                file.Write(offset, bytes);
            }

            _length = end;
        }

        public void Allocate(long length)
        {
            lock (gate)
            {
                file.Allocate(length);
            }

            _length = Math.Max(_length, length);
        }

        public void SyncData() => file.SyncData();

        public void Evict() => file.Evict();

        public void Dispose() => file.Dispose();
    }
}
