namespace RaftMQ.Storage.Wal;

/// <summary>
/// Deletes the segments that snapshots have replaced (§7; src/RaftMQ.Storage/README.md#compaction). The log always contains all
/// entries after the oldest snapshot. Earlier segments are deleted one by one, oldest first, so that a crash never leaves a gap.
/// </summary>
public sealed partial class WriteAheadLog
{
    /// <inheritdoc cref="SpareSegments.DeletedBytes"/>
    public long DeletedBytes => _spares.DeletedBytes;

    /// <summary>Checks that the log matches the snapshot, and returns the part of the recovered log after the snapshot.</summary>
    /// <param name="oldest">The oldest snapshot. If null, the log must be complete.</param>
    /// <param name="recovered">The result of <see cref="Open"/>.</param>
    /// <exception cref="StorageDamagedException">
    /// Entries after the snapshot are missing, or the log has a different entry at the snapshot's last index.
    /// </exception>
    public RecoveredLog StartAfter(SnapshotMetadata? oldest, RecoveredLog recovered)
    {
        LogPosition start = oldest?.Last ?? LogPosition.Zero;
        string? missing = SnapshotRules.MissingBefore(_state, oldest);
        _state.StartAfter(start.Index);
        string? error = oldest is null ? null : SnapshotRules.Validate(oldest, _state);
        if (missing is not null || error is not null)
        {
            string what = missing ?? $"{SnapshotName.Of(start.Index.Value)}: {error}";
            throw new StorageDamagedException($"the data folder {_files.Description} is inconsistent: {what}");
        }

        return recovered with
        {
            Base = start,
            CompactedTerms = oldest?.TermStarts ?? [],
            LastIndex = LastIndex,
            LastTime = new LogTime(Math.Max(recovered.LastTime.Milliseconds, oldest?.Time.Milliseconds ?? 0)),
            Terms = _state.Terms.From(start.Index.Next),
            Configurations = SnapshotRules.Configurations(recovered.Configurations, oldest),
            Tail = [.. recovered.Tail.Where(entry => entry.Index > start.Index)],
        };
    }

    /// <summary>
    /// Call this after the writer has replaced the log with a snapshot (<see cref="LogWriter.ReplaceBySnapshot"/>).
    /// </summary>
    public void OnReplaced(LogUpdate update, SnapshotMetadata metadata)
    {
        Apply(update);
        _state.Reset(metadata.Last.Index, metadata.Time);
    }

    /// <summary>Returns the oldest segment if it has no entries after an index and is not the current segment.</summary>
    /// <param name="upTo">The last entry that is no longer needed.</param>
    internal ReleasableSegment? OldestSegmentUpTo(LogIndex upTo)
    {
        RequireUsable();
        return SegmentsUpTo(upTo).Take(1).ToArray() is [var oldest] ? oldest : null;
    }

    /// <summary>Returns the oldest segments that have no entries after an index, without the current segment.</summary>
    internal IEnumerable<ReleasableSegment> SegmentsUpTo(LogIndex upTo)
    {
        LogIndex first = FirstIndex;
        for (int number = Segments.First; number < Segments.Last && _state.LastIn(number) is var last && last <= upTo; number++)
        {
            yield return new ReleasableSegment(Segments[number], first, last, Segments.HasTruncatedEntries(number));
            first = last.Next;
        }
    }

    /// <summary>The numbers of the oldest and of the current segment.</summary>
    public (int First, int Last) SegmentNumbers => (Segments.First, Segments.Last);

    /// <summary>Deletes the files that wait for reuse, and keeps no more until <see cref="ResumeReuse"/>.</summary>
    /// <returns>The number of the first segment that will have no data from before this call.</returns>
    /// <exception cref="StorageFailedException">The disk failed. The log must not be used again.</exception>
    public int StopReuse()
    {
        RequireUsable();
        try
        {
            _spares.Reuses = false;
            return Segments.Last + _spares.Ready + 1;
        }
        catch (IOException e)
        {
            throw Failed(e);
        }
    }

    public void ResumeReuse() => _spares.Reuses = true;

    /// <summary>Prepares the spare segments for <see cref="LogWriter.TryEndSegment"/>, unless the disk is full.</summary>
    /// <exception cref="StorageFailedException">The disk failed. The log must not be used again.</exception>
    public bool TryPrepareNewSegment()
    {
        if (Space != WalSpace.Ample || (_spares.Ready < LogWriter.SparesForNewSegment && FreeSegments == 0))
        {
            return false;
        }

        try
        {
            RequireSpares(LogWriter.SparesForNewSegment);
            return true;
        }
        catch (DiskFullException)
        {
            return false;
        }
    }

    /// <summary>Deletes one file that waits for reuse, if there are too many or if the log is idle.</summary>
    /// <exception cref="StorageFailedException">The disk failed. The log must not be used again.</exception>
    public void TrimSpares(bool isIdle)
    {
        RequireUsable();
        try
        {
            _spares.Trim(isIdle);
        }
        catch (IOException e)
        {
            throw Failed(e);
        }
    }

    /// <summary>Removes the oldest segment from the log. This is durable only after the folder is synced.</summary>
    /// <param name="newName">The new name of the file, or null to <see cref="Recycle"/> the file.</param>
    internal void ReleaseOldestSegment(string? newName)
    {
        RequireUsable();
        Invariant.Require(_state.Segments.First < _state.Segments.Last, "the current segment is never released");
        SegmentHeader oldest = _state.Segments[_state.Segments.First];
        if (newName is null)
        {
            Recycle(SegmentName.Of(oldest.Sequence), oldest.SegmentBytes);
        }
        else
        {
            _files.Rename(SegmentName.Of(oldest.Sequence), newName);
        }

        _state.ReleaseOldestSegment();
    }

    /// <inheritdoc cref="SpareSegments.Recycle"/>
    internal void Recycle(string name, long bytes) => _spares.Recycle(name, bytes);
}
