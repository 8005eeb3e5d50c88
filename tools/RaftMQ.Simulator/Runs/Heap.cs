namespace RaftMQ.Simulator.Runs;

/// <summary>The managed memory in use between simulations. The memory must not grow with the number of simulations.</summary>
/// <param name="Runs">The number of simulations that had ended.</param>
internal sealed record Heap(int Runs, long Bytes)
{
    /// <summary>Forces a full garbage collection, and measures the memory that is still in use.</summary>
    public static Heap After(int runs) => new(runs, GC.GetTotalMemory(forceFullCollection: true));
}
