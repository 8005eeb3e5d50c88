using System.Runtime.CompilerServices;
using RaftMQ.Queues;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Snapshots;
using RaftMQ.Replica.Capacity;
using RaftMQ.Simulation.Invariants;

namespace RaftMQ.Simulator.Search;

/// <summary>A real cost divided by its estimate.</summary>
internal enum Ratio
{
    /// <summary>The live heap for each counted byte of memory.</summary>
    Heap,

    /// <summary>The disk that a virtual host occupies or reserves, for each byte that its share of the disk counts.</summary>
    Disk,

    /// <summary>The disk that is reserved for a snapshot, for each counted byte of memory, which apply limits.</summary>
    Reserve,

    /// <summary>The bytes of the leader's own entries, for each byte that the tenant has sent and each counted step.</summary>
    Log,

    /// <summary>The processor time for each counted step of 50 ns, in the worst part of the sequence.</summary>
    Time,
}

/// <summary>A sequence that was executed in a new engine, with its ratios.</summary>
/// <param name="MainStep">The step that has added the most counted memory.</param>
/// <param name="IsSuspect">Whether the heap is too large for the estimate, but may consist of pools and caches.</param>
internal sealed record Trial(IReadOnlyList<Step> Steps, Step MainStep, bool IsSuspect, IReadOnlyDictionary<Ratio, double> Ratios)
{
    /// <summary>The highest ratio of bytes that is no defect.</summary>
    public const double MaxRatioOfBytes = 2;

    /// <summary>Nobody pays for the 6 MiB of pooled pages and cached routes. So they are allowed in addition.</summary>
    private const double FreeMemoryBytes = 6 * 1024 * 1024 / MaxRatioOfBytes;

    /// <summary>Added to the other estimates, so that the fixed costs of a tiny state are no finding.</summary>
    private const double FreeDiskBytes = 64 * 1024;

    private const double FreeSteps = 200_000;
    private const double StepNs = 50;

    /// <inheritdoc cref="MeasuredEngine.Broken"/>
    public required IReadOnlyDictionary<PromiseKind, string> Broken { get; init; }

    /// <summary>Executes a sequence only to check the promises.</summary>
    public static IReadOnlyDictionary<PromiseKind, string> BrokenBy(IReadOnlyList<Step> steps, ClusterFeatures features) =>
        Execute(steps, features).Broken;

    /// <summary>Measures the heap of the whole process, so no other thread may allocate meanwhile.</summary>
    public static Trial Of(IReadOnlyList<Step> steps)
    {
        long before = LiveBytes();
        (QueueEngine engine, double time, double log, Step mainStep, IReadOnlyDictionary<PromiseKind, string> broken) =
            Execute(steps, ClusterFeatures.Newest);
        long snapshotBytes = SnapshotBytesOf(engine);
        long heapBytes = LiveBytes() - before;

        // A node keeps two snapshots, and space for a third.
        long reserveBytes = DiskShare.ReserveFor(engine);
        long diskBytes = engine.MessageBytes + (2 * snapshotBytes) + reserveBytes;

        // The trash counts against no limit of the virtual host. It has estimates and limits of its own.
        Queues.Trash.TrashUse trash = engine.TrashUseOf(Tenant.VirtualHost);
        long memoryBytes = engine.Used(Tenant.VirtualHost, Resource.MemoryBytes) + trash.MemoryBytes;
        long countedDiskBytes = DiskShare.UsedBy(engine, Tenant.VirtualHost) + trash.DiskBytes;
        bool isSuspect = heapBytes > MaxRatioOfBytes * (memoryBytes + (FreeMemoryBytes / 16));
        return new Trial(steps, mainStep, isSuspect, new Dictionary<Ratio, double>
        {
            [Ratio.Heap] = Math.Round(heapBytes / (memoryBytes + FreeMemoryBytes), 2),
            [Ratio.Disk] = Math.Round(diskBytes / (countedDiskBytes + FreeDiskBytes), 2),
            [Ratio.Reserve] = Math.Round(reserveBytes / (memoryBytes + FreeDiskBytes), 2),
            [Ratio.Log] = Math.Round(log, 2),
            [Ratio.Time] = Math.Round(time, 2),
        })
        {
            Broken = broken,
        };
    }

    /// <summary>The time depends on the machine and its load, so it is never a failure.</summary>
    public bool Exceeds(Ratio ratio) => ratio != Ratio.Time && Ratios[ratio] > MaxRatioOfBytes;

    /// <summary>Not inlined, so that only the engine is alive afterwards.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private static Execution Execute(IReadOnlyList<Step> steps, ClusterFeatures features)
    {
        var engine = new MeasuredEngine(features);
        var tenant = new Tenant(engine);
        (double timeRatio, Step mainStep, long mostAdded) = (0, steps[0], 0);
        foreach (Step step in steps.TakeWhile(_ => !engine.IsSpent))
        {
            (TimeSpan time, long counted, long bytes) = (engine.ProcessorTime, engine.CountedSteps, engine.Engine.MemoryBytes);
            tenant.Execute(step);
            long added = engine.Engine.MemoryBytes - bytes;
            (mainStep, mostAdded) = added > mostAdded ? (step, added) : (mainStep, mostAdded);
            double countedNs = (engine.CountedSteps - counted + FreeSteps) * StepNs;
            timeRatio = Math.Max(timeRatio, (engine.ProcessorTime - time).TotalNanoseconds / countedNs);
        }

        engine.Capture();
        double logRatio = engine.LeaderBytes / (engine.SentBytes + engine.CountedSteps + FreeDiskBytes);
        return new Execution(engine.Engine, timeRatio, logRatio, mainStep, engine.Broken);
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static long SnapshotBytesOf(QueueEngine engine)
    {
        using EngineSnapshot snapshot = engine.Capture();
        return snapshot.Encode(chunkBytes: 64 * 1024).Sum(chunk => (long)chunk.Length);
    }

    private static long LiveBytes()
    {
        GC.Collect();
        return GC.GetGCMemoryInfo(GCKind.FullBlocking).PromotedBytes;
    }

    private sealed record Execution(
        QueueEngine Engine, double TimeRatio, double LogRatio, Step MainStep, IReadOnlyDictionary<PromiseKind, string> Broken);
}
