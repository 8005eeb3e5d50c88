namespace RaftMQ.Storage.Inspection;

/// <summary>
/// Reads a log with the same rules as recovery, but changes nothing. Recovery stops at the first damage. The inspection finds all
/// damage, because it skips to the next record whose own checksums are valid.
/// </summary>
internal sealed class LogInspection(IFileSystem files, WalOptions options, IJournalVisitor? visitor, ReadingProgress progress)
{
    private readonly LogChecker _checker = new(options.IndexIntervalBytes);
    private readonly List<SegmentFile> _files = [];
    private readonly List<InspectedSegment> _segments = [];
    private readonly List<Finding> _findings = [];
    private (long Records, LogIndex? First, LogIndex? Last) _counts;

    public IReadOnlyList<InspectedSegment> Segments => _segments;

    public IReadOnlyList<Finding> Findings => _findings;

    public Journal Journal => _checker.Journal;

    /// <summary>Whether the first segments were deleted.</summary>
    public bool HasDeletedSegments => _files.Count > 0 && _files[0].Sequence > 1;

    /// <summary>
    /// Reads the headers of all segments first, so that a newer format is noticed before anything else is read.
    /// </summary>
    /// <exception cref="StorageRefusedException">A segment has a newer format.</exception>
    public void ReadHeaders()
    {
        string[] names = [.. files.List().Where(SegmentName.IsSegment)];
        ulong expected = names.Length == 0 ? 1 : SegmentName.SequenceOf(names[0])!.Value;
        if (expected > 1)
        {
            _checker.MarkFirstSegmentsDeleted();
        }

        foreach (string name in names)
        {
            ulong sequence = SegmentName.SequenceOf(name)!.Value;
            SegmentFile segment = ReadHeader(name, sequence, expected);
            _files.Add(segment);
            progress.Expect(segment.Header?.SegmentBytes ?? 0);
            expected = sequence + 1;
        }
    }

    /// <summary>Reads the whole log.</summary>
    /// <param name="oldest">
    /// The oldest snapshot that a node would use at startup, or null. The snapshot must cover all entries before the log.
    /// </param>
    public InspectedLog Run(SnapshotMetadata? oldest)
    {
        for (int i = 0; i < _files.Count; i++)
        {
            Inspect(i);
        }

        if (_checker.StartAfter(oldest) is { } missing)
        {
            _findings.Add(new Finding(FindingKind.Damage, _files[0].Name, 0, missing));
        }

        return _checker.Summary(oldest);
    }

    private SegmentFile ReadHeader(string name, ulong sequence, ulong expected)
    {
        var flaws = new List<Flaw>();
        SegmentHeader? header = null;
        long bytes = 0;
        if (sequence > expected)
        {
            string which = sequence == expected + 1
                ? $"segment {expected} of the log is"
                : $"segments {expected} to {sequence - 1} of the log are";
            flaws.Add(new Flaw(0, $"{which} missing"));
        }

        try
        {
            using (IFile file = files.Open(name))
            {
                bytes = file.Length;
                file.Evict();
            }

            if (SegmentRules.ReadHeader(files, name, sequence, out header) is { } flaw)
            {
                flaws.Add(flaw);
            }
        }
        catch (IOException error)
        {
            flaws.Add(new Flaw(0, $"the file cannot be read: {error.Message}"));
        }

        return new SegmentFile(name, sequence, bytes, header, IsNext: sequence == expected, flaws);
    }

    private void Inspect(int number)
    {
        SegmentFile segment = _files[number];
        bool isCutOff = !segment.IsNext || segment.Header is null;
        if (isCutOff)
        {
            _checker.MarkPositionUnknown();
        }

        foreach (Flaw flaw in segment.Flaws)
        {
            Report(FindingKind.Damage, segment.Name, flaw);
        }

        if (segment.Header is { } header)
        {
            Read(segment, header, number + 1 < _files.Count ? _files[number + 1] : null);
        }
        else
        {
            _segments.Add(new InspectedSegment { Name = segment.Name, Sequence = segment.Sequence, FileBytes = segment.Bytes });
        }
    }

