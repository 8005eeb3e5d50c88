namespace RaftMQ.Storage.Bodies;

/// <summary>
/// Frees the disk space of the log segments before the oldest snapshot (src/RaftMQ.Storage/README.md#compaction). A message body
/// is live if the snapshot still needs it. A segment without live bodies is reused. A segment with many live bodies is renamed to
/// a body file. If a segment has few live bodies, only those bodies are copied, not their whole entries. Body files with few live
/// bodies are merged. The work is done in small steps between writes. After a crash at any step, recovery finds every live body.
/// </summary>
/// <param name="drawId">Returns a new random file id with each call.</param>
public sealed class LogCompaction(
    IFileSystem files, WriteAheadLog log, BodyStore bodies, WalOptions sizes, Func<ulong> drawId)
    : IDisposable
{
    /// <summary>The overhead of a copied body file in bytes: the header page and the final sync mark.</summary>
    private const int CopyOverheadBytes = Page.Bytes + RecordHeader.Size;

    private IEnumerator<int>? _steps;
    private BodyFileWriter? _writer;
    private ExactBodies? _exact;

    /// <summary>Whether the running compaction may clear all bytes that are not in <see cref="_exact"/>.</summary>
    private bool _cleans;

    /// <summary>During an erasure, the body files up to this entry have no bytes but those of live messages.</summary>
    private LogIndex _cleanUpTo;

    public bool IsRunning => _steps is not null;

    /// <summary>
    /// Whether a body file is copied as soon as an eighth of it is dead, instead of a half. Meant for an idle disk, because up to
    /// seven bytes are then written for each freed byte.
    /// </summary>
    public bool IsThorough { get; set; }

    /// <summary>The number of body bytes that were copied since startup.</summary>
    public long CopiedBytes { get; private set; }

    /// <summary>
    /// No merged file spans this entry and the next entry. Set while a snapshot is received, because the installation keeps whole
    /// files up to this entry.
    /// </summary>
    public LogIndex Boundary { get; set; }

    /// <summary>
    /// Whether the erasure has copied all body files that it must. Segments that are still a part of the log do not count.
    /// </summary>
    public bool AreFilesClean => _cleans && NextToClean() is null;

    /// <summary>
    /// Begins or ends an erasure (src/RaftMQ.Storage/README.md#erasure). Once the snapshot of the list is the oldest, or is
    /// deleted, each compaction also copies every body file without the bytes between its messages.
    /// </summary>
    /// <param name="exact">Null ends the erasure.</param>
    /// <exception cref="StorageFailedException">The disk failed.</exception>
    public void Erase(ExactBodies? exact)
    {
        End();
        _exact = exact;
        _cleans = false;
        _cleanUpTo = LogIndex.Zero;
    }

    /// <summary>Begins a compaction. An unfinished compaction is cancelled.</summary>
    /// <param name="upTo">The last entry of the oldest snapshot.</param>
    /// <param name="live">The bodies that the oldest snapshot needs.</param>
    /// <exception cref="StorageFailedException">The disk failed.</exception>
    public void Begin(LogIndex upTo, LiveBodies live) => ReportDiskErrors(() =>
    {
        CancelWriting();
        _cleans = upTo >= _exact?.UpTo;
        _steps = Steps(upTo, live).GetEnumerator();
    });

    /// <summary>Cancels the compaction in progress.</summary>
    /// <exception cref="StorageFailedException">The disk failed.</exception>
    public void End() => ReportDiskErrors(() =>
    {
        CancelWriting();
        _steps = null;
    });

    /// <summary>Runs one small step of the compaction.</summary>
    /// <exception cref="StorageFailedException">The disk failed.</exception>
    /// <exception cref="StorageDamagedException">A needed body has changed.</exception>
    public void Step() => ReportDiskErrors(() =>
    {
        if (_steps?.MoveNext() == false)
        {
            _steps.Dispose();
            _steps = null;
        }
    });

    public void Dispose() => _writer?.Dispose();

    private IEnumerable<int> Steps(LogIndex upTo, LiveBodies live)
    {
        while (log.OldestSegmentUpTo(upTo) is { } segment)
        {
            long liveBytes = live.BytesIn(segment.First, segment.Last);
            bool isDense = !segment.HasTruncatedEntries && liveBytes >= segment.Header.SegmentBytes / 2;
            bool isNeeded = liveBytes > 0;
            if (isNeeded && !isDense)
            {
                foreach (bool hasSpace in Copy(segment.First, segment.Last, live, log.ReadParts, segment.Header.SegmentBytes))
                {
                    isNeeded = !hasSpace;
                    yield return 0;
                }
            }

            // If there is no space for a copy, the whole segment is renamed to a body file, which needs no extra space. That is
            // not possible for a segment with truncated entries, because two of its entries may have the same index.
            bool isStuck = isNeeded && segment.HasTruncatedEntries;
            if (isStuck
                || !TryWrite(() => log.ReleaseOldestSegment(isNeeded ? BodyFileName.Of(segment.First, segment.Last) : null)))
            {
                break;
            }

            if (isNeeded)
            {
                bodies.Add(segment.First, segment.Last);
            }

            // Sync before the next segment is deleted, so that a crash never leaves a gap in the log.
            files.SyncFolder();
            yield return 0;
        }

        foreach (int step in RemoveDeadFiles(live).Concat(MergeSparseFiles(live)).Concat(CleanFiles(live)))
        {
            yield return step;
        }
    }

    /// <summary>Removes the body files without live bodies. This needs no space, so it comes before any copy.</summary>
    private IEnumerable<int> RemoveDeadFiles(LiveBodies live)
    {
        foreach (BodyFile file in bodies.Files.Where(file => file.Last < log.FirstIndex).ToArray())
        {
            if (!live.In(file.First, file.Last).Any())
            {
                log.Recycle(file.Name, file.Bytes);
                bodies.Remove(file);
                files.SyncFolder();
                yield return 0;
            }
        }
    }

    /// <summary>Merges consecutive body files with few live bodies, as long as the result is at most half a segment.</summary>
    private IEnumerable<int> MergeSparseFiles(LiveBodies live)
    {
        for (int at = 0; at < bodies.Files.Count; at++)
        {
            BodyFile first = bodies.Files[at];
            long liveBytes = live.BytesIn(first.First, first.Last);
            if (first.Last >= log.FirstIndex)
            {
                yield break;
            }

            int last = at;
            while (last + 1 < bodies.Files.Count && bodies.Files[last + 1].Last < log.FirstIndex)
            {
                BodyFile next = bodies.Files[last + 1];
                long more = live.BytesIn(next.First, next.Last);
                if (liveBytes + more > sizes.SegmentBytes / 2 || (first.First <= Boundary && Boundary < next.Last))
                {
                    break;
                }

                liveBytes += more;
                last++;
            }

            bool isWorthwhile = last > at || liveBytes + CopyOverheadBytes < first.Bytes - (first.Bytes / (IsThorough ? 8 : 2));
            if (!isWorthwhile)
            {
                // Yield to the caller even though nothing was written, because searching the list of live bodies also takes time.
                yield return 0;
                continue;
            }

            foreach (bool hasSpace in Copy(first.First, bodies.Files[last].Last, live, bodies.ReadParts, sizes.SegmentBytes))
            {
                if (!hasSpace)
                {
                    yield break;
                }

                yield return 0;
            }

            files.SyncFolder();
        }
    }

    private BodyFile? NextToClean() => bodies.Files.FirstOrDefault(file => file.Last > _cleanUpTo && file.First <= _exact!.UpTo);

    private IEnumerable<int> CleanFiles(LiveBodies live)
    {
        while (_cleans && NextToClean() is { } file && file.Last < log.FirstIndex)
        {
            foreach (bool hasSpace in Copy(file.First, file.Last, live, bodies.ReadParts, sizes.SegmentBytes))
            {
                if (!hasSpace)
                {
                    yield break;
                }

                yield return 0;
            }

            files.SyncFolder();
            _cleanUpTo = file.Last;
        }
    }

    /// <summary>
    /// Copies the live parts of a range of entries to a new body file. Yields true after each step. Yields false if the disk is
    /// full; then no file is left behind.
    /// </summary>
    private IEnumerable<bool> Copy(LogIndex first, LogIndex last, LiveBodies live, PartReader read, int sourceBytes)
    {
        // The size in the header of a copy is only an upper bound, and no space is allocated for it. So a generous value is safe.
        int maxBytes = (int)Math.Min(4L * sourceBytes, int.MaxValue);
        if (!TryWrite(() => _writer = new BodyFileWriter(files, maxBytes, drawId(), sizes.WriteAheadBytes)))
        {
            yield return false;
            yield break;
        }

        foreach (IEnumerable<(EntryPart, ReadOnlyMemory<byte>)> parts in live.Read(first, last, sizes.CopyBytes, read))
        {
            bool isCopied = TryWrite(() => Write(parts));
            yield return isCopied;
            if (!isCopied)
            {
                yield break;
            }
        }

        bool isWhole = TryWrite(() =>
        {
            _writer!.Complete(BodyFileName.Of(first, last));
            _writer = null;
            bodies.Add(first, last);
        });
        yield return isWhole;
    }

    private void Write(IEnumerable<(EntryPart Part, ReadOnlyMemory<byte> Bytes)> parts)
    {
        foreach ((EntryPart part, ReadOnlyMemory<byte> bytes) in parts)
        {
            _writer!.Add(part, (_cleans ? _exact!.Clean(part, bytes) : bytes).Span);
            CopiedBytes += part.Length;
        }

        _writer!.Sync();
    }

    private bool TryWrite(Action write)
    {
        try
        {
            write();
            return true;
        }
        catch (DiskFullException)
        {
            CancelWriting();
            return false;
        }
    }

    private void CancelWriting()
    {
        _writer?.Cancel();
        _writer = null;
    }

    private void ReportDiskErrors(Action action)
    {
        try
        {
            action();
        }
        catch (IOException e)
        {
            throw new StorageFailedException($"{files.Description}: the log could not be compacted: {e.Message}", e);
        }
    }
}
