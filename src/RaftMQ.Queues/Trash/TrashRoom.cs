namespace RaftMQ.Queues.Trash;

/// <summary>Decides whether the trash is too large, and which entry gives way (src/RaftMQ.Queues/README.md#trash).</summary>
internal static class TrashRoom
{
    /// <summary>
    /// The maximum number of entries in the cluster that still have their queue. It is small enough for one request to erase them
    /// all.
    /// </summary>
    public const int MaxKeptEntries = 10_000;

    /// <summary>
    /// The resource of which the trash uses too much, and how much it may use. Null if it is within its limits.
    /// </summary>
    public static (TrashResource Resource, long Room)? ShortageOf(EngineState state)
    {
        TrashUse use = state.Trash.Use;
        if (use.Entries == 0)
        {
            return null;
        }

        if (SpareMemoryBytes(state) is var memoryBytes && use.MemoryBytes > memoryBytes)
        {
            return (TrashResource.Memory, memoryBytes);
        }

        if (use.DiskBytes > state.Limits.MaxTrashBytes)
        {
            return (TrashResource.Disk, state.Limits.MaxTrashBytes);
        }

        int entries = state.Limits.TrashMs == 0 ? 0 : MaxKeptEntries;
        return use.Entries > entries ? (TrashResource.Entries, entries) : null;
    }

    /// <summary>The memory that the state can gain before the trash must evict.</summary>
    public static long FreeMemoryBytes(EngineState state) =>
        state.Trash.Use is { Entries: > 0 } use ? SpareMemoryBytes(state) - use.MemoryBytes : EngineLimits.Highest;

    /// <summary>Refuses memory that would make the trash evict. Publishes and new entries do not ask.</summary>
    public static RequestResult Check(EngineState state, long bytes) => bytes <= FreeMemoryBytes(state) ? default : new()
    {
        Refusal = Refusal.LimitReached,
        Resource = Resource.MemoryBytes,
        Scope = LimitScope.Trash,
        Limit = state.MemoryLimit,
    };

    /// <summary>False if an entry of this size would not fit even into an empty trash.</summary>
    public static bool MayFit(EngineState state, long diskBytes) =>
        diskBytes < state.Limits.MaxTrashBytes && SpareMemoryBytes(state) > 0;

    /// <summary>
    /// The virtual host that uses most of the scarce resource loses the first entry of its <see cref="EvictionOrder"/>. So one
    /// virtual host cannot take the share of another. Routine drops go before that entry, unless it has to go anyway, or is
    /// empty.
    /// </summary>
    public static TrashEntry NextToEvict(EngineState state, RequestScope scope, (TrashResource Resource, long Room) shortage)
    {
        TrashTable trash = state.Trash;
        TrashResource scarce = shortage.Resource;
        scope.Work += trash.HostCount * Work.Comparison;
        HostTrash largest = trash.Hosts.Where(host => host.Kept.Count > 0).MaxBy(host => UseOf(host, scarce))!;
        if (!state.Features.EvictsByGain)
        {
            return NextInVersion3(trash, scope, largest);
        }

        trash.UpdateEvictionOrder();
        if (largest.Order.First(scarce) is not { } first)
        {
            return trash.Find(largest.Routine.Min)!;
        }

        HostTrash ofRoutine = trash.Hosts.MaxBy(host => host.Order.OfRoutine(scarce))!;
        bool isEmpty = scarce == TrashResource.Entries && largest.Order.MessagesOf(first) == 0;
        bool goesAnyway = trash.Hosts.Sum(host => host.Order.OfOthers(scarce)) > shortage.Room;
        return trash.Find(isEmpty || goesAnyway || ofRoutine.Routine.Count == 0 ? first : ofRoutine.Routine.Min)!;
    }

    /// <summary>The ceiling of the memory that leaves at most this much to the trash.</summary>
    public static long CeilingThatLeaves(EngineState state, long trashBytes) => (state.MemoryBytes + trashBytes) / 3 * 4;

    private static long UseOf(HostTrash host, TrashResource resource) => resource switch
    {
        TrashResource.Memory => host.Use.MemoryBytes,
        TrashResource.Disk => host.Use.DiskBytes,
        _ => host.Use.Entries,
    };

    /// <summary>The last quarter of the memory stays free, so that publishers never wait for an eviction.</summary>
    private static long SpareMemoryBytes(EngineState state) => (state.MemoryLimit / 4 * 3) - state.MemoryBytes;

    /// <summary>The oldest entry; if entries are too many, the smallest of the 64 oldest.</summary>
    private static TrashEntry NextInVersion3(TrashTable trash, RequestScope scope, HostTrash largest)
    {
        int compared = trash.Use.Entries > MaxKeptEntries ? 64 : 1;
        scope.Work += compared * Work.Comparison;
        return largest.Kept.Take(compared).Select(id => trash.Find(id)!).MinBy(each => each.Queue!.Messages.Count)!;
    }
}
