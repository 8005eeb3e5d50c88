namespace RaftMQ.Node;

/// <summary>
/// A data folder that keeps its files open, and writes them again if another program deletes, moves or replaces them
/// (src/RaftMQ.Node/README.md#deleted-files). No sync and no change of the folder returns while a file is known to be missing.
/// Thread-safe.
/// <code>
/// whole --a file is missing--> rewriting --> whole
///                               |     ^
///                       failure v     | next check
///                               waiting
/// </code>
/// </summary>
/// <param name="maxOpenFiles">Above this number, segments and body files are open only while they are used.</param>
public sealed partial class GuardedFolder(PhysicalFileSystem files, int maxOpenFiles, ILogger logger) : IFileSystem, IDisposable
{
    private const string CopyName = "rewrite.tmp";
    private const int CopyStepBytes = 64 * 1024;

    /// <summary>Guards all fields. It is taken before <see cref="_access"/>.</summary>
    private readonly object _gate = new();

    /// <summary>Shared by all reads, writes and syncs. Exclusive while a file is copied.</summary>
    private readonly ReaderWriterLockSlim _access = new();
    private readonly Dictionary<string, KeptFile> _kept = new(StringComparer.Ordinal);
    private IDisposable? _lock;
    private FileStamp? _lockStamp;
    private int _openFiles;
    private long _freeBytes;
    private bool _hasReserve;
    private bool _waits = true;

    /// <summary>
    /// The stamp of the folder when all its files were last known to be in place. Null while files are missing.
    /// </summary>
    private volatile FileStamp? _whole;
    private volatile FileLoss? _loss;
    private ulong? _firstDevice;
    private volatile bool _isOnOtherDevice;
    private volatile string? _fault;

    /// <summary>The latest loss of files; null if there was none. Never waits.</summary>
    public FileLoss? Loss => _loss;

    /// <summary>
    /// Why the node may fail at its next write or read, although no file is missing; null if the last check found nothing.
    /// Never waits.
    /// </summary>
    public string? Fault => _fault;

    /// <summary>
    /// Why the next start may fail: the <see cref="Fault"/>, or that the files were written again on another file system than at
    /// the start. That happens if the volume was unmounted; after the next boot, the mounted volume would hide these files. Never
    /// waits.
    /// </summary>
    public string? StartFault => _fault ?? (_isOnOtherDevice
        ? $"{Description} is no longer on the volume that it had at the start; mount that volume again while the node runs"
        : null);

