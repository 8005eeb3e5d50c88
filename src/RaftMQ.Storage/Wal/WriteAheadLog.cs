namespace RaftMQ.Storage.Wal;

/// <summary>
/// The durable log (format in <c>FORMAT.md</c>). This class reads entries, prepares spare segments and deletes old segments. A
/// <see cref="LogWriter"/> does the writing.
/// </summary>
/// <remarks>
/// The log and the writer may run on separate threads. In that case the caller passes each <see cref="LogUpdate"/> from the
/// writer to the log, and each <see cref="SpareSegment"/> from the log to the writer. A single-threaded caller uses
/// <see cref="Append"/> and <see cref="Sync"/>, which pass both automatically.
/// </remarks>
public sealed partial class WriteAheadLog : IDisposable
{
    /// <summary>
    /// The part of a segment that is not available for entries: the header page, and the page with the first hard state.
    /// </summary>
    internal const int SegmentOverheadBytes = 2 * Page.Bytes;

    private readonly IFileSystem _files;
    private readonly WalOptions _options;
    private readonly LogState _state;
    private readonly SpareSegments _spares;
    private bool _hasFailed;
    private int _bytesLeft;

    private WriteAheadLog(IFileSystem files, WalOptions options, Func<ulong> drawId, WalRecovery recovery, SegmentWriter? segment)
    {
        _files = files;
        _options = options;
        _state = recovery.LogState;
        _spares = new SpareSegments(files, options);
        Writer = new LogWriter(files, options, drawId, _state, segment);
        if (segment is null)
        {
            GiveSpares(1);
            Writer.BeginFirstSegment();
        }

        Apply(Writer.TakeUpdate());
    }

    public LogWriter Writer { get; }

    /// <summary>How much space is left.</summary>
    public WalSpace Space
    {
        get
        {
            // The log cannot use its last spare segment, because the next start needs that space to copy the current segment.
            bool hasSpace = !_spares.DiskIsFull || _spares.Ready > 1 || (_spares.Ready == 1 && IsHalfEmpty);
            return _spares.HasReserve ? WalSpace.Ample : hasSpace ? WalSpace.ReserveOnly : WalSpace.Exhausted;
        }
    }

    /// <summary>
    /// Whether the current segment can take some small entries, even if no spare segment is left. Its last eighth is kept for
    /// the votes of elections.
    /// </summary>
    public bool HasRoomForCleanup => _bytesLeft >= _options.SegmentBytes / 8;

    public int SegmentBytes => _options.SegmentBytes;

    /// <summary>
    /// The number of record bytes that are guaranteed to fit without using the reserve: half of the free space, plus half of a
    /// spare segment. Only half is counted, because a record that does not fit into a segment leaves the rest of that segment
    /// unused.
    /// </summary>
    /// <exception cref="IOException">The free space could not be determined.</exception>
    public long FreeBytes => _spares.HasReserve ? (FreeSegments + 1) * (_options.SegmentBytes / 2) : 0;

    /// <summary>
    /// An estimate of the unused disk space in bytes. The log grows by whole segments, so the estimate counts whole free
    /// segments, plus a sixteenth of a segment for the space left in the spare segments.
    /// </summary>
    /// <exception cref="IOException">The free space could not be determined.</exception>
    public long UnusedBytes => (FreeSegments * _options.SegmentBytes) + (_options.SegmentBytes / 16);

    /// <summary>
    /// The part of the reserve that the results of workers may use, in bytes: what is left of it, and its size. The rest is
    /// counted in sixteenths, so that it seldom changes.
    /// </summary>
    /// <exception cref="IOException">The free space could not be determined.</exception>
    public (long Left, long Size) Headroom
    {
        get
        {
            long size = _options.HeadroomBytes;
            if (_spares.HasReserve)
            {
                return (size, size);
            }

            long allocated = ((long)_spares.Allocated * _options.SegmentBytes) + _bytesLeft;
            long forLog = allocated + _files.FreeBytesWithReserve - SnapshotBytes;
            long left = Math.Clamp(forLog - (_options.ReserveBytes - size), 0, size);
            return (left - (left % Math.Max(1, size / 16)), size);
        }
    }

