namespace RaftMQ.Storage.Files;

/// <summary>
/// A data folder with a size limit, called the budget. A write beyond the limit fails like a write to a full disk, so that the
/// rest of the program handles both cases in the same way (src/RaftMQ.Storage/README.md#full-disks). The size is calculated once
/// from the file lengths, and then updated with each change.
/// </summary>
public sealed class BudgetedFileSystem : IFileSystem
{
    private readonly IFileSystem _files;
    private readonly long _reserveBytes;
    private Dictionary<string, TrackedFile>? _trackedFiles;
    private long _snapshotBytes;

    /// <summary>The current size limit in bytes. Higher than the budget if the folder exceeded the budget at startup.</summary>
    private long _limit;

    /// <summary>Limits the size of a folder.</summary>
    /// <param name="budgetBytes">The limit, or <see cref="long.MaxValue"/> for the whole disk.</param>
    /// <param name="reserveBytes">
    /// The extra space that the node needs in order to consume messages: consuming writes log entries before it frees any space.
    /// If the budget was lowered below the current size, the folder may still grow by twice this reserve plus two snapshots. So
    /// the node can start, and consumers can shrink the folder. Publishes are refused in the meantime.
    /// </param>
    public BudgetedFileSystem(IFileSystem files, long budgetBytes, long reserveBytes) =>
        (_files, Budget, _reserveBytes) = (files, budgetBytes, reserveBytes);

    /// <summary>The limit in bytes.</summary>
    public long Budget { get; }

    /// <summary>The current size in bytes; 0 before the first access to the folder.</summary>
    public long UsedBytes { get; private set; }

    public string Description => _files.Description;

    public long FreeBytes => Math.Min(_files.FreeBytes, RemainingBytes);

    public long? BudgetInForce => RemainingBytes < _files.FreeBytes ? Budget : null;

    public long FreeBytesOfDisk => _files.FreeBytesOfDisk;

    public long FreeBytesWithReserve
    {
        get
        {
            _trackedFiles ??= TrackFiles();
            return Math.Min(_files.FreeBytes, Math.Max(0, _limit - UsedBytes));
        }
    }

    /// <summary>
    /// The working space in bytes. Consuming messages and saving a snapshot both free space, but must first write this many
    /// bytes.
    /// </summary>
    private long NeededBytes => _reserveBytes + _snapshotBytes;

    private Dictionary<string, TrackedFile> TrackedFiles => _trackedFiles ??= TrackFiles();

    private long RemainingBytes
    {
        get
        {
            _trackedFiles ??= TrackFiles();
            return Math.Max(0, Budget - UsedBytes);
        }
    }

    public void ReserveForSnapshot(long bytes)
    {
        _trackedFiles ??= TrackFiles();
        _limit += _limit > Budget ? 2 * Math.Max(0, bytes - _snapshotBytes) : 0;
        _snapshotBytes = bytes;
    }

    public IReadOnlyList<string> List() => _files.List();

    public long LengthOf(string name) => _files.LengthOf(name);

    public bool CopiesOnWrite(string name) => _files.CopiesOnWrite(name);

    public IFile Open(string name)
    {
        IFile file = _files.Open(name);
        if (!TrackedFiles.TryGetValue(name, out TrackedFile? trackedFile))
        {
            TrackedFiles.Add(name, trackedFile = new TrackedFile(name));
            Grow(trackedFile, file.Length);
        }

        return new BudgetedFile(this, file, trackedFile);
    }

    public IFile Create(string name)
    {
        Dictionary<string, TrackedFile> trackedFiles = TrackedFiles;
        IFile file = _files.Create(name);
        Untrack(name);
        var trackedFile = new TrackedFile(name);
        trackedFiles.Add(name, trackedFile);
        return new BudgetedFile(this, file, trackedFile);
    }

    public void Rename(string from, string to)
    {
        Dictionary<string, TrackedFile> trackedFiles = TrackedFiles;
        _files.Rename(from, to);
        if (from != to && trackedFiles.Remove(from, out TrackedFile? trackedFile))
        {
            Untrack(to);
            trackedFiles.Add(to, trackedFile);
            SetCounted(trackedFile, !DataFolder.IsOutsideBudget(to));
        }
    }