    public TimeSpan CheckInterval { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>A subfolder that is created again, but without its files.</summary>
    public string? Subfolder { get; init; }

    /// <summary>The size of the reserve file. It is not kept open, so its deletion makes room for the copies.</summary>
    public long ReserveBytes { get; init; }

    public string Description => files.Description;

    /// <summary>The last known value while the folder is missing.</summary>
    public long FreeBytes
    {
        get
        {
            try
            {
                return _freeBytes = files.FreeBytes;
            }
            catch (IOException e) when (e is DriveNotFoundException || PhysicalFileSystem.IsMissing(e))
            {
                return _freeBytes;
            }
        }
    }

    /// <summary>Locks the folder, opens its files, and begins the periodic check. Call this once, before all else.</summary>
    public IDisposable? TryLock()
    {
        lock (_gate)
        {
            if (!TakeLock())
            {
                return null;
            }

            foreach (string name in files.List().Where(DataFolder.IsState))
            {
                Open(name).Dispose();
            }

            Scheduler.Current.StartThread("raftmq-folder", () =>
            {
                Watch();
                return Task.CompletedTask;
            });
            return this;
        }
    }

    public IReadOnlyList<string> List() =>
        WhenWhole<IReadOnlyList<string>>(() => [.. files.List().Union(_kept.Keys).Order(StringComparer.Ordinal)]);

    public long LengthOf(string name) => WhenWhole(() => files.LengthOf(name));

    public bool CopiesOnWrite(string name) => WhenWhole(() => files.CopiesOnWrite(name));

    public IFile Open(string name)
    {
        lock (_gate)
        {
            if (_kept.TryGetValue(name, out KeptFile? kept) && kept.File is not null)
            {
                return new UsedFile(this, kept);
            }

            return WhenWhole(() => Keep(name, files.Open(name)));
        }
    }

    public IFile Create(string name) => WhenWhole(() =>
    {
        _hasReserve |= name == ReserveFile.Name;
        return Keep(name, files.Create(name));
    });

    public void Rename(string from, string to) => WhenWhole(() =>
    {
        files.Rename(from, to);
        _kept.Remove(from, out KeptFile? kept);
        Forget(to)?.Dispose();
        if (kept is not null)
        {
            kept.Name = to;
            _kept.Add(to, kept);
        }

        if (DataFolder.IsExpendable(to))
        {
            Forget(to)?.Dispose();
        }

        return kept;
    });

    // The file is closed outside the lock, because closing a deleted file frees its blocks, which takes time.
    public void Delete(string name) => WhenWhole(() =>
    {
        files.Delete(name);
        _hasReserve &= name != ReserveFile.Name;
        return Forget(name);
    })?.Dispose();

    public void SyncFolder()
    {
        try
        {
            files.SyncFolder();
        }
        catch (IOException e) when (PhysicalFileSystem.IsMissing(e))
        {
            // The folder is gone. Its rewrite syncs the new folder.
        }

        AfterSync(null);
    }

    /// <summary>Looks for a <see cref="Fault"/> and for missing files, and tries once to write these files again.</summary>
    public void Check()
    {
        KeptFile[] all;
        lock (_gate)
        {
            all = [.. _kept.Values];
        }

        // This first check takes no lock, so the node's own changes can mislead it. The second check, under the lock, decides.
        if (_whole is null || FindFault(all) != _fault || !HasLock() || !all.All(kept => IsInPlace(kept, isStrict: false)))
        {
            lock (_gate)
            {
                TryMakeWhole();
                _fault = FindFault([.. _kept.Values]);
            }
        }
    }

    /// <summary>
    /// The data as a restart would find it if no file had been taken. Reads of this view never wait for missing files, and its
    /// changes stay in memory. The view is consistent while the node waits, because the node then changes no file.
    /// </summary>
    public IFileSystem ViewOpenFiles()
    {
        lock (_gate)
        {
            return new ShadowFileSystem(this, [.. _kept.Keys.Where(DataFolder.IsState)], OpenAtOnce);
        }

        IFile OpenAtOnce(string name)
        {
            lock (_gate)
            {
                return _kept.GetValueOrDefault(name) is { File: not null } kept ? new UsedFile(this, kept) : files.Open(name);
            }
        }
    }

    /// <summary>Makes all calls that wait for missing files fail, so that the node can stop.</summary>
    public void StopWaiting()
    {
        lock (_gate)
        {
            _waits = false;
            Monitor.PulseAll(_gate);
        }
    }

    /// <summary>Checks a last time, and then closes the files and unlocks the folder.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            TryMakeWhole();
            foreach (string name in _kept.Keys.ToArray())
            {
                Forget(name)?.Dispose();
            }

            _lock?.Dispose();
            _lock = null;
            StopWaiting();
        }
    }

    private void Watch()
    {
        while (true)
        {
            lock (_gate)
            {
                if (_lock is not null)
                {
                    Monitor.Wait(_gate, CheckInterval);
                }

                if (_lock is null)
                {
                    return;
                }
            }

            Check();
        }
    }

    /// <summary>Runs a call under the lock when no file is missing. Repeats the call if a file vanished just before.</summary>
    private T WhenWhole<T>(Func<T> call)
    {
        lock (_gate)
        {
            if (_whole is null || files.StampOf("") != _whole)
            {
                WaitUntilWhole();
            }

            while (true)
            {
                try
                {
                    T result = call();
                    _whole = files.StampOf("");
                    return result;
                }
                catch (IOException) when (FindMissing().Count > 0)
                {
                    WaitUntilWhole();
                }
            }
        }
    }

    /// <summary>
    /// Waits after a sync if files are missing. Every deletion changes the stamp of the folder. But a change by the node at the
    /// same moment can hide the deletion, so the synced file is checked, too. The periodic check finds all other deletions.
    /// </summary>
    private void AfterSync(KeptFile? synced)
    {
        if (_whole is not { } whole || files.StampOf("") != whole || (synced is not null && !IsInPlace(synced, isStrict: true)))
        {
            lock (_gate)
            {
                if (_whole is null || files.StampOf("") != _whole || (synced is not null && !IsInPlace(synced, isStrict: true)))
                {
                    WaitUntilWhole();
                }
            }
        }
    }

    /// <summary>Looks again after each rewrite, because the other program may still be deleting.</summary>
    private void WaitUntilWhole()
    {
        do
        {
            TryMakeWhole();
            while (_loss is { IsOver: false } loss)
            {
                if (!_waits)
                {
                    throw new IOException(loss.Text);
                }

                Monitor.Wait(_gate);
            }
        }
        while (_whole is null);
    }

    private void TryMakeWhole()
    {
        FileStamp folder = files.StampOf("") ?? FileStamp.Unknown;
        List<string> missing = FindMissing();
        FileLoss? before = _loss is { IsOver: false } ? _loss : null;
        if (_lock is null || (missing.Count == 0 && before is null))
        {
            _whole = folder;
            return;
        }

        _whole = null;
        FileLoss loss = before ?? new FileLoss(Description, missing);
        if (before is null)
        {
            _loss = loss;
            Log.FilesMissing(logger, loss.Text);
        }

        try
        {
            Rewrite();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or TooManyOpenFilesException)
        {
            _loss = loss with { RewriteError = e.Message };
            if (loss.RewriteError != e.Message)
            {
                Log.FilesNotRewritten(logger, _loss.Text, FileLoss.Advice);
            }

            return;
        }

        _loss = loss.Ended();
        Log.FilesRewritten(logger, _loss.Text, FileLoss.AdviceAfterwards);
        Monitor.PulseAll(_gate);
    }

    private List<string> FindMissing()
    {
        if (_lock is null)
        {
            return [];
        }

        bool hasLock = HasLock();
        bool isStrict = !hasLock || _loss is { IsOver: false };
        List<string> missing = [.. _kept.Where(each => !IsInPlace(each.Value, isStrict)).Select(each => each.Key)];
        return hasLock ? missing : [.. missing, PhysicalFileSystem.LockName];
    }

    private bool HasLock() => FileStamp.IsSameFile(files.StampOf(PhysicalFileSystem.LockName), _lockStamp);

    /// <param name="isStrict">
    /// Whether a closed file must still have its inode number. Some file systems keep that number only while a file is open.
    /// </param>
    private bool IsInPlace(KeptFile kept, bool isStrict) => kept.Name is not { } name
        || (files.StampOf(name) is { } found && (FileStamp.IsSameFile(found, kept.Stamp) || (!isStrict && kept.File is null)));

    private bool TakeLock()
    {
        if (files.TryLock() is not { } taken)
        {
            return false;
        }

        _lock?.Dispose();
        _lock = taken;
        _lockStamp = files.StampOf(PhysicalFileSystem.LockName);
        if (_lockStamp is { } stamp && stamp != FileStamp.Unknown)
        {
            _isOnOtherDevice = stamp.Device != (_firstDevice ??= stamp.Device);
        }

        return true;
    }

    /// <summary>
    /// Writes the missing files again. A crash in between must not leave a folder that looks complete and lacks the end of its
    /// log. So newer segments are written before older ones, and the identity file is written after all other state.
    /// </summary>
    private void Rewrite()
    {
        string suffix = $"found-{Scheduler.Current.Stopwatch.GetUtcNow():yyyyMMdd-HHmmss-fff}";
        if (!HasLock())
        {
            files.CreateAgain(suffix);
            if (!TakeLock())
            {
                throw new IOException("another process has locked the folder");
            }
        }

        // Files that somebody has put here may be the only copy of something, so they are never overwritten.
        string[] foreign =
        [
            .. files.List().Where(name => _kept.TryGetValue(name, out KeptFile? kept)
                ? kept.File is not null && !IsInPlace(kept, isStrict: true)
                : DataFolder.IsState(name)),
        ];
        foreach (string name in foreign.OrderBy(name => name != IdentityFile.Name))
        {
            files.MoveToSubfolder(name, suffix);
            Log.ForeignFileMoved(logger, name, Description, suffix);
        }

        KeptFile[] missing = [.. _kept.Values.Where(kept => !IsInPlace(kept, isStrict: true))];
        foreach (KeptFile kept in missing.Where(kept => kept.File is not null).OrderBy(kept => !DataFolder.IsState(kept.Name!))
            .ThenBy(kept => kept.Name == IdentityFile.Name).ThenByDescending(kept => kept.Name, StringComparer.Ordinal))
        {
            Copy(kept);
        }

        files.SyncFolder();
        if (missing.Count(kept => kept.File is null) is > 0 and int closed)
        {
            throw new IOException($"the limit of open files is too low, so it has permanently lost {closed} of the files");
        }

        if (_hasReserve && files.StampOf(ReserveFile.Name) is null)
        {
            new ReserveFile(files, ReserveBytes).Create(otherBytes: 0);
        }

        if (Subfolder is not null)
        {
            Directory.CreateDirectory(Subfolder);
        }
    }

    /// <summary>Closes the original at once, so that a deleted folder needs free space for only one file.</summary>
    private void Copy(KeptFile kept)
    {
        _access.EnterWriteLock();
        IFile? unused = null;
        try
        {
            IFile original = kept.File!;
            files.Delete(CopyName);
            if (files.FreeBytes < original.Length)
            {
                throw new DiskFullException($"the disk has no space for {kept.Name}");
            }

            IFile fresh = unused = files.Create(CopyName);
            byte[] buffer = new byte[CopyStepBytes];
            for (long offset = 0; original.Read(offset, buffer) is > 0 and int count; offset += count)
            {
                fresh.Write(offset, buffer.AsSpan(0, count));
            }

            fresh.SyncData();
            fresh.Evict();
            FileStamp? stamp = files.StampOf(CopyName);
            files.Rename(CopyName, kept.Name!);
            files.SyncFolder();
            (kept.File, kept.Stamp, unused) = (fresh, stamp, original);
        }
        finally
        {
            _access.ExitWriteLock();
            unused?.Dispose();
        }
    }
}
