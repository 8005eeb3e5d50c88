namespace RaftMQ.Queues.Messages;

/// <summary>
/// The origins of the messages of a queue, by position. Consecutive messages with equal origins form a group. A group shares one
/// origin object, whose memory counts once. Snapshots keep the groups, so every node counts the same memory.
/// </summary>
internal sealed class OriginPages(EngineMemory memory, VirtualHostState host, uint queue)
{
    // The pages contain references, which cannot be hashed as bytes. So this class keeps the hash itself.
    private readonly SortedPages<ulong, Reference> _pages = new(memory.Origins, seed: 0);
    private long _memoryBytes;
    private long _snapshotBytes;
    private ulong _lastGroup;

    public ulong Hash { get; private set; }

    public long MemoryBytes => _memoryBytes;

    /// <summary>Null until a message of the queue has had a key.</summary>
    public KeyIndex? Keys { get; private set; }

    /// <summary>Whether a message has a key. This is known also if the pages store no items.</summary>
    public bool HasKeys => Keys is { IsEmpty: false } || (Keys is not null && !memory.Origins.StoresItems);

    /// <summary>
    /// Adds a message to the group of its neighbour, or begins a new group. A message that returns from the trash, or gets
    /// notes, may lie in the middle of its former group. If its origin differs now, it splits that group.
    /// </summary>
    /// <param name="joinsAcrossGaps">Whether the message may join a group that does not reach its position.</param>
    public void Add(ulong position, Origin origin, bool joinsAcrossGaps = false)
    {
        bool hasBefore = _pages.TryGetBefore(position, out ulong previous, out Reference before);
        bool isNeighbour = hasBefore && (joinsAcrossGaps || previous == position - 1 || HasLaterMember(before, position));
        if (isNeighbour && before.Origin.Equals(origin))
        {
            Add(position, before with { BeginsPart = false }, beginsGroup: false);
            return;
        }

        if (hasBefore && HasLaterMember(before, position))
        {
            BeginPartAfter(position);
            CountSize(before.Origin.MemoryBytes, before.Origin.Encoded.Length);
        }

        Add(position, new Reference(origin, ++_lastGroup), beginsGroup: true);
    }

    /// <summary>Gives a message another origin, or its first one.</summary>
    public void Replace(ulong position, Origin origin)
    {
        if (_pages.TryGet(position, out _))
        {
            Remove(position);
        }

        Add(position, origin);
    }

    /// <summary>An upper bound for the memory that <see cref="Replace"/> adds, in bytes. It may be negative.</summary>
    public long BytesOfReplacing(ulong position, Origin origin)
    {
        if (!_pages.TryGet(position, out Reference old))
        {
            bool splits = _pages.TryGetBefore(position, out _, out Reference before) && HasLaterMember(before, position);
            return origin.ReferenceBytes + origin.MemoryBytes + (splits ? before.Origin.MemoryBytes : 0);
        }

        // The old group ends if the message is its only member, and becomes two groups if the message is in its middle.
        int groups = (HasEarlierMember(old, position) ? 1 : 0) + (HasLaterMember(old, position + 1) ? 1 : 0);
        return origin.MemoryBytes + ((groups - 1L) * old.Origin.MemoryBytes);
    }

    /// <summary>The memory that is freed if these messages leave. A group counts only if all its members leave.</summary>
    /// <param name="items">Sorted by position.</param>
    public long BytesFreedBy(ReadOnlySpan<BlockItem> items)
    {
        long bytes = 0;

        // The next member of a group whose earlier members all leave; 0 if there is none.
        ulong nextOfLeavingGroup = 0;
        foreach ((ulong position, _, Origin? origin) in items)
        {
            if (origin is null)
            {
                continue;
            }

            _pages.TryGet(position, out Reference member);
            bool earlierLeave = position == nextOfLeavingGroup || !HasEarlierMember(member, position);
            bool hasLater = _pages.TryGetFrom(position + 1, out ulong place, out Reference next) && next.Continues(member);
            bytes += origin.ReferenceBytes + (earlierLeave && !hasLater ? origin.MemoryBytes : 0);
            nextOfLeavingGroup = earlierLeave && hasLater ? place : 0;
        }

        return bytes;
    }

    /// <summary>Adds the next origin of a snapshot, which says where the groups begin.</summary>
    public void Append(ulong position, Origin origin, bool beginsGroup) =>
        Add(position, new Reference(origin, beginsGroup ? ++_lastGroup : _lastGroup), beginsGroup);

