namespace RaftMQ.Storage.Wal;

/// <summary>
/// The current state of the log, rebuilt by replaying its records: the terms of the entries, the hard state, the configurations,
/// and where the entries are stored.
/// </summary>
/// <param name="indexIntervalBytes">The approximate distance between two points of the index.</param>
internal sealed class LogState(int indexIntervalBytes)
{
    private readonly List<LogEntry> _configurations = [];

    public TermRanges Terms { get; } = new();

    public SparseIndex Index { get; } = new(indexIntervalBytes);

    public LogSegments Segments { get; } = new();

    public HardState HardState { get; private set; }

    /// <summary>
    /// The last entry. Null while <see cref="IsPositionKnown"/> is false. The term is zero if only a truncation record has shown
    /// the index of the last entry, because that record has no term.
    /// </summary>
    public LogPosition? Last => IsPositionKnown ? new LogPosition(Terms.LastIndex, Terms.LastTerm) : null;

    public LogTime LastTime { get; private set; }

    public IReadOnlyList<LogEntry> Configurations => _configurations;

    /// <summary>Whether the position of the log, which is the index of the next entry, is known.</summary>
    public bool IsPositionKnown { get; private set; } = true;

    /// <summary>
    /// Marks the index of the next entry as unknown, because the first segments were deleted. The next entry or truncation that
    /// is replayed shows the index.
    /// </summary>
    public void MarkPositionUnknown() => IsPositionKnown = false;

    /// <summary>
    /// Makes the log an empty log whose next entry follows <paramref name="index"/>. Does nothing if
    /// <see cref="IsPositionKnown"/> is already true.
    /// </summary>
    public void StartAfter(LogIndex index)
    {
        if (!IsPositionKnown)
        {
            Terms.StartAt(index.Next);
            IsPositionKnown = true;
        }
    }

    /// <summary>Removes everything except the last segment. The log continues after the last entry of a snapshot.</summary>
    public void Reset(LogIndex snapshot, LogTime time)
    {
        while (Segments.First < Segments.Last)
        {
            Segments.RemoveFirst();
        }

        Index.ReleaseBefore(Segments.Last + 1);
        Terms.Clear();
        Terms.StartAt(snapshot.Next);
        _configurations.Clear();
        LastTime = time;
    }

    /// <summary>Applies a valid record that is stored at <paramref name="place"/>.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public void Replay(in RecordHeader record, ReadOnlySpan<byte> payload, in IndexPoint place)
    {
        switch (record.Type)
        {
            case RecordType.Entry:
                // Only configurations stay in memory, so no other payload is copied.
                Append(record.AsEntry(record.IsConfiguration ? payload : default), place);
                break;
            case RecordType.Truncation:
                TruncateFrom(new LogIndex(record.Index), place.Segment);
                break;
            case RecordType.HardState:
                Set(record.AsHardState());
                break;
            default:
                break;
        }
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public void Append(in LogEntry entry, in IndexPoint place)
    {
        StartAfter(entry.Index.Previous);
        Terms.Append(entry.Position);
        Index.AddIfFar(place);
        LastTime = entry.Time;
        if (entry.Kind is EntryKind.Bootstrap or EntryKind.Membership)
        {
            _configurations.Add(entry);
        }
    }

    /// <summary>Adds entries that a writer has written.</summary>
    public void Append(EntriesWritten written)
    {
        StartAfter(written.Place.Index.Previous);
        Terms.Append(written.Place.Index, written.Last, written.Term);
        Index.AddIfFar(written.Place);
    }

    /// <summary>Applies a truncation.</summary>
    /// <param name="index">The first removed entry.</param>
    /// <param name="segment">
    /// The segment that contains the truncation. The removed entries are in this segment or in earlier ones.
    /// </param>
    public void TruncateFrom(LogIndex index, int segment)
    {
        StartAfter(index.Previous);
        Terms.TruncateFrom(index);
        Segments.MarkTruncated(Index.Before(index)?.Segment ?? Segments.First, segment);
        Index.TruncateFrom(index);
        _configurations.RemoveAll(entry => entry.Index >= index);
    }

    public void Set(HardState state)
    {
        Invariant.Require(state.CurrentTerm >= HardState.CurrentTerm, "the stored term never decreases (I3)");
        HardState = state;
    }

    /// <summary>The last entry of the log that is in this segment or in an earlier segment.</summary>
    public LogIndex LastIn(int segment) => Index.FirstFrom(segment + 1)?.Index.Previous ?? Terms.LastIndex;

    public void ReleaseOldestSegment()
    {
        LogIndex next = Index.FirstFrom(Segments.First + 1)?.Index ?? Terms.LastIndex.Next;
        Terms.ReleaseBefore(next);
        Segments.RemoveFirst();
        Index.ReleaseBefore(Segments.First);
    }
}
