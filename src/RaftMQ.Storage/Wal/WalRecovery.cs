namespace RaftMQ.Storage.Wal;

/// <summary>
/// Recovers the log at startup. Recovery removes an incomplete write at the end. Any other damage is reported, and the node does
/// not start. Recovery then copies the last segment to a new file, because the page cache may contain data that never reached the
/// disk.
/// </summary>
/// <remarks>
/// The methods that run for each record use AggressiveOptimization. Otherwise the JIT would optimise them only after a log of a
/// hundred megabytes has been read.
/// </remarks>
internal sealed class WalRecovery(IFileSystem files, WalOptions options, Action<RecoveryProgress>? progress)
{
    private const string Copy = "recovered.tmp";
    private const long BytesBetweenReports = 4L * 1024 * 1024;

    private readonly List<LogEntry> _tail = [];
    private long _tailBytes;
    private bool _isNearEnd;
    private long _bytesRead;
    private long _bytesTotal;
    private long _lastReport;

    public Journal Journal { get; } = new(options.IndexIntervalBytes);

    /// <summary>Reads the whole log.</summary>
    /// <returns>The writer for the last segment, or null if there is no log.</returns>
    public SegmentWriter? Run()
    {
        DeleteTemporaryFiles();
        string[] names = [.. files.List().Where(SegmentName.IsSegment)];
        ReadHeaders(names);
        SegmentWriter? writer = null;
        for (int i = 0; i < names.Length; i++)
        {
            writer = ReadSegment(names[i], Journal.Segments.First + i);
        }

        return writer;
    }

    public RecoveredLog Recovered() => new()
    {
        HardState = Journal.HardState,
        LastIndex = Journal.Terms.LastIndex,
        LastTime = Journal.LastTime,
        Terms = [.. Journal.Terms.Ranges],
        Configurations = [.. Journal.Configurations],
        Tail = [.. _tail],
    };

    /// <summary>Deletes temporary files. This also frees the space that recovery needs to copy the last segment.</summary>
    private void DeleteTemporaryFiles()
    {
        foreach (string name in files.List())
        {
            if (SpareSegments.IsSpare(name) || name == Copy)
            {
                files.Delete(name);
            }
        }
    }

