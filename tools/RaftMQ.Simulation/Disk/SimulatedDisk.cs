using RaftMQ.Consensus;
using RaftMQ.Storage.Files;

namespace RaftMQ.Simulation.Disk;

/// <summary>Thrown to simulate that the machine stops at this point.</summary>
public sealed class SimulatedCrashException() : Exception("the simulated machine stopped here");

/// <summary>
/// A data folder on a disk with a page cache. Unsynced data behaves as on a real disk. After a power failure, each unsynced page
/// is kept, lost or damaged, and unsynced file names may be lost. Reads return the cached data. So damage on the disk, and a
/// failed sync that marks its pages as clean, become visible only after an eviction or a power failure. The same seed and the
/// same calls give the same result. The class is not thread-safe.
/// </summary>
public sealed partial class SimulatedDisk : IFileSystem
{
    private readonly RandomSource _random;
    private readonly List<NameChange> _unsyncedNames = [];
    private SortedDictionary<string, SimulatedFile> _names = new(StringComparer.Ordinal);
    private SortedDictionary<string, SimulatedFile> _durableNames = new(StringComparer.Ordinal);
    private bool _failNextSync;
    private bool _shortenNextWrite;
    private SimulatedFile[]? _files;
    private SimulatedFile[]? _logFiles;
    private int _operationsLeft = -1;
    private int _locks;

    /// <summary>Creates an empty disk.</summary>
    /// <param name="seed">Decides what happens to unsynced pages.</param>
    public SimulatedDisk(ulong seed)
    {
        _random = new RandomSource(seed);
        _faults = _random.Fork(1);
    }

    /// <inheritdoc/>
    public string Description => "the simulated disk";

    /// <summary>The maximum size of all files together, in bytes. The default is no limit.</summary>
    public long CapacityBytes { get; set; } = long.MaxValue;

    /// <summary>How many operations that change data were started.</summary>
    public int Operations { get; private set; }

    /// <summary>The number of file syncs.</summary>
    public int Syncs { get; private set; }

    /// <summary>The number of reads.</summary>
    public int Reads { get; private set; }

    /// <summary>The total size of all reads.</summary>
    public long BytesRead { get; private set; }

    /// <summary>The total size of all writes.</summary>
    public long BytesWritten { get; private set; }

    /// <summary>The number of writes that ended within a page.</summary>
    public int PartialPageWrites { get; private set; }

    /// <summary>The number of log pages that are written but not synced.</summary>
    public int UnsyncedLogPages
    {
        get
        {
            int pages = 0;
            foreach (SimulatedFile file in LogFiles)
            {
                pages += file.UnsyncedPages;
            }

            return pages;
        }
    }

    /// <inheritdoc/>
    public long FreeBytes => Math.Max(0, CapacityBytes - UsedBytes);

    /// <summary>The size of all files together, in bytes.</summary>
    public long UsedBytes => (_files ??= [.. _names.Values]).Sum(file => (long)file.Length);

    /// <summary>How many syncs in a million fail and mark their pages as clean.</summary>
    public int FailedSyncsPerMillion { get; set; }

    /// <summary>
    /// The failure rate, per million, of operations that create, rename or delete a file, or sync the folder. A failed operation
    /// changes nothing.
    /// </summary>
    public int FailedNameChangesPerMillion { get; set; }

    /// <summary>How many writes in a million stop in the middle with an error.</summary>
    public int ShortWritesPerMillion { get; set; }

    /// <summary>
    /// The rate, per million reads, at which a file is evicted from the cache just before the read. Applies only to files whose
    /// cached content differs from the disk.
    /// </summary>
    public int EvictionsPerMillion { get; set; }

    /// <summary>How often an operation failed, found no space, or returned different data than before.</summary>
    public long Failures { get; private set; }

    /// <summary>Makes the next sync of a file fail. The failed sync still marks its pages as clean.</summary>
    public void FailNextSync() => _failNextSync = true;

    /// <summary>Makes the next write stop in the middle with an error.</summary>
    public void ShortenNextWrite() => _shortenNextWrite = true;

