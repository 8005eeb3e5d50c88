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
    /// <summary>Damage costs at most one block. The first block is small, because most virtual hosts are quiet.</summary>
    private const int BlockBytes = 64 * 1024;

    private readonly List<ArraySegment<byte>> _blocks = [];

    public (long FromMs, long ToMs)? Recorded { get; private set; }

    public (long FromMs, long ToMs)? Skipped { get; private set; }

    /// <returns>The size of the record.</returns>
    public int Add(JournalEvent happened)
    {
        int maxBytes = EventFormat.MaxBytesOf(happened);
        if (_blocks is not [.., var last] || last.Count + maxBytes > last.Array!.Length)
        {
            _blocks.Add(new(ArrayPool<byte>.Shared.Rent(_blocks is [] ? 2 * maxBytes : BlockBytes), 0, 0));
        }

        ArraySegment<byte> block = _blocks[^1];
        int bytes = EventFormat.Write(happened, block.Array.AsSpan(block.Count));
        _blocks[^1] = new(block.Array!, 0, block.Count + bytes);
        Recorded = Including(Recorded, happened.TimeMs);
        return bytes;
    }

    /// <summary>Passes the content of each block to a function, and then frees all blocks, even after an exception.</summary>
    public void Drain(Action<ReadOnlySpan<byte>> write)
    {
        try
        {
            _blocks.ForEach(block => write(block));
        }
        finally
        {
            _blocks.ForEach(block => ArrayPool<byte>.Shared.Return(block.Array!));
            _blocks.Clear();
        }
    }

    public void Skip(long timeMs) => Skipped = Including(Skipped, timeMs);

    private static (long, long) Including((long FromMs, long ToMs)? span, long timeMs) =>
        (Math.Min(span?.FromMs ?? timeMs, timeMs), Math.Max(span?.ToMs ?? timeMs, timeMs));
}
