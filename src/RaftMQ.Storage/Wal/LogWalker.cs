namespace RaftMQ.Storage.Wal;

/// <summary>
/// Reads the segments of a log in order, finds the damage in them (FORMAT.md), and replays their records into a
/// <see cref="Wal.LogState"/>. Recovery and <c>raftmq inspect</c> are its two subclasses. They differ in what they do about
/// damage: recovery throws, and the inspection reports it and continues.
/// </summary>
/// <remarks>
/// The methods that run for each record use AggressiveOptimization. Otherwise the JIT would optimise them only after a log of a
/// hundred megabytes has been read.
/// </remarks>
internal abstract class LogWalker(IFileSystem files, WalOptions options, ReadingProgress progress)
{
    private readonly List<SegmentFile> _segments = [];

    /// <summary>The state of the log up to the first lost or invalid record.</summary>
    public LogState LogState { get; } = new(options.IndexIntervalBytes);

    protected IFileSystem Files => files;

    protected WalOptions Options => options;

    protected IReadOnlyList<SegmentFile> SegmentFiles => _segments;

    protected RecordOrder Order { get; } = new();

    /// <summary>Reads all headers before any record, so that a newer format is noticed first.</summary>
    /// <exception cref="StorageRefusedException">A segment has a newer format.</exception>
    public void ReadHeaders()
    {
        foreach (string name in files.List().Where(SegmentName.IsSegment))
        {
            ulong sequence = SegmentName.SequenceOf(name)!.Value;
            ulong expected = _segments.Count == 0 ? sequence : _segments[^1].Sequence + 1;
            _segments.Add(ReadHeader(new SegmentFile(name, sequence, expected)));
            progress.Expect(_segments[^1].Header?.SegmentBytes ?? 0);
        }

        // The first segments may have been deleted. The records show where the log begins.
        if (_segments is [{ Sequence: > 1 }, ..])
        {
            LogState.MarkPositionUnknown();
        }
    }

    protected virtual SegmentFile ReadHeader(SegmentFile segment)
    {
        using IFile file = files.Open(segment.Name);
        Flaw? flaw = SegmentRules.ReadHeader(file, segment.Name, files.Description, out SegmentHeader? header);
        return segment with { Header = header, Flaw = flaw };
    }

    /// <summary>Reads the records of the segment at a position in <see cref="SegmentFiles"/>. Its header must be valid.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    protected void ReadRecords(int position)
    {
        SegmentFile segment = _segments[position];
        SegmentFile? next = _segments.ElementAtOrDefault(position + 1);
        SegmentHeader header = segment.Header!.Value;
        int number = int.CreateSaturating(segment.Sequence);
        using IFile file = files.Open(segment.Name);
        var reader = new SegmentReader(file, header, options.ReadWindowBytes);
        do
        {
            while (reader.TryNext(out RecordHeader record, out ReadOnlySpan<byte> payload))
            {
                var place = new IndexPoint(new(record.Index), number, reader.RecordOffset, record.PreviousCrc, record.UnitStart);
                Replay(segment, record, payload, place);
                progress.ReadUpTo(reader.End);
            }

            segment.End = reader.End;
        }
        while (ValidateEnd(reader, header, next) is { } flaw && TrySkip(segment, flaw, reader));

        if (next is null)
        {
            OnEndOfLog(segment, file, reader);
        }

        progress.EndFile(header.SegmentBytes);
    }

    protected abstract void OnDamage(SegmentFile segment, in Flaw flaw);

    /// <summary>Called if a segment does not end after its last valid record.</summary>
    /// <returns>Whether the reader was moved to a later record.</returns>
    protected virtual bool TrySkip(SegmentFile segment, in Flaw flaw, SegmentReader reader)
    {
        OnDamage(segment, flaw);
        return false;
    }

    /// <summary>Returns why the payload of an entry with valid checksums cannot be parsed, or null.</summary>
    protected virtual string? ValidatePayload(in RecordHeader record, ReadOnlySpan<byte> payload) => null;

    /// <summary>Called for each record with valid checksums, before the log state gets the record.</summary>
    protected abstract void OnRecord(in RecordHeader record, ReadOnlySpan<byte> payload);

    /// <summary>Called after the last valid record of the log. The remains of an incomplete write may follow it.</summary>
    protected abstract void OnEndOfLog(SegmentFile segment, IFile file, SegmentReader reader);

    private static Flaw? ValidateEnd(SegmentReader reader, in SegmentHeader header, SegmentFile? next) => next switch
    {
        null => SegmentRules.ValidateEnd(reader, header, null),
        { Gap: null, Header: { } following } => SegmentRules.ValidateEnd(reader, header, following.Previous),

        // The header of the next segment normally states where this segment ends, but that header is missing or damaged. Only the
        // last segment may end with an incomplete write, so the remains of a record are damage.
        _ => reader.End == Page.Bytes || reader.HasRemainsAfterEnd ? new Flaw(reader.End, "invalid data follows") : null,
    };

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private void Replay(SegmentFile segment, in RecordHeader record, ReadOnlySpan<byte> payload, in IndexPoint place)
    {
        if ((Order.Validate(record, LogState) ?? ValidatePayload(record, payload)) is { } error)
        {
            Order.MarkBroken();
            OnDamage(segment, new Flaw(place.Offset, error));
        }

        OnRecord(record, payload);
        Order.Advance(record);
        if (!Order.IsBroken)
        {
            LogState.Replay(record, payload, place);
        }
    }
}

/// <summary>A segment, as its file name and its header describe it.</summary>
/// <param name="Sequence">The sequence number in the file name.</param>
/// <param name="Expected">The sequence number that follows the previous segment.</param>
internal sealed record SegmentFile(string Name, ulong Sequence, ulong Expected)
{
    /// <summary>Null if the header is damaged.</summary>
    public SegmentHeader? Header { get; init; }

    /// <summary>The error in the header or in the length of the file, or null.</summary>
    public Flaw? Flaw { get; init; }

    /// <summary>The first byte after the last valid record; 0 until the records are read.</summary>
    public int End { get; set; }

    /// <summary>Names the segments that are missing before this segment; null if there are none.</summary>
    public Flaw? Gap => (Sequence - Expected) switch
    {
        0 => null,
        1 => new Flaw(0, $"segment {Expected} of the log is missing"),
        _ => new Flaw(0, $"segments {Expected} to {Sequence - 1} of the log are missing"),
    };
}
