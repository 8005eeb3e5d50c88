namespace RaftMQ.Queues.Mqtt;

/// <summary>The progress of copying the retained messages to one new subscription of an MQTT session.</summary>
/// <param name="Filter">The <see cref="SessionFilter.Text"/> of the subscription.</param>
/// <param name="Source">The id of the queue of retained messages. A later queue of that name numbers its messages anew.</param>
/// <param name="Below">A retained message with this sequence number or a later one is newer than the subscription.</param>
/// <param name="NextSequence">The sequence number of the next copy in the session.</param>
/// <param name="EndSequence">The first sequence number of the session that is not reserved for the copies.</param>
internal sealed record RetainedScan(Utf8Text Filter, uint Source, ulong Below, ulong NextSequence, ulong EndSequence)
{
    /// <summary>The first topic that the scan has not passed; empty at the beginning.</summary>
    public Utf8Text From { get; init; }

    /// <summary>
    /// Whether the scan was imported from another cluster. Such a scan copies nothing until it is started again here.
    /// </summary>
    public bool IsImported => Source == 0;

    /// <summary>Counts the longest <see cref="From"/>, so that a scan never grows.</summary>
    public static int MemoryBytesOf(Utf8Text filter) => Footprint.RetainedScan + filter.Bytes.Length + QueueName.MaxBytes;

    /// <inheritdoc cref="MemoryBytesOf"/>
    public static int SnapshotBytesOf(Utf8Text filter) => SnapshotSize.RetainedScan + filter.Bytes.Length + QueueName.MaxBytes;

    public static RetainedScan Read(ref PayloadReader reader) =>
        new(reader.Text().Copy(), reader.SmallNumber(), reader.UInt64(), reader.UInt64(), reader.UInt64())
        {
            From = reader.Text().Copy(),
        };

    public void Write(PayloadWriter writer)
    {
        writer.Text(Filter);
        writer.Number(Source);
        writer.UInt64(Below);
        writer.UInt64(NextSequence);
        writer.UInt64(EndSequence);
        writer.Text(From);
    }
}

/// <summary>The unfinished scans of a session, at most one for each filter. Immutable, so a snapshot needs no copy.</summary>
internal sealed record RetainedScans
{
    private static readonly Comparer<RetainedScan> ByAge =
        Comparer<RetainedScan>.Create((one, other) => one.EndSequence.CompareTo(other.EndSequence));

    public static RetainedScans None { get; } = new();

    /// <summary>The oldest first.</summary>
    public ImmutableSortedSet<RetainedScan> InOrder { get; private init; } = ImmutableSortedSet.Create<RetainedScan>(ByAge);

    public ulong Hash { get; private init; }

    public long MemoryBytes { get; private init; }

    public long SnapshotBytes { get; private init; }

    /// <summary>The oldest scan; null if there is none.</summary>
    public RetainedScan? First => InOrder.Min;

    private ImmutableDictionary<Utf8Text, RetainedScan> ByFilter { get; init; } = [];

    public RetainedScan? Find(Utf8Text filter) => ByFilter.TryGetValue(filter, out RetainedScan? scan) ? scan : null;

    /// <summary>Adds a scan, or replaces the one with the same filter.</summary>
    /// <param name="queue">The id of the session's queue, for the hash.</param>
    public RetainedScans With(uint queue, RetainedScan scan)
    {
        RetainedScans others = Without(queue, scan.Filter);
        return others.Counted(queue, scan, 1) with
        {
            InOrder = others.InOrder.Add(scan),
            ByFilter = others.ByFilter.Add(scan.Filter, scan),
        };
    }

    /// <inheritdoc cref="With" path="/param"/>
    public RetainedScans Without(uint queue, Utf8Text filter) => Find(filter) switch
    {
        null => this,
        _ when InOrder.Count == 1 => None,
        var scan => Counted(queue, scan, -1) with { InOrder = InOrder.Remove(scan), ByFilter = ByFilter.Remove(filter) },
    };

    private RetainedScans Counted(uint queue, RetainedScan scan, int sign)
    {
        var writer = new PayloadWriter();
        scan.Write(writer);
        ulong hash = RecordHash.OfBytes(HashSeeds.Of(HashSeeds.RetainedScan, queue), writer.Written.Span);
        return this with
        {
            Hash = sign > 0 ? Hash + hash : Hash - hash,
            MemoryBytes = MemoryBytes + (sign * RetainedScan.MemoryBytesOf(scan.Filter)),
            SnapshotBytes = SnapshotBytes + (sign * RetainedScan.SnapshotBytesOf(scan.Filter)),
        };
    }
}
