namespace RaftMQ.Storage.Bodies;

/// <summary>
/// The set of live parts: the byte ranges of log entries that contain the messages of a snapshot. All other bytes of the entries
/// that the snapshot covers may be deleted once this snapshot is the oldest, because no later state needs those bytes. Adjacent
/// messages are merged into one part. A part uses 7 to 8 bytes of memory.
/// </summary>
public sealed class LiveBodies
{
    private const int PartsPerPage = 1_024;
    private const int PartsPerRead = 4_096;

    /// <summary>
    /// The pages of parts, in ascending order. An entry belongs to the last page that begins at or before the entry's index.
    /// </summary>
    private readonly List<LivePage> _pages = [];

    /// <summary>The position of the page that was used last. The next part often belongs to the same page.</summary>
    private int _latest;

    public long Count => _pages.Sum(page => (long)page.Count);

    /// <summary>The last part, or null if there is none.</summary>
    public EntryPart? Last => _pages is [.., var page] ? page[page.Count - 1] : null;

    /// <summary>Adds a message. Messages may be added in any order, and more than once.</summary>
    /// <param name="offset">Where the message begins in the payload of the entry.</param>
    public void Add(LogIndex entry, int offset, int length)
    {
        var part = new EntryPart(entry, offset, length);
        Invariant.Require(part.IsPossible, "a message is in an entry");
        _latest = PositionFor(entry);
        LivePage page = _pages[_latest];
        page.Add(part);
        if (page.Count > PartsPerPage && page.Split() is { } next)
        {
            _pages.Insert(_latest + 1, next);
        }
    }

    /// <summary>
    /// Replaces each page by the equal page of another list, so that an old backlog is in memory once. Add nothing to either list
    /// afterwards.
    /// </summary>
    public void ShareWith(LiveBodies other)
    {
        for (int at = 0; at < _pages.Count; at++)
        {
            int found = other.PositionOf(new LogIndex(_pages[at].First));
            if (found >= 0 && other._pages[found].HasSameParts(_pages[at]))
            {
                _pages[at] = other._pages[found];
            }
        }
    }

    /// <summary>Returns how many bytes the parts in a range of entries would need in a body file.</summary>
    public long BytesIn(LogIndex first, LogIndex last) =>
        In(first, last).Sum(part => (long)WriteAheadLog.SpaceFor(part.Length));

    /// <summary>Returns the parts of a range of entries, ascending.</summary>
    public IEnumerable<EntryPart> In(LogIndex first, LogIndex last)
    {
        for (int number = Math.Max(0, PositionOf(first)); number < _pages.Count; number++)
        {
            LivePage page = _pages[number];
            for (int at = page.PositionOf(first); at < page.Count; at++)
            {
                EntryPart part = page[at];
                if (part.Entry > last)
                {
                    yield break;
                }

                yield return part;
            }
        }
    }

    /// <summary>Reads the parts of a range of entries in steps.</summary>
    /// <param name="stepBytes">The approximate number of bytes to read from the disk per step.</param>
    /// <returns>For each step, the parts with their bytes.</returns>
    public IEnumerable<IEnumerable<(EntryPart Part, ReadOnlyMemory<byte> Bytes)>> Read(
        LogIndex first, LogIndex last, int stepBytes, PartReader read)
    {
        var found = new List<ReadOnlyMemory<byte>>();
        foreach (EntryPart[] parts in In(first, last).Chunk(PartsPerRead))
        {
            for (int done = 0; done < parts.Length; done += found.Count)
            {
                found.Clear();
                var wanted = new ArraySegment<EntryPart>(parts, done, parts.Length - done);
                read(wanted, found, stepBytes);
                Invariant.Require(found.Count > 0, "each step reads at least one part");
                yield return wanted.Zip(found);
            }
        }
    }

    /// <summary>Returns the position of the page to which an entry belongs. Creates the page if necessary.</summary>
    private int PositionFor(LogIndex entry)
    {
        ulong index = entry.Value;
        bool isInLatest = _latest < _pages.Count && _pages[_latest].First <= index
            && (_latest + 1 == _pages.Count || index < _pages[_latest + 1].First);
        int at = isInLatest ? _latest : PositionOf(entry);
        ulong first = index - (index % (ulong)LivePage.MaxEntries);
        if (at < 0 || _pages[at].First < first)
        {
            at++;
            _pages.Insert(at, new LivePage(first));
        }

        return at;
    }

    /// <summary>Returns the position of the last page that begins at or before an index, or -1.</summary>
    private int PositionOf(LogIndex index) => _pages.LastAtOrBefore(index, page => new LogIndex(page.First));
}