    private void Read(SegmentFile segment, SegmentHeader header, SegmentFile? next)
    {
        int end = 0;
        _counts = default;
        try
        {
            using IFile file = files.Open(segment.Name);
            var reader = new SegmentReader(file, header, options.ReadWindowBytes);
            do
            {
                ReadRecords(segment.Name, reader);
                end = reader.End;
            }
            while (SkipDamage(segment.Name, reader, ValidateEnd(reader, header, next)));

            if (next is null && reader.HasRemainsAfterEnd)
            {
                Report(
                    FindingKind.TornTail, segment.Name,
                    new Flaw(reader.End, "a write that a crash interrupted; the next start removes it"));
            }
        }
        catch (IOException error)
        {
            _checker.MarkPositionUnknown();
            Report(FindingKind.Damage, segment.Name, new Flaw(end, $"the file cannot be read: {error.Message}"));
        }

        _segments.Add(new InspectedSegment
        {
            Name = segment.Name,
            Sequence = segment.Sequence,
            FileBytes = segment.Bytes,
            Id = header.Id,
            UsedBytes = end,
            Records = _counts.Records,
            FirstIndex = _counts.First,
            LastIndex = _counts.Last,
        });
        progress.EndFile(header.SegmentBytes);
    }

    /// <summary>Reads valid records until there are no more.</summary>
    private void ReadRecords(string name, SegmentReader reader)
    {
        while (reader.TryNext(out RecordHeader record, out ReadOnlySpan<byte> payload))
        {
            if (_checker.Add(record, payload) is { } error)
            {
                Report(FindingKind.Damage, name, new Flaw(reader.RecordOffset, error));
            }

            Show(record, payload);
            _counts.Records++;
            if (record.Type == RecordType.Entry)
            {
                _counts.Last = new(record.Index);
                _counts.First ??= _counts.Last;
            }

            progress.ReadUpTo(reader.End);
        }
    }

    /// <summary>After damage, skips to the next record whose own checksums are valid.</summary>
    /// <returns>False if there is no damage, or no valid record follows.</returns>
    private bool SkipDamage(string name, SegmentReader reader, Flaw? flaw)
    {
        if (flaw is not { } damage)
        {
            return false;
        }

        bool goesOn = reader.TryFind(Page.AlignRecord(reader.End), out int offset, out RecordHeader header);
        _checker.MarkPositionUnknown();
        string what = goesOn ? $"{damage.What}; records can be read again from offset {offset} on" : damage.What;
        Report(FindingKind.Damage, name, damage with { What = what });
        if (goesOn)
        {
            reader.Seek(offset, header.PreviousCrc, header.UnitStart);
        }

        return goesOn;
    }

    private static Flaw? ValidateEnd(SegmentReader reader, in SegmentHeader header, SegmentFile? next)
    {
        if (next is null)
        {
            return SegmentRules.ValidateEnd(reader, header, null);
        }

        bool isStated = next.Value is { IsNext: true, Header: not null };
        if (isStated)
        {
            return SegmentRules.ValidateEnd(reader, header, next.Value.Header!.Value.Previous);
        }

        // The header of the next segment normally states where this segment ends, but that header is missing or damaged. Only the
        // last segment may end with an incomplete write, so the remains of a record are damage.
        return reader.End == Page.Bytes || reader.HasRemainsAfterEnd ? new Flaw(reader.End, "invalid data follows") : null;
    }

    private void Show(in RecordHeader record, ReadOnlySpan<byte> payload)
    {
        if (visitor is null)
        {
            return;
        }

        if (record.Type == RecordType.Entry && visitor.Wants(new(record.Index)))
        {
            visitor.Entry(record.AsEntry(payload));
        }
        else if (record.Type == RecordType.Truncation)
        {
            visitor.Truncation(new(record.Index));
        }
    }

    private void Report(FindingKind kind, string name, in Flaw flaw)
    {
        var finding = new Finding(kind, name, flaw.Offset, flaw.What);
        _findings.Add(finding);
        visitor?.Damage(finding);
    }

    /// <summary>A segment file, as its name and header describe it.</summary>
    /// <param name="Sequence">The sequence number in the file name.</param>
    /// <param name="Header">Null if the header is damaged.</param>
    /// <param name="IsNext">Whether the segment follows the previous segment without a gap.</param>
    /// <param name="Flaws">The errors in the name and the header.</param>
    private readonly record struct SegmentFile(
        string Name, ulong Sequence, long Bytes, SegmentHeader? Header, bool IsNext, List<Flaw> Flaws);
}
