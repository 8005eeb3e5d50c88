namespace RaftMQ.Storage.Bodies;

/// <summary>
/// The live parts of consecutive entries (<see cref="LiveBodies"/>), in ascending order. All parts of an entry are in the same
/// page.
/// </summary>
internal sealed class LivePage(ulong first)
{
    private LivePart[] _parts = [];

    /// <summary>The maximum number of consecutive entries that one page can span.</summary>
    public static int MaxEntries => LivePart.MaxEntries;

    public ulong First { get; } = first;

    public int Count { get; private set; }

    public EntryPart this[int at]
    {
        get
        {
            LivePart part = _parts[at];
            return new EntryPart(new LogIndex(First + (ulong)part.Entry), part.Offset, part.End - part.Offset);
        }
    }

    /// <summary>Adds a part, and merges it with nearby parts.</summary>
    public void Add(in EntryPart part)
    {
        var added = new LivePart((int)(part.Entry.Value - First), part.Offset, part.End);
        int from = Count > 0 && IsBefore(_parts[Count - 1], added.Entry, added.Offset) ? Count
            : PositionOf(added.Entry, added.Offset);
        if (from > 0 && _parts[from - 1].IsCloseTo(added))
        {
            from--;
        }

        int to = from;
        while (to < Count && _parts[to].IsCloseTo(added))
        {
            added = added.With(_parts[to]);
            to++;
        }

        Replace(from, to, added);
    }

    public bool HasSameParts(LivePage other) => First == other.First
        && MemoryMarshal.AsBytes(_parts.AsSpan(0, Count))
            .SequenceEqual(MemoryMarshal.AsBytes(other._parts.AsSpan(0, other.Count)));

    /// <summary>Returns the position of the first part at or after this entry.</summary>
    public int PositionOf(LogIndex entry) =>
        entry.Value <= First ? 0
        : entry.Value - First >= (ulong)MaxEntries ? Count
        : PositionOf((int)(entry.Value - First), 0);

    /// <summary>
    /// Moves about half of the parts to a new page that follows this page, and returns the new page. Returns null if most parts
    /// belong to the first entry, because the parts of one entry must stay in the same page.
    /// </summary>
    public LivePage? Split()
    {
        int at = PositionOf(_parts[Count / 2].Entry, 0);
        if (at == 0)
        {
            return null;
        }

        int distance = _parts[at].Entry;
        var next = new LivePage(First + (ulong)distance)
        {
            _parts = Array.ConvertAll(
                _parts[at..Count], part => new LivePart(part.Entry - distance, part.Offset, part.End)),
            Count = Count - at,
        };
        Count = at;
        Array.Resize(ref _parts, at);
        return next;
    }

    private int PositionOf(int entry, int offset)
    {
        int low = 0;
        int high = Count;
        while (low < high)
        {
            int middle = (low + high) / 2;
            (low, high) = IsBefore(_parts[middle], entry, offset) ? (middle + 1, high) : (low, middle);
        }

        return low;
    }

    private static bool IsBefore(in LivePart part, int entry, int offset) =>
        part.Entry < entry || (part.Entry == entry && part.Offset < offset);

    /// <summary>
    /// Replaces the parts at positions <paramref name="from"/> to <paramref name="to"/> (exclusive) with one part.
    /// </summary>
    private void Replace(int from, int to, in LivePart part)
    {
        int count = Count + 1 - (to - from);
        if (count > _parts.Length)
        {
            // Grow in small steps, so that little memory is unused.
            Array.Resize(ref _parts, count + Math.Max(3, count / 8));
        }

        _parts.AsSpan(to, Count - to).CopyTo(_parts.AsSpan(from + 1));
        _parts[from] = part;
        Count = count;
    }
}