    public void Delete(string name)
    {
        _trackedFiles ??= TrackFiles();
        _files.Delete(name);
        Untrack(name);
    }

    public void SyncFolder() => _files.SyncFolder();

    public IDisposable? TryLock() => _files.TryLock();

    private Dictionary<string, TrackedFile> TrackFiles()
    {
        // Reset the size, because a disk error may have interrupted an earlier calculation.
        UsedBytes = 0;
        var trackedFiles = new Dictionary<string, TrackedFile>(StringComparer.Ordinal);
        foreach (string name in _files.List())
        {
            // Do not open the file here, because the file may belong to another program.
            var trackedFile = new TrackedFile(name);
            Grow(trackedFile, _files.LengthOf(name));
            trackedFiles.Add(name, trackedFile);
        }

        _limit = UsedBytes > Budget ? UsedBytes + (2 * NeededBytes) : Budget;
        return trackedFiles;
    }

    private void RequireSpace(TrackedFile trackedFile, long length)
    {
        long more = length - trackedFile.Bytes;
        if (trackedFile.Counts && more > 0 && more > _limit - UsedBytes)
        {
            throw new DiskFullException(
                $"the folder uses {UsedBytes:N0} bytes of its budget of {Budget:N0}, and {more:N0} more are needed");
        }
    }

    private void Grow(TrackedFile trackedFile, long length)
    {
        if (length > trackedFile.Bytes)
        {
            UsedBytes += trackedFile.Counts ? length - trackedFile.Bytes : 0;
            trackedFile.Bytes = length;
        }
    }

    private void Untrack(string name)
    {
        if (TrackedFiles.Remove(name, out TrackedFile? trackedFile))
        {
            SetCounted(trackedFile, counts: false);
        }
    }

    private void SetCounted(TrackedFile trackedFile, bool counts)
    {
        if (trackedFile.Counts != counts)
        {
            trackedFile.Counts = counts;
            UsedBytes += counts ? trackedFile.Bytes : -trackedFile.Bytes;
            LowerLimit();
        }
    }

    /// <summary>
    /// Lowers the limit when a folder that exceeds its budget has shrunk, so that the folder does not grow again. The budget
    /// applies again as soon as the folder plus its working space is within the budget.
    /// </summary>
    private void LowerLimit()
    {
        if (_limit > Budget)
        {
            _limit = UsedBytes + NeededBytes <= Budget ? Budget : Math.Min(_limit, UsedBytes + (2 * NeededBytes));
        }
    }

    /// <summary>The length of a file. Tracked per file and not per name, because an open file may be renamed.</summary>
    private sealed class TrackedFile(string name)
    {
        public long Bytes { get; set; }

        /// <summary>
        /// Whether the file counts against the budget. False for deleted files. Also false for files that were set aside, because
        /// those files cannot be deleted until the node has recovered.
        /// </summary>
        public bool Counts { get; set; } = !DataFolder.IsOutsideBudget(name);
    }

    private sealed class BudgetedFile(BudgetedFileSystem folder, IFile file, TrackedFile trackedFile) : IFile
    {
        public long Length => file.Length;

        public int Read(long offset, Span<byte> buffer) => file.Read(offset, buffer);

        public void Prefetch(long offset, int length) => file.Prefetch(offset, length);

        public void Write(long offset, ReadOnlySpan<byte> bytes)
        {
            folder.RequireSpace(trackedFile, offset + bytes.Length);
            file.Write(offset, bytes);
            folder.Grow(trackedFile, offset + bytes.Length);
        }

        public void Allocate(long length)
        {
            folder.RequireSpace(trackedFile, length);
            file.Allocate(length);
            folder.Grow(trackedFile, length);
        }

        public void SyncData() => file.SyncData();

        public void Evict() => file.Evict();

        public void Dispose() => file.Dispose();
    }
}