    /// <summary>
    /// Makes the machine stop after this number of operations. Each later operation throws <see cref="SimulatedCrashException"/>.
    /// </summary>
    public void CrashAfter(int operations) => _operationsLeft = operations;

    /// <summary>Simulates the end of a process while the machine keeps running. All written data can still be read.</summary>
    public void RestartProcess()
    {
        _operationsLeft = -1;
        _locks = 0;
    }

    /// <summary>Simulates a power failure. Unsynced data is kept, lost or damaged.</summary>
    /// <returns>The number of unsynced pages that were kept or damaged. Recovery may see these pages as a torn write.</returns>
    public int Crash()
    {
        RestartProcess();
        _failNextSync = false;
        _shortenNextWrite = false;
        (_files, _logFiles) = (null, null);

        LoseNames();
        _names = new(_durableNames, StringComparer.Ordinal);
        int left = 0;
        foreach (SimulatedFile file in _names.Values.Distinct())
        {
            left += file.LosePower(_random);
        }

        return left;
    }

    /// <summary>Flips one bit on the disk.</summary>
    /// <param name="offset">The offset of the byte in the file.</param>
    /// <param name="bit">0 to 7.</param>
    /// <param name="isCached">Whether the page is in the cache, so that reads do not see the change yet.</param>
    public void FlipBit(string name, int offset, int bit, bool isCached = false) => _names[name].FlipBit(offset, bit, isCached);

    /// <summary>Makes a page unreadable on the disk.</summary>
    /// <param name="page">The index of the page in the file.</param>
    /// <param name="isCached">Whether the page is in the cache, so that reads still succeed.</param>
    public void MakeUnreadable(string name, int page, bool isCached = false) => _names[name].Damage(page, null, isCached);

    /// <summary>Shortens a file on the disk, or extends it with zeros.</summary>
    public void SetLength(string name, int length) => _names[name].SetLength(length);

    /// <summary>The content of a file as reads return it.</summary>
    public ReadOnlyMemory<byte> Contents(string name) => _names[name].Contents;

    /// <summary>
    /// Returns a copy of this disk, so that a test can start again from the same state. Unsynced data is durable in the copy.
    /// </summary>
    public SimulatedDisk Copy(ulong seed)
    {
        var copy = new SimulatedDisk(seed) { CapacityBytes = CapacityBytes };
        foreach ((string name, SimulatedFile file) in _names)
        {
            copy._names.Add(name, file.Copy());
        }

        copy._durableNames = new(copy._names, StringComparer.Ordinal);
        return copy;
    }

    /// <inheritdoc/>
    public IReadOnlyList<string> List() => [.. _names.Keys];

    /// <inheritdoc/>
    /// <summary>Whether all files are like those of an older release on btrfs.</summary>
    public bool HasCopyOnWrite { get; set; }

    public bool CopiesOnWrite(string name) => HasCopyOnWrite;

    public IFile Open(string name) =>
        _names.TryGetValue(name, out SimulatedFile? file) ? new Handle(this, file)
        : throw new IOException($"there is no file {name}");

    /// <inheritdoc/>
    public IFile Create(string name)
    {
        OperateOnNames();
        var file = new SimulatedFile();
        Change(name, name, names => names[name] = file);
        return new Handle(this, file);
    }

    /// <inheritdoc/>
    public void Rename(string from, string to)
    {
        OperateOnNames();
        Invariant.Require(_names.ContainsKey(from), "only a file that exists is renamed");
        Change(from, to, names =>
        {
            if (names.Remove(from, out SimulatedFile? file))
            {
                names[to] = file;
            }
        });
    }

    /// <inheritdoc/>
    public void Delete(string name)
    {
        OperateOnNames();
        Change(name, name, names => names.Remove(name));
    }

    /// <inheritdoc/>
    public void SyncFolder()
    {
        OperateOnNames();
        _unsyncedNames.Clear();
        _durableNames = new(_names, StringComparer.Ordinal);
    }

