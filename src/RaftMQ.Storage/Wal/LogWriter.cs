namespace RaftMQ.Storage.Wal;

/// <summary>
/// Appends entries, truncations and hard states to the segments of the log (format in <c>FORMAT.md</c>). The writer does no other
/// work, because every commit waits for the writer. The caller appends several writes and makes them durable with one sync. Each
/// new segment uses a spare segment that the <see cref="WriteAheadLog"/> has prepared.
/// </summary>
public sealed class LogWriter : IDisposable
{
    /// <summary>
    /// The number of spare segments that <see cref="ReplaceBySnapshot"/> needs. Unlike other writes, that method may use the
    /// spare segment that is reserved for the next start. This is safe because recovery after a crash first frees space: it
    /// deletes either the new segment or the last old segment. So even a node with a full disk can install a snapshot, which then
    /// frees space.
    /// </summary>
    public const int SparesForSnapshot = 1;

    /// <summary>The spare segments that <see cref="TryEndSegment"/> needs: one to use, and one for the next start.</summary>
    public const int SparesForNewSegment = 2;

    /// <summary>The most that one write adds to the log besides its entries.</summary>
    public const int MaxPaddingBytes = Page.Bytes;

    private readonly IFileSystem _files;
    private readonly WalOptions _options;
    private readonly Func<ulong> _drawId;
    private readonly Queue<SpareSegment> _spares = new();
    private SegmentWriter? _segment;
    private HardState _hardState;

    /// <summary>The last entry, if known. After a truncation, the term is zero.</summary>
    private LogPosition? _last;
    private LogUpdate _update = new();
    private bool _hasFailed;
    private bool _hasSyncMark;

    /// <summary>Creates a writer that appends to a recovered log.</summary>
    /// <param name="drawId">Returns a new random segment id with each call.</param>
    /// <param name="logState">The recovered log.</param>
    /// <param name="segment">The last segment. If null, <see cref="BeginFirstSegment"/> must be called first.</param>
    internal LogWriter(IFileSystem files, WalOptions options, Func<ulong> drawId, LogState logState, SegmentWriter? segment)
    {
        (_files, _options, _drawId, _segment) = (files, options, drawId, segment);
        (_hardState, _last) = (logState.HardState, logState.Last);
    }

    /// <summary>
    /// The number of padding bytes written since the log was opened. Padding is needed because each write unit (the records of
    /// one sync) begins on a new page.
    /// </summary>
    public long PaddingBytes { get; private set; }

    /// <summary>The value that the next records carry for <see cref="RecoveredLog.CommitHint"/>.</summary>
    public LogIndex CommitHint { get; set; }

    public int SpareCount => _spares.Count;

    /// <summary>The number of bytes that are left for records in the last segment.</summary>
    public int BytesLeft => Segment.BytesLeft;

    /// <summary>
    /// How many bytes the log can certainly take without a new spare segment, so even on a full disk. Count each entry with
    /// <see cref="WriteAheadLog.SpaceFor"/>, and each write with <see cref="MaxPaddingBytes"/>. One page is left for a sync mark.
    /// </summary>
    public int AssuredBytes => SpareCount switch
    {
        0 => 0,
        1 => Math.Max(0, BytesLeft - Page.Bytes),
        _ => _options.SegmentBytes - WriteAheadLog.SegmentOverheadBytes - Page.Bytes,
    };

    private SegmentWriter Segment => _segment!;

    /// <summary>
    /// Returns how many spare segments must be ready for a write. The count includes one extra segment, because recovery at the
    /// next start needs space to copy the last segment.
    /// </summary>
    public int SparesFor(in WalWrite write)
    {
        int spares = 1;
        int left = BytesLeft;
        int controlRecords = (write.HardState is null ? 0 : 1) + (write.TruncateFrom is null ? 0 : 1);
        for (int i = -controlRecords; i < write.Entries.Count; i++)
        {
            int size = Page.AlignRecord(RecordHeader.RecordBytesOf(i < 0 ? 0 : write.Entries[i].Payload.Length));
            if (left < size)
            {
                spares++;
                left = _options.SegmentBytes - WriteAheadLog.SegmentOverheadBytes;
            }

            left -= size;
        }

        return spares;
    }

