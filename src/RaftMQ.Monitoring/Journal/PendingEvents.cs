namespace RaftMQ.Monitoring.Journal;

/// <summary>What the <see cref="JournalIntake"/> has collected for one write to the <see cref="JournalFolder"/>.</summary>
internal sealed class PendingEvents
{
    /// <summary>Set if the journal must forget all that it has: the date of its new first entry.</summary>
    public long? BeginsAnewAtMs { get; init; }

    public JournalPosition Position { get; set; }

    public Dictionary<uint, PendingHost> Hosts { get; } = [];

    public List<uint> DeletedHosts { get; } = [];

    public List<Gap> Gaps { get; } = [];

    public long Bytes { get; set; }
}

/// <summary>The pending events of one virtual host.</summary>
internal sealed class PendingHost
{
    public PendingSection[] Sections { get; } = [new(), new(), new()];

    /// <summary>One event for each series of losses that came too fast. The other losses are its repeats.</summary>
    public Dictionary<EventSeries, JournalEvent> Summaries { get; } = [];

    public long Bytes { get; set; }

    public PendingSection this[JournalSection section] => Sections[(int)section];
}

/// <summary>Encoded events, and the time in which events were left out. All times are dates in milliseconds.</summary>
internal sealed class PendingSection
{
    /// <summary>A block stays out of the large object heap, and damage costs at most this much.</summary>
    private const int BlockBytes = 48 * 1024;

    public List<ArrayBufferWriter<byte>> Blocks { get; } = [];

    public (long FromMs, long ToMs)? Recorded { get; private set; }

    public (long FromMs, long ToMs)? Skipped { get; private set; }

    /// <returns>The size of the record.</returns>
    public int Add(JournalEvent happened)
    {
        if (Blocks is [] or [.., { WrittenCount: >= BlockBytes }])
        {
            Blocks.Add(Blocks is [] ? new() : new(BlockBytes + (BlockBytes / 4)));
        }

        int before = Blocks[^1].WrittenCount;
        EventFormat.Write(happened, Blocks[^1]);
        Recorded = Including(Recorded, happened.TimeMs);
        return Blocks[^1].WrittenCount - before;
    }

    public void Skip(long timeMs) => Skipped = Including(Skipped, timeMs);

    private static (long, long) Including((long FromMs, long ToMs)? span, long timeMs) =>
        (Math.Min(span?.FromMs ?? timeMs, timeMs), Math.Max(span?.ToMs ?? timeMs, timeMs));
}