    /// <inheritdoc/>
    public IDisposable? TryLock()
    {
        if (_locks > 0)
        {
            return null;
        }

        _locks++;
        return new Lock(this);
    }

    /// <summary>The segments of the log, in order.</summary>
    private SimulatedFile[] LogFiles => _logFiles ??= [.. _names.Where(file => IsLog(file.Key)).Select(file => file.Value)];

    private void Change(string from, string to, Action<SortedDictionary<string, SimulatedFile>> change)
    {
        change(_names);
        (_files, _logFiles) = (null, null);
        _unsyncedNames.Add(new NameChange(from, to, change));
    }

    /// <summary>
    /// Decides at random which unsynced changes of file names survive a power failure. Changes of one name reach the disk in
    /// order: if a change is lost, later changes of the same name are lost, too. Changes of different names are independent.
    /// </summary>
    private void LoseNames()
    {
        var lost = new HashSet<string>();
        foreach (NameChange change in _unsyncedNames)
        {
            bool isLost = _random.Below(2) == 0 || lost.Contains(change.From) || lost.Contains(change.To);
            if (isLost)
            {
                lost.Add(change.From);
                lost.Add(change.To);
            }
            else
            {
                change.Apply(_durableNames);
            }
        }

        _unsyncedNames.Clear();
    }

    private void OperateOnNames()
    {
        Operate();
        if (_faults.PerMillion(FailedNameChangesPerMillion))
        {
            Failures++;
            throw new IOException("the simulated folder could not be changed");
        }
    }

    private void Operate()
    {
        if (_operationsLeft == 0)
        {
            throw new SimulatedCrashException();
        }

        _operationsLeft -= _operationsLeft > 0 ? 1 : 0;
        Operations++;
    }

    private void Grow(SimulatedFile file, long length)
    {
        if (length > file.Length && UsedBytes + length - file.Length > CapacityBytes)
        {
            Failures++;
            throw new DiskFullException("the simulated disk is full");
        }
    }

    private readonly record struct NameChange(string From, string To, Action<SortedDictionary<string, SimulatedFile>> Apply);

    private sealed class Lock(SimulatedDisk disk) : IDisposable
    {
        private bool _released;

        public void Dispose()
        {
            disk._locks -= _released || disk._locks == 0 ? 0 : 1;
            _released = true;
        }
    }

    private sealed class Handle(SimulatedDisk disk, SimulatedFile file) : IFile
    {
        public long Length => file.Length;

        public int Read(long offset, Span<byte> buffer)
        {
            disk.Reads++;
            disk.BytesRead += buffer.Length;
            return disk.ReadFrom(file, (int)offset, buffer);
        }

        public void Write(long offset, ReadOnlySpan<byte> bytes)
        {
            disk.Operate();
            disk.Grow(file, offset + bytes.Length);
            disk.BytesWritten += bytes.Length;
            disk.PartialPageWrites += (offset + bytes.Length) % SimulatedFile.PageBytes == 0 ? 0 : 1;
            bool isShort = disk._shortenNextWrite || disk._faults.PerMillion(disk.ShortWritesPerMillion);
            disk._shortenNextWrite = false;
            file.Write((int)offset, isShort ? bytes[..disk._faults.Below(bytes.Length)] : bytes);
            if (isShort)
            {
                disk.Failures++;
                throw new IOException("the simulated write was short");
            }
        }

        public void Allocate(long length)
        {
            disk.Operate();
            disk.Grow(file, length);
            file.Allocate((int)length);
        }

        public void SyncData()
        {
            disk.Operate();
            disk.Syncs++;
            bool fails = disk._failNextSync || disk._faults.PerMillion(disk.FailedSyncsPerMillion);
            disk._failNextSync = false;
            if (fails)
            {
                file.MarkCleanWithoutSync();
                disk.Failures++;
                throw new IOException("the simulated sync failed");
            }

            file.Sync();
        }

        public void Evict() => file.Evict();

        public void Dispose()
        {
        }
    }
}