    public void AddSpare(SpareSegment spare) => _spares.Enqueue(spare);

    /// <summary>
    /// Appends a write. Enough spare segments must be ready (<see cref="SparesFor"/>). The write is durable only after
    /// <see cref="Sync"/>. Several writes may be appended before one sync.
    /// </summary>
    /// <exception cref="StorageFailedException">The write failed. The log must not be used again.</exception>
    public void Append(in WalWrite write)
    {
        RequireUsable();
        try
        {
            if (write.HardState is { } state)
            {
                Set(state);
                Add(RecordHeader.Of(state), default);
            }

            if (write.TruncateFrom is { } from)
            {
                Invariant.Require(_last is not { } last || from <= last.Index.Next, "only entries that exist are truncated");
                _last = new LogPosition(from.Previous, Term.Zero);
                _update.Changes.Add(new EntriesTruncated(from, Segment.Number));
                Add(new RecordHeader { Type = RecordType.Truncation, Index = from.Value }, default);
            }

            for (int i = 0; i < write.Entries.Count; i++)
            {
                Add(write.Entries[i]);
            }
        }
        catch (IOException e)
        {
            throw Failed(e);
        }
    }

    /// <summary>Makes everything that was written durable.</summary>
    /// <exception cref="StorageFailedException">The sync failed. The log must not be used again.</exception>
    public void Sync()
    {
        RequireUsable();
        if (!Segment.IsDirty)
        {
            return;
        }

        try
        {
            EndUnit(Segment);
            _hasSyncMark = false;
        }
        catch (IOException e)
        {
            throw Failed(e);
        }
    }

    /// <summary>
    /// Writes a sync mark unless the log already ends with a mark. The mark proves to recovery that all earlier records were
    /// durable. Call this when the log is idle.
    /// </summary>
    /// <returns>Whether a mark was written.</returns>
    /// <exception cref="StorageFailedException">A write or sync failed. The log must not be used again.</exception>
    public bool MarkSynced()
    {
        RequireUsable();
        try
        {
            if (_hasSyncMark || Segment.IsDirty || !Segment.HasSpaceFor(0))
            {
                return false;
            }

            Segment.Add(new RecordHeader { Type = RecordType.SyncedMark, CommitHint = CommitHint.Value }, default);
            EndUnit(Segment);
            _hasSyncMark = true;
            return true;
        }
        catch (IOException e)
        {
            throw Failed(e);
        }
    }

    /// <summary>Continues in a new segment, so that the current one can be deleted.</summary>
    /// <param name="number">Nothing happens unless this is the current segment, and two spare segments are ready.</param>
    /// <returns>Whether a new segment has begun.</returns>
    /// <exception cref="StorageFailedException">A write or sync failed. The log must not be used again.</exception>
    public bool TryEndSegment(int number)
    {
        RequireUsable();
        if (Segment.Number != number || SpareCount < SparesForNewSegment)
        {
            return false;
        }

        try
        {
            BeginSegment();
            return true;
        }
        catch (IOException e)
        {
            throw Failed(e);
        }
    }

    /// <summary>Returns the changes that were written since the last call.</summary>
    public LogUpdate TakeUpdate()
    {
        LogUpdate update = _update;
        update.BytesLeft = BytesLeft;
        _update = new LogUpdate();
        return update;
    }

    public void Dispose() => _segment?.Dispose();

    /// <summary>Begins the first segment of a new log. A spare segment must be ready.</summary>
    internal void BeginFirstSegment() => Begin(number: 1, default);

