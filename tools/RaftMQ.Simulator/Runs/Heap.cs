namespace RaftMQ.Simulator.Runs;

/// <summary>
/// The managed memory in use while no run is active. It must not grow with the number of runs.
/// </summary>
/// <param name="Runs">How many runs had ended.</param>
/// <param name="Bytes">The memory in bytes.</param>
internal sealed record Heap(int Runs, long Bytes)
{
    /// <summary>Collects the garbage and measures the rest.</summary>
    public static Heap After(int runs) => new(runs, GC.GetTotalMemory(forceFullCollection: true));
}
