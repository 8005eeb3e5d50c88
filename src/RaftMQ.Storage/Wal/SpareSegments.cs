namespace RaftMQ.Storage.Wal;

/// <summary>
/// Provides files for new segments. It reuses the files that compaction has freed. If there are none, it allocates new files and
/// fills them with zeros, in small steps. So a sync of the log writes only data and no file-system metadata. Also, a full disk is
/// detected here and not during a log write. When the disk is full, the space of the reserve file is used.
/// </summary>
internal sealed class SpareSegments(IFileSystem files, WalOptions options) : IDisposable
{
    /// <summary>
    /// How many freed files are kept for reuse while snapshots are small. This many segments hold the log between two snapshots.
    /// </summary>
    private const int UsualMaxFreed = 16;

    /// <summary>Freed files are kept only while the disk has this many times their size free.</summary>
    private const int FreeSpaceFactor = 4;

    private readonly ReserveFile _reserve = new(files, options.ReserveBytes);
    private readonly Stack<string> _freed = new();
    private readonly Queue<SpareSegment> _ready = new();
    private SpareSegment? _preparing;
    private int _given;
    private int _prepared;
    private ulong _lastNumber;

    /// <summary>The number of complete spare segments that the log has not begun to use.</summary>
    public int Ready => _ready.Count;

    /// <summary>Whether the reserve file exists, which means that its space has not been used.</summary>
    public bool HasReserve => _reserve.Exists;

    /// <summary>The total size in bytes of the freed files that were deleted at once, instead of being kept for reuse.</summary>
    public long DeletedBytes { get; private set; }

    /// <summary>Whether there was no space for another segment at the last attempt.</summary>
    public bool DiskIsFull { get; private set; }

    /// <summary>
    /// The disk space in bytes that is kept free for the next snapshot. Segments must not use this space, because only a snapshot
    /// lets the log be compacted.
    /// </summary>
    public long SnapshotBytes
    {
        get;
        set
        {
            field = value;
            files.ReserveForSnapshot(value);
        }
    }

    /// <summary>Whether freed files may become segments. Such a file keeps old data until the log overwrites it.</summary>
    public bool Reuses
    {
        get;
        set
        {
            field = value;
            while (!value && _freed.TryPop(out string? name))
            {
                files.Delete(name);
            }
        }
    } = true;

    /// <summary>The number of segments that are ready or in preparation.</summary>
    public int Allocated => _ready.Count + (_preparing is null ? 0 : 1);

    /// <summary>Whether a file is a spare segment or the reserve. Both are deleted at startup.</summary>
    public static bool IsSpare(string name) => name.EndsWith(".spare", StringComparison.Ordinal);

    /// <summary>
    /// Runs one step of the background work: creates the reserve file if there is enough space, and prepares a small part of the
    /// next spare segment.
    /// </summary>
    /// <returns>Whether there is more to prepare.</returns>
    public bool Step()
    {
        int missing = options.SpareSegments - _ready.Count;
        _reserve.Create(SnapshotBytes + ((long)missing * options.SegmentBytes));
        if (missing <= 0)
        {
            DiskIsFull = false;
            return false;
        }

        try
        {
            if (!TryReuse())
            {
                RequireSpace(_preparing is null ? 1 : 0);
                Prepare(Math.Min(options.SpareStepBytes, options.SegmentBytes));
            }

            DiskIsFull = false;
            return true;
        }
        catch (DiskFullException)
        {
            Cancel();
            return false;
        }
    }

    /// <summary>
    /// Prepares segments immediately, until <paramref name="count"/> are ready. Uses the reserve if the disk is full.
    /// </summary>
    /// <exception cref="DiskFullException">There is not enough space.</exception>
    public void Require(int count)
    {
        while (_ready.Count < count)
        {
            try
            {
                if (!TryReuse())
                {
                    RequireSpace(count - Allocated);
                    Prepare(options.SegmentBytes);
                }
            }
            catch (DiskFullException)
            {
                Cancel();
                if (!UseReserve())
                {
                    throw;
                }
            }
        }
    }