    /// <summary>The position of the end of the log, in bytes. Only the difference of two positions has a meaning.</summary>
    public long EndOffset => ((long)Segments.Last * _options.SegmentBytes) - _bytesLeft;

    /// <summary>Disk space that is kept free for the next snapshot, in bytes. Default 0.</summary>
    public long SnapshotBytes
    {
        get => _spares.SnapshotBytes;
        set => _spares.SnapshotBytes = value;
    }

    /// <summary>The index of the first entry in the log, or <see cref="LastIndex"/> plus one if there is none.</summary>
    public LogIndex FirstIndex => _state.Terms.First;

    public LogIndex LastIndex => _state.Terms.LastIndex;

    /// <summary>Whether the log has this entry, durable or not.</summary>
    public bool Holds(LogPosition entry) => _state.Terms.Holds(entry);

    private long FreeSegments => Math.Max(0, _files.FreeBytes - SnapshotBytes) / _options.SegmentBytes;

    /// <summary>Whether the current segment is at most half full.</summary>
    private bool IsHalfEmpty => _bytesLeft >= _options.SegmentBytes / 2;

    internal LogSegments Segments => _state.Segments;

    /// <summary>Returns the maximum size of the record for a payload: with header, checksums and alignment, in bytes.</summary>
    public static int SpaceFor(int payloadBytes) => RecordHeader.RecordBytesOf(payloadBytes) + Page.RecordAlignment;

    /// <summary>Returns the total size of the segments that have no entries after this index.</summary>
    public long BytesUpTo(LogIndex index) => SegmentsUpTo(index).LongCount() * _options.SegmentBytes;

    /// <summary>Opens and recovers the log of a folder, or creates a new log. All recovered data is durable.</summary>
    /// <param name="files">The folder, locked by the caller.</param>
    /// <param name="drawId">Returns a new random segment id with each call.</param>
    /// <param name="progress">Called from time to time during a long recovery; may be null.</param>
    /// <exception cref="StorageDamagedException">There is damage other than an incomplete write at the end.</exception>
    /// <exception cref="StorageFailedException">The disk failed.</exception>
    /// <exception cref="DiskFullException">
    /// There is no space for the first segment, or for the copy of the last segment.
    /// </exception>
    public static WriteAheadLog Open(
        IFileSystem files, WalOptions options, Func<ulong> drawId, Action<RecoveryProgress>? progress, out RecoveredLog recovered)
    {
        Invariant.Require(options.SegmentBytes % 4096 == 0, "a segment is a multiple of 4,096 bytes");
        Invariant.Require(
            SpaceFor(options.MaxPayloadBytes) <= options.SegmentBytes - SegmentOverheadBytes,
            "the largest record fits into a segment");
        Invariant.Require(
            Math.Min(options.CopyBytes, Math.Min(options.SpareStepBytes, options.ReadWindowBytes)) > 0,
            "step sizes are positive");
        try
        {
            var recovery = new WalRecovery(files, options, progress);
            SegmentWriter? writer = recovery.Run();
            recovered = recovery.Recovered();
            return new WriteAheadLog(files, options, drawId, recovery, writer);
        }
        catch (DiskFullException e)
        {
            throw new DiskFullException(
                $"{files.Description}: there is no space for a log segment of {options.SegmentBytes:N0} bytes; "
                + $"free some space ({e.Message})");
        }
        catch (IOException e)
        {
            throw new StorageFailedException($"{files.Description}: recovery could not read or write the log: {e.Message}", e);
        }
    }

    /// <summary>
    /// Updates this log's state in memory with the changes that the writer has made on disk. The updates must be applied in
    /// order.
    /// </summary>
    public void Apply(LogUpdate update)
    {
        foreach (LogChange change in update.Changes)
        {
            Apply(change);
        }

        _bytesLeft = update.BytesLeft;
    }