    /// <summary>
    /// Replaces the whole log with the files of a received snapshot (§7). After a crash, either the old log or the new log is
    /// valid. <see cref="SparesForSnapshot"/> spare segments must be ready.
    /// </summary>
    /// <param name="metadata">The snapshot. Its file is complete and durable, but still has a temporary name.</param>
    /// <param name="hardState">
    /// The new term and vote, or null to keep the current values. The new values are lost if the node crashes before the new log
    /// is valid.
    /// </param>
    /// <param name="kept">The body files that stay, and the segments that become body files.</param>
    /// <exception cref="DiskFullException">There is no space. Nothing has changed.</exception>
    /// <exception cref="StorageFailedException">The disk failed.</exception>
    public void ReplaceBySnapshot(SnapshotMetadata metadata, HardState? hardState, KeptBodies kept)
    {
        Invariant.Require(_spares.Count >= SparesForSnapshot, "a spare segment is ready for the new log");
        Sync();
        try
        {
            InstallFiles.PrepareMark(_files, (ulong)Segment.Number + 1, metadata.Last.Index, kept);
        }
        catch (IOException e) when (e is not DiskFullException)
        {
            throw Failed(e);
        }

        try
        {
            Set(hardState ?? _hardState);
            BeginSegment(InstallFiles.Segment);
            InstallFiles.SetMark(_files);
            InstallFiles.Finish(_files);
        }
        catch (IOException e)
        {
            // Some files may already be renamed, and the renames may or may not be durable. This process cannot continue, but the
            // next start will finish the change.
            throw Failed(e);
        }

        _last = metadata.Last;
    }

    private void Set(HardState state)
    {
        Invariant.Require(state.CurrentTerm >= _hardState.CurrentTerm, "the stored term never decreases (I3)");
        _hardState = state;
    }

    private void Add(in LogEntry entry)
    {
        Invariant.Require(entry.Payload.Length <= _options.MaxPayloadBytes, "an entry does not exceed MaxPayloadBytes");
        Invariant.Require(
            _last is not { } last || (entry.Index == last.Index.Next && entry.Term >= last.Term),
            "entries have consecutive indexes, and their terms never decrease");
        IndexPoint place = Add(RecordHeader.Of(entry), entry.Payload.Span);
        _last = entry.Position;
        Record(place, entry.Term);
    }

    /// <summary>
    /// Adds a written entry to the next <see cref="LogUpdate"/>. The previous change is extended to include the entry, unless the
    /// term has changed or the sparse index may need a new point.
    /// </summary>
    private void Record(in IndexPoint place, Term term)
    {
        List<LogChange> changes = _update.Changes;
        if (changes.Count > 0 && changes[^1] is EntriesWritten before && before.Term == term
            && before.Place.Segment == place.Segment && place.Offset - before.Place.Offset < _options.IndexIntervalBytes)
        {
            before.Last = place.Index;
        }
        else
        {
            changes.Add(new EntriesWritten(place, term));
        }
    }

    private IndexPoint Add(RecordHeader header, ReadOnlySpan<byte> payload)
    {
        if (!Segment.HasSpaceFor(payload.Length))
        {
            BeginSegment();
        }

        return Segment.Add(header with { CommitHint = CommitHint.Value }, payload);
    }

    /// <summary>Pads the write unit to the end of its page, and makes the unit durable.</summary>
    private void EndUnit(SegmentWriter segment)
    {
        segment.FillLastPage();
        segment.Sync();
        PaddingBytes += segment.UnitStart - segment.End.Offset;
    }

    private void BeginSegment(string? temporaryName = null)
    {
        // A write unit never spans two segments: the old segment is durable before the new segment begins.
        if (Segment.IsDirty)
        {
            EndUnit(Segment);
        }

        SegmentWriter full = Segment;
        Begin(full.Number + 1, full.End, temporaryName);
        full.Dispose();
    }

    /// <summary>
    /// Begins the next segment in a prepared file. Header and hard state are durable before the file gets its final name.
    /// </summary>
    private void Begin(int number, SegmentEnd previous, string? temporaryName = null)
    {
        Invariant.Require(_spares.Count > 0, "a spare segment is ready before it is needed");
        SpareSegment spare = _spares.Dequeue();
        var header = new SegmentHeader(_options.SegmentBytes, _drawId(), (ulong)number, previous);
        Span<byte> bytes = stackalloc byte[Page.Bytes];
        bytes.Clear();
        header.Write(bytes[..SegmentHeader.Size]);
        spare.File.Write(0, bytes);
        var segment = new SegmentWriter(spare.File, header, number, Page.Bytes, header.Seed, _options.WriteAheadBytes);
        _segment?.PassBufferTo(segment);
        segment.Add(RecordHeader.Of(_hardState), default);
        EndUnit(segment);
        _files.Rename(spare.Name, temporaryName ?? SegmentName.Of(header.Sequence));
        _files.SyncFolder();
        _segment = segment;
        _hasSyncMark = false;
        _update.Changes.Add(new SegmentBegun(header));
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
}