    /// <summary>
    /// Keeps a file that is no longer needed for reuse, or deletes it. The caller must sync the folder before the next call of
    /// any other method. Otherwise a crash could restore the old name of a file that contains a new segment.
    /// </summary>
    public void Recycle(string name, long bytes)
    {
        try
        {
            if (bytes == options.SegmentBytes && MayKeep(_freed.Count + 1) && !files.CopiesOnWrite(name))
            {
                string spare = NextName();
                files.Rename(name, spare);
                _freed.Push(spare);
                return;
            }
        }
        catch (Exception lack) when (lack is DiskFullException or TooManyOpenFilesException)
        {
            // Even a new name may need space. Deleting the file needs neither space nor a descriptor.
        }

        files.Delete(name);
        DeletedBytes += bytes;
    }

    /// <summary>Deletes one freed file if there are too many, or if the log is idle.</summary>
    public void Trim(bool isIdle)
    {
        if (_freed.Count > 0 && (isIdle || !MayKeep(_freed.Count)))
        {
            files.Delete(_freed.Pop());
        }
    }

    /// <summary>Deletes the reserve file, so that its space becomes available.</summary>
    /// <returns>Whether there was a reserve.</returns>
    public bool UseReserve() => _reserve.Delete();

    /// <summary>Returns the ready spare segments that the log writer has not received yet.</summary>
    public IReadOnlyList<SpareSegment> TakeNew()
    {
        SpareSegment[] added = _given == _ready.Count ? [] : [.. _ready.Skip(_given)];
        _given = _ready.Count;
        return added;
    }

    /// <summary>Call this when the writer has begun to use the oldest spare segment.</summary>
    public void OnUsed()
    {
        Invariant.Require(_given > 0, "the writer uses only spare segments that it was given");
        _ready.Dequeue();
        _given--;
    }

    public void Dispose()
    {
        _preparing?.File.Dispose();
        foreach (SpareSegment spare in _ready)
        {
            spare.File.Dispose();
        }
    }

    /// <summary>
    /// Whether this many freed files may be kept. Larger snapshots are further apart (src/RaftMQ.Storage/README.md#snapshots), so
    /// they raise the limit.
    /// </summary>
    private bool MayKeep(int count) => Reuses && HasReserve
        && count <= UsualMaxFreed + (2 * SnapshotBytes / options.SegmentBytes)
        && files.FreeBytes - SnapshotBytes >= (long)FreeSpaceFactor * count * options.SegmentBytes;

    private bool TryReuse()
    {
        if (_preparing is not null || !_freed.TryPop(out string? name))
        {
            return false;
        }

        MakeReady(new SpareSegment(name, files.Open(name)));
        return true;
    }

    /// <summary>
    /// Evicts the file from the page cache first. Linux caches a large write in large units (folios), and a later small write
    /// would make a whole folio dirty. Measured at 200 messages a second: 25 times fewer dirty bytes.
    /// </summary>
    private void MakeReady(SpareSegment spare)
    {
        spare.File.Evict();
        _ready.Enqueue(spare);
    }

    private string NextName() => $"{++_lastNumber:D4}.spare";

    private void RequireSpace(int segments)
    {
        if (segments > 0 && files.FreeBytesWithReserve - SnapshotBytes < segments * (long)options.SegmentBytes)
        {
            throw new DiskFullException($"there is no space for {segments} more segments beside the next snapshot");
        }
    }

    private void Prepare(int bytes)
    {
        if (_preparing is not { } spare)
        {
            string name = NextName();
            spare = new SpareSegment(name, files.Create(name));
            _preparing = spare;
            _prepared = 0;
            spare.File.Allocate(options.SegmentBytes);
        }

        Span<byte> zeros = stackalloc byte[16 * 1024];
        zeros.Clear();
        int end = Math.Min(options.SegmentBytes, _prepared + bytes);
        while (_prepared < end)
        {
            int count = Math.Min(zeros.Length, end - _prepared);
            spare.File.Write(_prepared, zeros[..count]);
            _prepared += count;
        }

        spare.File.SyncData();
        if (_prepared == options.SegmentBytes)
        {
            MakeReady(spare);
            _preparing = null;
        }
    }

    private void Cancel()
    {
        DiskIsFull = true;
        if (_preparing is { } spare)
        {
            _preparing = null;
            spare.File.Dispose();
            files.Delete(spare.Name);
        }

        Invariant.Require(_preparing is null, "an unfinished spare segment is deleted");
    }
}
