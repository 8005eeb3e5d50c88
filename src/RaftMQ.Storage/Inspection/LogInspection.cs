namespace RaftMQ.Storage.Inspection;

/// <summary>
/// Reads a log as recovery does, but changes nothing. Recovery stops at the first damage. The inspection finds all damage,
/// because it skips to the next record whose own checksums are valid.
/// </summary>
internal sealed class LogInspection(IFileSystem files, WalOptions options, ILogVisitor? visitor, ReadingProgress progress)
    : LogWalker(files, options, progress)
{
    private readonly List<InspectedSegment> _segments = [];
    private readonly List<Finding> _findings = [];
    private readonly Dictionary<string, long> _fileBytes = [];
    private (long Records, LogIndex? First, LogIndex? Last) _counts;
    private EntryCounts _written;
    private long _truncations;
    private ulong _truncatedEntries;
    private long _entriesAfterDamage;
    private bool _endsWithMark;

    public IReadOnlyList<InspectedSegment> Segments => _segments;

    public IReadOnlyList<Finding> Findings => _findings;

    /// <summary>Whether the first segments were deleted.</summary>
    public bool HasDeletedSegments => SegmentFiles is [{ Sequence: > 1 }, ..];

    /// <summary>Reads the whole log.</summary>
    /// <param name="oldest">
    /// The oldest snapshot that a node would use at startup, or null. The snapshot must cover all entries before the log.
    /// </param>
    public InspectedLog Run(SnapshotMetadata? oldest)
    {
        for (int i = 0; i < SegmentFiles.Count; i++)
        {
            Inspect(i);
        }

        // The start of a damaged log is uncertain, because a truncation after the damage could change it.
        if (!Order.IsBroken && SnapshotRules.MissingBefore(LogState, oldest) is { } missing)
        {
            _findings.Add(new Finding(FindingKind.Damage, SegmentFiles[0].Name, 0, missing));
        }

        LogState.StartAfter(oldest?.Last.Index ?? LogIndex.Zero);
        return Summary(oldest);
    }

    protected override SegmentFile ReadHeader(SegmentFile segment)
    {
        try
        {
            using (IFile file = Files.Open(segment.Name))
            {
                _fileBytes[segment.Name] = file.Length;
                file.Evict();
            }

            return base.ReadHeader(segment);
        }
        catch (IOException error)
        {
            return segment with { Flaw = new Flaw(0, $"the file cannot be read: {error.Message}") };
        }
    }

    protected override void OnDamage(SegmentFile segment, in Flaw flaw) => Report(FindingKind.Damage, segment, flaw);

    protected override bool TrySkip(SegmentFile segment, in Flaw flaw, SegmentReader reader)
    {
        int? next = reader.SkipDamage();
        Order.MarkRecordsLost();
        string what = next is null ? flaw.What : $"{flaw.What}; records can be read again from offset {next} on";
        OnDamage(segment, flaw with { What = what });
        return next is not null;
    }

    protected override string? ValidatePayload(in RecordHeader record, ReadOnlySpan<byte> payload) =>
        (record.Type, (EntryKind)record.Kind) switch
        {
            (not RecordType.Entry, _) or (_, EntryKind.NoOp or EntryKind.Command) => null,
            (_, EntryKind.Bootstrap or EntryKind.Membership) =>
                ConfigurationReader.Validate(new LogIndex(record.Index), (EntryKind)record.Kind, payload.ToArray()),
            _ => $"entry {record.Index} has the unknown kind {record.Kind}",
        };

    protected override void OnRecord(in RecordHeader record, ReadOnlySpan<byte> payload)
    {
        var index = new LogIndex(record.Index);
        _counts.Records++;
        _endsWithMark = record.Type == RecordType.SyncedMark;
        if (record.Type == RecordType.Entry)
        {
            (_counts.First, _counts.Last) = (_counts.First ?? index, index);
            _written = Order.IsBroken ? _written : _written.With((EntryKind)record.Kind, payload.Length);
            _entriesAfterDamage += Order.IsBroken ? 1 : 0;
            if (visitor?.Wants(index) == true)
            {
                visitor.Entry(record.AsEntry(payload));
            }
        }
        else if (record.Type == RecordType.Truncation)
        {
            CountTruncation(index);
            visitor?.Truncation(index);
        }
    }

    protected override void OnEndOfLog(SegmentFile segment, IFile file, SegmentReader reader)
    {
        if (reader.HasRemainsAfterEnd)
        {
            Report(FindingKind.TornTail, segment, new(reader.End, "a write that a crash interrupted; the next start removes it"));
        }
    }

    private void Inspect(int position)
    {
        SegmentFile segment = SegmentFiles[position];
        if (segment.Gap is not null || segment.Header is null)
        {
            Order.MarkRecordsLost();
        }

        foreach (Flaw flaw in new[] { segment.Gap, segment.Flaw }.OfType<Flaw>())
        {
            OnDamage(segment, flaw);
        }

        _counts = default;
        try
        {
            if (segment.Header is not null)
            {
                ReadRecords(position);
            }
        }
        catch (IOException error)
        {
            Order.MarkRecordsLost();
            OnDamage(segment, new Flaw(segment.End, $"the file cannot be read: {error.Message}"));
        }

        _segments.Add(new InspectedSegment
        {
            Name = segment.Name,
            Sequence = segment.Sequence,
            FileBytes = _fileBytes.GetValueOrDefault(segment.Name),
            Id = segment.Header?.Id,
            UsedBytes = segment.End,
            Records = _counts.Records,
            FirstIndex = _counts.First,
            LastIndex = _counts.Last,
        });
    }

    /// <summary>Entries before the start of this log do not count as truncated: they did not count as written.</summary>
    private void CountTruncation(LogIndex from)
    {
        if (!Order.IsBroken)
        {
            LogIndex first = LogIndex.Max(from, LogState.Terms.First);
            _truncations++;
            _truncatedEntries += LogState.Last is { } last && first <= last.Index ? last.Index.Value - first.Value + 1 : 0;
        }
    }

    private InspectedLog Summary(SnapshotMetadata? oldest)
    {
        LogEntry[] configurations = [.. SnapshotRules.Configurations(LogState.Configurations, oldest)
            .Where(entry => ConfigurationReader.Validate(entry.Index, entry.Kind, entry.Payload) is null)];
        IReadOnlyList<TermRange> ranges = LogState.Terms.Ranges;
        return new InspectedLog
        {
            IsWhole = !Order.IsBroken,
            HardState = LogState.HardState,
            BeginsAfter = LogState.Terms.First.Previous,
            First = ranges.Count > 0 ? new LogPosition(ranges[0].First, ranges[0].Term) : LogPosition.Zero,
            Last = ranges.Count > 0 ? new LogPosition(LogState.Terms.LastIndex, LogState.Terms.LastTerm) : LogPosition.Zero,
            LastTime = new LogTime(Math.Max(LogState.LastTime.Milliseconds, oldest?.Time.Milliseconds ?? 0)),
            Cluster = BootstrapEntry.ClusterOf(configurations),
            Membership = configurations is [.., var last] ? Membership.In(last.Kind, last.Payload) : null,
            MembershipIndex = configurations is [.., var current] ? current.Index : LogIndex.Zero,
            Written = _written,
            Truncations = _truncations,
            TruncatedEntries = _truncatedEntries,
            EndsWithMark = _endsWithMark && !Order.IsBroken,
            EntriesAfterDamage = _entriesAfterDamage,
        };
    }

    private void Report(FindingKind kind, SegmentFile segment, in Flaw flaw)
    {
        var finding = new Finding(kind, segment.Name, flaw.Offset, flaw.What);
        _findings.Add(finding);
        visitor?.Damage(finding);
    }
}
