namespace RaftMQ.Storage.Wal;

/// <summary>
/// Checks the order of log records. The log has no gaps. The terms of the entries and the stored term never decrease. Up to the
/// first damage, the log state says what must come next. After the damage, only the records themselves can.
/// </summary>
internal sealed class RecordOrder
{
    private LogPosition? _last;
    private Term _currentTerm;
    private bool _isPositionUnknown;
    private bool _isTermUnknown;

    /// <summary>Whether a record was lost or invalid. The log state gets no later record.</summary>
    public bool IsBroken { get; private set; }

    public void MarkBroken() => IsBroken = true;

    /// <summary>Call this after records were skipped. The next record then need not follow the previous record.</summary>
    public void MarkRecordsLost() => (IsBroken, _isPositionUnknown, _isTermUnknown) = (true, true, true);

    /// <summary>Returns why a record may not come next in the log, or null if it may.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public string? Validate(in RecordHeader record, LogState logState)
    {
        if (!IsBroken)
        {
            _last = logState.Last;
        }
        else if (_isPositionUnknown && record.Type is RecordType.Entry or RecordType.Truncation && record.Index > 0)
        {
            _isPositionUnknown = false;
            _last = new LogPosition(new LogIndex(record.Type == RecordType.Entry ? record.Index - 1 : record.Index), Term.Zero);
        }

        switch (record.Type)
        {
            case RecordType.Entry:
                var position = new LogPosition(new LogIndex(record.Index), new Term(record.Term));
                bool follows = position.Index > LogIndex.Zero
                    && (_last is not { } before || (position.Index == before.Index.Next && position.Term >= before.Term));

                // Lost records may include a hard state. So the term of an entry cannot be checked until the next hard state.
                bool isTermStored = _isTermUnknown || position.Term <= _currentTerm;
                return follows && isTermStored ? null : $"entry {position} does not follow entry {_last}";
            case RecordType.Truncation:
                return record.Index > 0 && (_last is not { } end || record.Index <= end.Index.Value)
                    ? null
                    : "a truncation of entries that do not exist";
            case RecordType.HardState:
                return record.Term >= _currentTerm.Value ? null : "the stored term decreases";
            case RecordType.Part:
                return $"the log contains only a part of entry {record.Index}";
            default:
                return null;
        }
    }

    /// <summary>Moves past a record, valid or not.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public void Advance(in RecordHeader record)
    {
        switch (record.Type)
        {
            case RecordType.Entry:
                _last = new LogPosition(new LogIndex(record.Index), new Term(record.Term));
                break;
            case RecordType.Truncation when record.Index > 0:
                // The new last entry may lie before the damage, so its term is unknown. With term zero, any term may follow.
                _last = new LogPosition(new LogIndex(record.Index - 1), Term.Zero);
                break;
            case RecordType.HardState:
                (_currentTerm, _isTermUnknown) = (new Term(record.Term), false);
                break;
            default:
                break;
        }
    }
}