    private void ReadHeaders(string[] names)
    {
        // The first segments may have been deleted. The records show where the log begins.
        ulong first = names.Length == 0 ? 1 : SegmentName.SequenceOf(names[0])!.Value;
        if (first > 1)
        {
            Journal.MarkPositionUnknown();
        }

        for (int i = 0; i < names.Length; i++)
        {
            if (SegmentRules.ReadHeader(files, names[i], first + (ulong)i, out SegmentHeader? header) is { } flaw)
            {
                throw Damaged(names[i], flaw);
            }

            Journal.Segments.Add(header!.Value);
            _bytesTotal += header.Value.SegmentBytes;
        }
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private SegmentWriter? ReadSegment(string name, int number)
    {
        SegmentHeader header = Journal.Segments[number];
        bool isLast = number == Journal.Segments.Last;
        _isNearEnd = IsNearEnd(number);
        IFile file = files.Open(name);
        try
        {
            var reader = new SegmentReader(file, header, options.ReadWindowBytes);
            while (TryNext(reader, out RecordHeader record, out ReadOnlySpan<byte> payload, out IndexPoint place))
            {
                Apply(record, payload, place with { Segment = number }, name);
                Report(reader.End);
            }

            if (SegmentRules.ValidateEnd(reader, header, isLast ? null : Journal.Segments[number + 1].Previous) is { } flaw)
            {
                throw Damaged(name, flaw);
            }

            if (!isLast)
            {
                return null;
            }

            return Rewrite(name, number, file, reader);
        }
        finally
        {
            file.Dispose();
            Report(header.SegmentBytes);
            _bytesRead += header.SegmentBytes;
        }
    }

    private static bool TryNext(
        SegmentReader reader, out RecordHeader record, out ReadOnlySpan<byte> payload, out IndexPoint place)
    {
        uint previousCrc = reader.LastCrc;
        bool found = reader.TryNext(out record, out payload);
        place = found
            ? new IndexPoint(new LogIndex(record.Index), 0, reader.RecordOffset, previousCrc, record.UnitStart)
            : default;
        return found;
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private void Apply(in RecordHeader record, ReadOnlySpan<byte> payload, in IndexPoint place, string name)
    {
        if (RecordOrder.Validate(record, Journal.Last, Journal.HardState.CurrentTerm) is { } error)
        {
            throw Damaged(name, new Flaw(place.Offset, error));
        }

        switch (record.Type)
        {
            case RecordType.Entry:
                ApplyEntry(record, payload, place);
                break;
            case RecordType.Truncation:
                var from = new LogIndex(record.Index);
                Journal.TruncateFrom(from, place.Segment);
                DropTailFrom(from);
                break;
            case RecordType.HardState:
                Journal.Set(record.AsHardState());
                break;
            default:
                break;
        }
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private void ApplyEntry(in RecordHeader record, ReadOnlySpan<byte> payload, in IndexPoint place)
    {
        // Most entries of a long log are not kept in memory, so their payloads are not copied.
        LogEntry entry = record.AsEntry(_isNearEnd || record.IsConfiguration ? payload : default);
        Journal.Append(entry, place);
        if (!_isNearEnd)
        {
            return;
        }

        _tail.Add(entry);
        _tailBytes += entry.Payload.Length;
        if (_tailBytes > 2 * options.TailBytes)
        {
            TrimTail();
        }
    }

    /// <summary>
    /// Whether the segment may contain some of the newest entries, which are kept in memory. False if the later segments together
    /// have at least <see cref="WalOptions.TailBytes"/> bytes.
    /// </summary>
    private bool IsNearEnd(int segment)
    {
        long laterBytes = 0;
        for (int next = segment + 1; next <= Journal.Segments.Last && laterBytes < options.TailBytes; next++)
        {
            laterBytes += Journal.Segments[next].SegmentBytes;
        }

        return laterBytes < options.TailBytes;
    }

    private void TrimTail()
    {
        int dropped = 0;
        while (dropped < _tail.Count && _tailBytes > options.TailBytes)
        {
            _tailBytes -= _tail[dropped++].Payload.Length;
        }

        _tail.RemoveRange(0, dropped);
    }

    private void DropTailFrom(LogIndex index)
    {
        while (_tail.Count > 0 && _tail[^1].Index >= index)
        {
            _tailBytes -= _tail[^1].Payload.Length;
            _tail.RemoveAt(_tail.Count - 1);
        }
    }

    /// <summary>
    /// Copies the records of the last segment to a new file. The copy replaces the old file once the copy is durable. Writing to
    /// the old file instead could damage durable data during a crash.
    /// </summary>
    private SegmentWriter Rewrite(string name, int number, IFile old, SegmentReader reader)
    {
        SegmentHeader header = Journal.Segments[number];
        IFile copy = files.Create(Copy);
        copy.Allocate(header.SegmentBytes);
        byte[] buffer = new byte[Math.Min(options.CopyBytes, header.SegmentBytes)];
        for (int offset = 0; offset < header.SegmentBytes; offset += buffer.Length)
        {
            Span<byte> part = buffer.AsSpan(0, Math.Min(buffer.Length, header.SegmentBytes - offset));
            part.Clear();
            int kept = Math.Clamp(reader.End - offset, 0, part.Length);
            old.Read(offset, part[..kept]);
            copy.Write(offset, part);
        }

        RequireEqual(copy, header, reader, name);

        // Windows does not replace a file that is open.
        old.Dispose();
        copy.SyncData();
        files.Rename(Copy, name);
        files.SyncFolder();
        return new SegmentWriter(copy, header, number, reader.End, reader.LastCrc, options.WriteAheadBytes);
    }

    /// <summary>
    /// Verifies that the copy contains the records that were read. After a failed sync, the page cache may have records that the
    /// disk does not have. The kernel may drop those pages at any time, even between reading and copying.
    /// </summary>
    private void RequireEqual(IFile copy, SegmentHeader header, SegmentReader original, string name)
    {
        var reader = new SegmentReader(copy, header, options.ReadWindowBytes);
        while (reader.TryNext(out _, out _))
        {
        }

        if ((reader.End, reader.LastCrc) != (original.End, original.LastCrc))
        {
            throw new IOException($"{name} changed while it was read; the next start reads it again");
        }
    }

    /// <param name="inSegment">The number of bytes read from the current segment.</param>
    private void Report(int inSegment)
    {
        long read = _bytesRead + inSegment;
        if (progress is not null && read - _lastReport >= BytesBetweenReports)
        {
            _lastReport = read;
            progress(new RecoveryProgress(read, _bytesTotal));
        }
    }

    private StorageDamagedException Damaged(string name, in Flaw flaw) =>
        new($"{files.Description}: {name} at offset {flaw.Offset}: {flaw.What}");
}
