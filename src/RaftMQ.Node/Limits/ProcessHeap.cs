namespace RaftMQ.Node.Limits;

/// <summary>The measurements of a managed heap. Tests replace them.</summary>
public interface IHeap
{
    long LimitBytes { get; }

    /// <summary>The bytes in use now, including garbage.</summary>
    long UsedBytes { get; }

    /// <summary>
    /// The memory that the heap has from the system, beyond its size after the last full collection. This is free space, garbage
    /// and new objects.
    /// </summary>
    long SpareBytes { get; }

    /// <summary>The id changes with each full collection, and is 0 before the first.</summary>
    (long Id, long LiveBytes) LastFullCollection { get; }

    /// <summary>Requests a full collection, and does not wait for it.</summary>
    void BeginCollection();
}

/// <summary>The heap of this process. Only a node that owns the process may watch it.</summary>
public sealed class ProcessHeap : IHeap
{
    public long LimitBytes { get; } = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;

    public long UsedBytes => GC.GetTotalMemory(forceFullCollection: false);

    public long SpareBytes => GC.GetGCMemoryInfo().TotalCommittedBytes - LastFull().HeapSizeBytes;

    public (long Id, long LiveBytes) LastFullCollection
    {
        get
        {
            GCMemoryInfo last = LastFull();
            return (last.Index, last.PromotedBytes);
        }
    }

    /// <summary>A blocking collection of a large heap could pause the node for longer than an election timeout.</summary>
    public void BeginCollection() => GC.Collect(GC.MaxGeneration, GCCollectionMode.Forced, blocking: false);

    private static GCMemoryInfo LastFull()
    {
        GCMemoryInfo blocking = GC.GetGCMemoryInfo(GCKind.FullBlocking), background = GC.GetGCMemoryInfo(GCKind.Background);
        return blocking.Index > background.Index ? blocking : background;
    }
}