    /// <summary>
    /// Prepares spare segments until at least this many are ready. The caller passes them to the writer with
    /// <see cref="TakeSpares"/>.
    /// </summary>
    /// <exception cref="DiskFullException">There is not enough space.</exception>
    /// <exception cref="StorageFailedException">The disk failed. The log must not be used again.</exception>
    public void RequireSpares(int count)
    {
        RequireUsable();
        try
        {
            _spares.Require(count);
        }
        catch (IOException e) when (e is not DiskFullException)
        {
            throw Failed(e);
        }
    }

    /// <summary>Returns the ready spare segments that the writer has not received yet.</summary>
    public IReadOnlyList<SpareSegment> TakeSpares() => _spares.TakeNew();

    /// <summary>
    /// Reads the entries from <paramref name="first"/> to <paramref name="last"/>: at least one, and as many as fit into
    /// <paramref name="maxBytes"/> of payload.
    /// </summary>
    /// <exception cref="StorageDamagedException">The data on the disk has changed.</exception>
    /// <exception cref="StorageFailedException">The disk could not be read.</exception>
    public void Read(LogIndex first, LogIndex last, int maxBytes, List<LogEntry> into)
    {
        RequireUsable();
        Invariant.Require(first >= FirstIndex && first <= last && last <= LastIndex, "only entries that exist are read");
        try
        {
            new LogReader(_files, _state, _options.ReadWindowBytes).ReadRange(first, last, maxBytes, into);
        }
        catch (IOException e)
        {
            throw Failed(e);
        }
    }

    /// <summary>Reads parts of entries that are in the log (<see cref="PartReader"/>).</summary>
    /// <exception cref="StorageDamagedException">The data on the disk has changed.</exception>
    /// <exception cref="StorageFailedException">The disk could not be read.</exception>
    public void ReadParts(IReadOnlyList<EntryPart> wanted, List<ReadOnlyMemory<byte>> into, int maxBytes)
    {
        RequireUsable();
        Invariant.Require(
            wanted is not [var first, ..] || (first.Entry >= FirstIndex && wanted[^1].Entry <= LastIndex),
            "only parts of entries that exist are read");
        try
        {
            var search = new PartSearch(wanted, into, maxBytes);
            new LogReader(_files, _state, _options.ReadWindowBytes).ReadParts(search);
        }
        catch (IOException e)
        {
            throw Failed(e);
        }
    }

    /// <summary>
    /// Deletes the reserve file, so that a snapshot can use its space. Publishes are refused until there is enough space again.
    /// </summary>
    public void UseReserve() => _spares.UseReserve();

    /// <summary>Runs one small step of the preparation of spare segments.</summary>
    /// <returns>Whether there is more to do.</returns>
    /// <exception cref="StorageFailedException">A write or sync failed. The log must not be used again.</exception>
    public bool PrepareSpares()
    {
        RequireUsable();
        try
        {
            if (_spares.DiskIsFull && !IsHalfEmpty)
            {
                // Use the reserve only when the current segment is more than half full. While the segment is emptier, a snapshot
                // may still free enough space in time.
                UseReserve();
            }

            return _spares.Step();
        }
        catch (IOException e)
        {
            throw Failed(e);
        }
    }

    public void Dispose()
    {
        Writer.Dispose();
        _spares.Dispose();
    }

    private void RequireUsable()
    {
        if (_hasFailed)
        {
            throw new StorageFailedException($"{_files.Description}: the log cannot be used after an earlier failure");
        }
    }

    private StorageFailedException Failed(IOException cause)
    {
        _hasFailed = true;
        return new StorageFailedException(cause.Message, cause);
    }

    private Handled Apply(LogChange change) => change switch
    {
        EntriesWritten written => Handled.By(_state.Append, written),
        EntriesTruncated truncated => Handled.By(_state.TruncateFrom, truncated.From, truncated.Segment),
        SegmentBegun begun => Handled.By(OnSegmentBegun, begun.Header),
    };

    private void OnSegmentBegun(SegmentHeader header)
    {
        _state.Segments.Add(header);
        _spares.OnUsed();
    }
}
