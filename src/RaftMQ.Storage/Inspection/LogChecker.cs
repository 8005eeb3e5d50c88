namespace RaftMQ.Storage.Inspection;

/// <summary>
/// Checks and counts the records of a log. Up to the first damage, the checker also rebuilds the state of the log. After the
/// damage, it checks only the order of the records, to find further damage.
/// </summary>
internal sealed class LogChecker(int indexIntervalBytes)
{
    private readonly Journal _journal = new(indexIntervalBytes);
    private LogPosition? _last = LogPosition.Zero;
    private Term _currentTerm;
    private bool _isBroken;
    private bool _isPositionUnknown;
    private bool _isTermUnknown;
    private EntryCounts _written;
    private long _truncations;
    private ulong _truncatedEntries;
    private long _entriesAfterDamage;
    private bool _endsWithMark;

    /// <summary>The state of the log up to the first damage.</summary>
    public Journal Journal => _journal;

    public void MarkFirstSegmentsDeleted()
    {
        _last = null;
        _journal.MarkPositionUnknown();
    }

    /// <summary>
    /// Call this after damaged or missing records were skipped. The next record then need not follow the previous record.
    /// </summary>
    public void MarkPositionUnknown() => (_isBroken, _isPositionUnknown, _isTermUnknown) = (true, true, true);

    /// <summary>Adds a complete record.</summary>
    /// <returns>The error in the record, or null.</returns>
    public string? Add(in RecordHeader record, ReadOnlySpan<byte> payload)
    {
        if (_isPositionUnknown)
        {
            FindPosition(record);
        }

        // The lost records may include a hard state. So the term of an entry cannot be checked until the next hard state.
        bool isBoundless = _isTermUnknown && record.Type == RecordType.Entry;
        Term currentTerm = isBoundless ? new Term(ulong.MaxValue) : _currentTerm;
        string? error = RecordOrder.Validate(record, _last, currentTerm) ?? ValidateContent(record, payload);
        if (error is not null)
        {
            _isBroken = true;
        }

        if (!_isBroken)
        {
            ApplyRecord(record, payload);
        }
        else if (record.Type == RecordType.Entry)
        {
            _entriesAfterDamage++;
        }

        Advance(record);
        return error;
    }

    /// <summary>Checks that no entries are missing between the oldest snapshot and the beginning of the log.</summary>
    /// <param name="oldest">The oldest snapshot that a node would use at startup, or null if there is none.</param>
    /// <returns>A description of the missing entries, or null.</returns>
    public string? StartAfter(SnapshotMetadata? oldest)
    {
        // Skip this check for a damaged log, because the start of that log is uncertain: a truncation after the damage could
        // change the start.
        string? missing = _isBroken ? null : SnapshotRules.MissingBefore(_journal, oldest);
        _journal.StartAfter(oldest?.Last.Index ?? LogIndex.Zero);
        return missing;
    }

    public InspectedLog Summary(SnapshotMetadata? oldest)
    {
        LogEntry[] configurations = [.. SnapshotRules.Configurations(_journal.Configurations, oldest)
            .Where(entry => ConfigurationReader.Validate(entry.Index, entry.Kind, entry.Payload) is null)];
        IReadOnlyList<TermRange> ranges = _journal.Terms.Ranges;
        return new InspectedLog
        {
            IsWhole = !_isBroken,
            HardState = _journal.HardState,
            BeginsAfter = _journal.Terms.First.Previous,
            First = ranges.Count > 0 ? new LogPosition(ranges[0].First, ranges[0].Term) : LogPosition.Zero,
            Last = ranges.Count > 0 ? new LogPosition(_journal.Terms.LastIndex, _journal.Terms.LastTerm) : LogPosition.Zero,
            LastTime = new LogTime(Math.Max(_journal.LastTime.Milliseconds, oldest?.Time.Milliseconds ?? 0)),
            Cluster = ConfigurationReader.ClusterOf(configurations),
            Membership = configurations is [.., var last] ? ConfigurationReader.MembersOf(last.Kind, last.Payload) : null,
            MembershipIndex = configurations is [.., var current] ? current.Index : LogIndex.Zero,
            Written = _written,
            Truncations = _truncations,
            TruncatedEntries = _truncatedEntries,
            EndsWithMark = _endsWithMark && !_isBroken,
            EntriesAfterDamage = _entriesAfterDamage,
        };
    }

    /// <summary>Returns why a record with valid checksums cannot be parsed, or null.</summary>
    private static string? ValidateContent(in RecordHeader record, ReadOnlySpan<byte> payload)
    {
        if (record.Type != RecordType.Entry)
        {
            return null;
        }

        return (EntryKind)record.Kind switch
        {
            < EntryKind.Bootstrap or > EntryKind.Membership => $"entry {record.Index} has the unknown kind {record.Kind}",
            EntryKind.Bootstrap or EntryKind.Membership =>
                ConfigurationReader.Validate(new LogIndex(record.Index), (EntryKind)record.Kind, payload.ToArray()),
            _ => null,
        };
    }

    private void ApplyRecord(in RecordHeader record, ReadOnlySpan<byte> payload)
    {
        _endsWithMark = record.Type == RecordType.SyncedMark;
        switch (record.Type)
        {
            case RecordType.Entry:
                ApplyEntry(record, payload);
                break;
            case RecordType.Truncation:
                CountTruncated(new LogIndex(record.Index));
                _journal.TruncateFrom(new LogIndex(record.Index), _journal.Segments.Last);
                break;
            case RecordType.HardState:
                _journal.Set(record.AsHardState());
                break;
            default:
                break;
        }
    }

    /// <summary>
    /// Counts a truncation and the entries that it removes. Entries before the beginning of this log are not counted as
    /// truncated, because they were not counted as written.
    /// </summary>
    private void CountTruncated(LogIndex from)
    {
        _truncations++;
        LogIndex first = LogIndex.Max(from, _journal.Terms.First);
        _truncatedEntries += _last is { } last && first <= last.Index ? last.Index.Value - first.Value + 1 : 0;
    }

    private void ApplyEntry(in RecordHeader record, ReadOnlySpan<byte> payload)
    {
        var kind = (EntryKind)record.Kind;

        // Only the payloads of configurations are needed.
        bool isConfiguration = kind is EntryKind.Bootstrap or EntryKind.Membership;
        _journal.Append(record.AsEntry(isConfiguration ? payload : default), default);
        _written = _written.With(kind, payload.Length);
    }

    /// <summary>Finds the position in the log again after lost records, from the index of the next entry or truncation.</summary>
    private void FindPosition(in RecordHeader record)
    {
        if (record.Type is RecordType.Entry or RecordType.Truncation && record.Index > 0)
        {
            _isPositionUnknown = false;
            _last = new LogPosition(new LogIndex(record.Type == RecordType.Entry ? record.Index - 1 : record.Index), Term.Zero);
        }
    }

    private void Advance(in RecordHeader record)
    {
        switch (record.Type)
        {
            case RecordType.Entry:
                _last = new LogPosition(new LogIndex(record.Index), new Term(record.Term));
                break;
            case RecordType.Truncation when !_isBroken:
                _last = _journal.Last;
                break;
            case RecordType.Truncation when record.Index > 0:
                // The truncation makes an earlier entry the last entry. That entry may lie before the damage, so its term is
                // unknown. Use term zero, so that the next entry may have any term.
                _last = new LogPosition(new LogIndex(record.Index - 1), Term.Zero);
                break;
            case RecordType.HardState:
                _currentTerm = new Term(record.Term);
                _isTermUnknown = false;
                break;
            default:
                break;
        }
    }
}
