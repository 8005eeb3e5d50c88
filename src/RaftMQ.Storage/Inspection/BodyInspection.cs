namespace RaftMQ.Storage.Inspection;

/// <summary>
/// Checks all body files completely, and continues after damage. Every body is checked, because the inspection does not know
/// which bodies are still needed.
/// </summary>
internal sealed class BodyInspection(IFileSystem files, WalOptions options, ReadingProgress progress)
{
    private readonly List<BodyFileHead> _heads = [];
    private readonly List<InspectedBodyFile> _inspected = [];
    private readonly List<Finding> _findings = [];

    public IReadOnlyList<InspectedBodyFile> Files => _inspected;

    public IReadOnlyList<Finding> Findings => _findings;

    /// <summary>Reads the headers of all files first, so that a newer format is noticed before anything else is read.</summary>
    /// <exception cref="StorageRefusedException">A file has a newer format.</exception>
    public void ReadHeaders()
    {
        foreach (NamedBodies named in BodyFileName.FindIn(files.List()))
        {
            BodyFileHead head = ReadHeader(named);
            _heads.Add(head);
            progress.Expect(head.Header is null ? 0 : head.Bytes);
        }
    }

    public void Run()
    {
        NamedBodies? before = null;
        foreach (BodyFileHead head in _heads)
        {
            if (head.Named.Within is null)
            {
                ValidateRange(head.Named, before);
                before = head.Named;
            }

            int found = _findings.Count;
            long entries = Inspect(head);
            _inspected.Add(new InspectedBodyFile
            {
                Name = head.Named.Name,
                First = head.Named.First,
                Last = head.Named.Last,
                Kind = KindOf(head.Header),
                FileBytes = head.Bytes,
                Entries = entries,
                IsSound = _findings.Count == found,
                Within = head.Named.Within,
            });
        }
    }

    private static BodyFileKind KindOf(SegmentHeader? header) =>
        header is not { } valid ? BodyFileKind.Unreadable
        : IsCopy(valid) ? BodyFileKind.Copy
        : BodyFileKind.Segment;

    private static bool IsCopy(in SegmentHeader header) => header.Sequence == BodyFileWriter.SequenceOfCopy;

    private BodyFileHead ReadHeader(in NamedBodies named)
    {
        long bytes = 0;
        try
        {
            using IFile file = files.Open(named.Name);
            bytes = file.Length;
            file.Evict();
            SegmentHeader? header = SegmentRules.HeaderOf(file, named.Name, files.Description);
            return new BodyFileHead(named, bytes, header, header is null ? "the header of the file is damaged" : null);
        }
        catch (IOException error)
        {
            return new BodyFileHead(named, bytes, null, $"the file cannot be read: {error.Message}");
        }
    }

    private void ValidateRange(in NamedBodies named, NamedBodies? before)
    {
        if (before is { } other && named.First <= other.Last)
        {
            Report(named, new Flaw(0, $"its range and that of {other.Name} overlap, and neither contains the other"));
        }
    }

    private long Inspect(in BodyFileHead head)
    {
        if (head.Header is not { } header)
        {
            Report(head.Named, new Flaw(0, head.Flaw!));
            return 0;
        }

        bool isCopy = IsCopy(header);
        bool hasWrongSize = !isCopy && head.Bytes != header.SegmentBytes;
        if (hasWrongSize)
        {
            long shorter = Math.Min(head.Bytes, header.SegmentBytes);
            Report(head.Named, new Flaw(shorter, $"the file has {head.Bytes} bytes and should have {header.SegmentBytes}"));
        }

        var checker = new BodyFileChecker(head.Named.First, head.Named.Last, isCopy);
        int end = 0;
        try
        {
            using IFile file = files.Open(head.Named.Name);
            var reader = new SegmentReader(file, header, options.ReadWindowBytes);
            do
            {
                ReadRecords(head.Named, reader, checker);
                end = reader.End;
            }
            while (SkipDamage(head, reader, checker));
        }
        catch (IOException error)
        {
            Report(head.Named, new Flaw(end, $"the file cannot be read: {error.Message}"));
        }

        progress.EndFile(head.Bytes);
        return checker.Entries;
    }

    private void ReadRecords(in NamedBodies named, SegmentReader reader, BodyFileChecker checker)
    {
        while (reader.TryNext(out RecordHeader record, out _))
        {
            if (checker.Add(record) is { } error)
            {
                Report(named, new Flaw(reader.RecordOffset, error));
            }

            progress.ReadUpTo(reader.End);
        }
    }

    /// <summary>Call this when the next record is invalid. Skips to the next record whose own checksums are valid.</summary>
    /// <returns>Whether a valid record was found.</returns>
    private bool SkipDamage(in BodyFileHead head, SegmentReader reader, BodyFileChecker checker)
    {
        int end = reader.End;
        if (reader.SkipDamage() is { } next)
        {
            Report(head.Named, new Flaw(end, $"a record is damaged; records can be read again from offset {next} on"));
            checker.MarkPositionUnknown();
            return true;
        }

        if ((reader.HasRemainsAfterEnd ? "invalid data follows" : checker.EndError ?? ValidateLength(head, end)) is { } what)
        {
            Report(head.Named, new Flaw(end, what));
        }

        return false;
    }

    /// <summary>
    /// Returns an error if the file length is wrong, otherwise null. A copy must end with its last record. A former segment may
    /// be longer, because unused space follows its last record.
    /// </summary>
    private static string? ValidateLength(in BodyFileHead head, int end) =>
        IsCopy(head.Header!.Value) && head.Bytes != end ? $"the file has {head.Bytes} bytes, and its records end here" : null;

    private void Report(in NamedBodies named, in Flaw flaw)
    {
        string what = named.Within is null
            ? flaw.What
            : $"{flaw.What}; the next start deletes the file, because {named.Within} replaced it";
        FindingKind kind = named.Within is null ? FindingKind.Damage : FindingKind.IgnoredDamage;
        _findings.Add(new Finding(kind, named.Name, flaw.Offset, what));
    }

    /// <summary>A file, as its name and header describe it.</summary>
    /// <param name="Header">Null if the header is damaged.</param>
    /// <param name="Flaw">The error in the header, or null.</param>
    private readonly record struct BodyFileHead(NamedBodies Named, long Bytes, SegmentHeader? Header, string? Flaw);
}
