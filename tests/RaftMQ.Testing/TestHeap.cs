using RaftMQ.Node.Limits;

namespace RaftMQ.Testing;

/// <summary>A heap, by default of 200 MiB, whose contents the test chooses. A requested collection ends at once.</summary>
public sealed class TestHeap : IHeap
{
    public long OnePercent { get; init; } = 2 * 1024 * 1024;

    public int LivePercent { get; set; }

    public int GarbagePercent { get; set; }

    /// <summary>Memory that the heap has not returned to the system.</summary>
    public int SparePercent { get; set; }

    public long LimitBytes => 100 * OnePercent;

    public long UsedBytes => (LivePercent + GarbagePercent) * OnePercent;

    public long SpareBytes => Failure is null ? SparePercent * OnePercent : throw Failure;

    public (long Id, long LiveBytes) LastFullCollection { get; private set; }

    /// <summary>What a measurement throws, because the real one allocates.</summary>
    public Exception? Failure { get; set; }

    public void BeginCollection() => LastFullCollection = (LastFullCollection.Id + 1, LivePercent * OnePercent);
}
