namespace RaftMQ.Embedded;

/// <summary>
/// A data folder in memory, for one node at a time. Like the page cache of a machine, it keeps every write when the node is
/// killed. Files are sparse, so the zeros of spare segments need no memory. Thread-safe.
/// </summary>
internal sealed class MemoryFileSystem : IFileSystem
{
    private const long CapacityBytes = 4L * 1024 * 1024 * 1024;

    private readonly ConcurrentDictionary<string, MemoryFile> _files = [];

    public string Description => "the disk in memory";

    public long FreeBytes => Math.Max(0, CapacityBytes - _files.Sum(file => file.Value.Length));

    public IReadOnlyList<string> List() => [.. _files.Keys.Order(StringComparer.Ordinal)];

    public IFile Open(string name) => Find(name);

    public IFile Create(string name) => _files[name] = new MemoryFile();

    public void Rename(string from, string to)
    {
        _files[to] = Find(from);
        Delete(from);
    }

    public void Delete(string name) => _files.TryRemove(name, out _);

    public void SyncFolder()
    {
    }

    public IDisposable? TryLock() => Stream.Null;

    private MemoryFile Find(string name) =>
        _files.GetValueOrDefault(name) ?? throw new FileNotFoundException($"{Description} has no file {name}");

    private sealed class MemoryFile : IFile
    {
        private const int PageBytes = 64 * 1024;

        /// <summary>A missing page has only zeros.</summary>
        private readonly Dictionary<long, byte[]> _pages = [];
        private readonly Lock _gate = new();
        private long _length;

        public long Length => Volatile.Read(ref _length);

        public int Read(long offset, Span<byte> buffer)
        {
            using Lock.Scope locked = _gate.EnterScope();
            int count = (int)Math.Clamp(_length - offset, 0, buffer.Length);
            for (int done = 0, size; done < count; done += size)
            {
                (long page, long start) = Math.DivRem(offset + done, PageBytes);
                size = (int)Math.Min(count - done, PageBytes - start);
                if (_pages.TryGetValue(page, out byte[]? bytes))
                {
                    bytes.AsSpan((int)start, size).CopyTo(buffer[done..]);
                }
                else
                {
                    buffer.Slice(done, size).Clear();
                }
            }

            return count;
        }

        public void Write(long offset, ReadOnlySpan<byte> bytes)
        {
            using Lock.Scope locked = _gate.EnterScope();
            for (int done = 0, size; done < bytes.Length; done += size)
            {
                (long page, long start) = Math.DivRem(offset + done, PageBytes);
                size = (int)Math.Min(bytes.Length - done, PageBytes - start);
                ReadOnlySpan<byte> part = bytes.Slice(done, size);
                if (_pages.TryGetValue(page, out byte[]? stored) || part.ContainsAnyExcept((byte)0))
                {
                    part.CopyTo((stored ?? (_pages[page] = new byte[PageBytes])).AsSpan((int)start));
                }
            }

            _length = Math.Max(_length, offset + bytes.Length);
        }

        public void Allocate(long length)
        {
            using Lock.Scope locked = _gate.EnterScope();
            _length = Math.Max(_length, length);
        }

        public void SyncData()
        {
        }

        public void Evict()
        {
        }

        public void Dispose()
        {
        }
    }
}