    public void Remove(ulong position)
    {
        Reference removed = _pages.Remove(position);
        Origin origin = removed.Origin;
        bool hasLater = HasLaterMember(removed, position);
        if (hasLater && removed.BeginsPart)
        {
            BeginPartAfter(position);
        }

        Count(origin, endsGroup: !hasLater && !HasEarlierMember(removed, position), -1);
        if (!origin.LastValue.Key.IsEmpty)
        {
            Keys!.Remove(origin.LastValue.Key, position);
        }

        Hash -= HashOf(position, origin);
    }

    /// <inheritdoc cref="QueueMessages.MoveTo"/>
    public void MoveTo(VirtualHostState other)
    {
        host.CountSize(-_memoryBytes, -_snapshotBytes);
        host = other;
        host.CountSize(_memoryBytes, _snapshotBytes);
    }

    public Origin? Find(ulong position) => _pages.TryGet(position, out Reference found) ? found.Origin : null;

    public void Clear()
    {
        _pages.Clear();
        Keys = null;
        host.CountSize(-_memoryBytes, -_snapshotBytes);
        (_memoryBytes, _snapshotBytes, Hash) = (0, 0, 0);
    }

    public CapturedPages<ulong, Reference> Capture() => _pages.Capture();

    public void Borrow(CapturedPages<ulong, Reference> pages) => _pages.Borrow(pages);

    public ulong ComputeHash()
    {
        ulong sum = 0;
        foreach ((ulong position, Reference reference) in Capture().Items())
        {
            sum += HashOf(position, reference.Origin);
        }

        return sum;
    }

    private void Add(ulong position, Reference reference, bool beginsGroup)
    {
        Origin origin = reference.Origin;
        _pages.Add(position, reference);
        Count(origin, endsGroup: beginsGroup, 1);
        if (!origin.LastValue.Key.IsEmpty)
        {
            Keys ??= new KeyIndex();
            if (memory.Origins.StoresItems)
            {
                Keys.Add(origin.LastValue.Key, position);
            }
        }

        Hash += HashOf(position, origin);
    }

    /// <summary>No other message lies between the members of a group, so only the next message can be one.</summary>
    private bool HasLaterMember(Reference member, ulong from) =>
        _pages.TryGetFrom(from, out _, out Reference next) && next.Continues(member);

    private bool HasEarlierMember(Reference member, ulong position) =>
        _pages.TryGetBefore(position, out _, out Reference before) && member.Continues(before);

    /// <summary>Lets the next message after a free position begin a group.</summary>
    private void BeginPartAfter(ulong position)
    {
        _pages.TryGetFrom(position, out ulong place, out Reference next);
        _pages.Replace(place, next with { BeginsPart = true });
    }

    /// <param name="endsGroup">Whether the message begins or ends its group.</param>
    private void Count(Origin origin, bool endsGroup, int sign)
    {
        Origin? ofGroup = endsGroup ? origin : null;
        CountSize(
            sign * (origin.ReferenceBytes + (ofGroup?.MemoryBytes ?? 0)),
            sign * (SnapshotSize.OriginReference + (ofGroup?.Encoded.Length ?? 0)));
    }

    private void CountSize(int memoryBytes, int snapshotBytes)
    {
        _memoryBytes += memoryBytes;
        _snapshotBytes += snapshotBytes;
        host.CountSize(memoryBytes, snapshotBytes);
    }

    private ulong HashOf(ulong position, Origin origin) =>
        RecordHash.Of(HashSeeds.Of(HashSeeds.Origin, queue), position, origin.Hash);

    /// <summary>The origin of one message.</summary>
    /// <param name="Origin">The object that all messages of the group share.</param>
    /// <param name="Bits">The number that tells the groups of a queue apart, and one flag. They are not replicated.</param>
    internal readonly record struct Reference(Origin Origin, ulong Bits) : IPageValue
    {
        private const ulong PartBit = 1UL << 63;

        /// <summary>
        /// Whether a split has made the message the first of a group. That group keeps the number of the whole, so a split
        /// takes constant time.
        /// </summary>
        public bool BeginsPart
        {
            get => (Bits & PartBit) != 0;
            init => Bits = value ? Bits | PartBit : Bits & ~PartBit;
        }

        public uint Bytes => 0;

        /// <summary>Whether the message is in the group of the message before it.</summary>
        public bool Continues(Reference previous) => Bits == (previous.Bits & ~PartBit);
    }
}
