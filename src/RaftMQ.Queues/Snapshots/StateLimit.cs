namespace RaftMQ.Queues.Snapshots;

/// <summary>
/// The memory that the state of a process may use. The trash of a restored state never exceeds it: entries that do not fit stay
/// unloaded (<see cref="QueueEngine.HasUnloadedTrash"/>).
/// </summary>
/// <param name="MaxBytes">In the unit of <see cref="QueueEngine.MemoryBytes"/>.</param>
/// <param name="MaxBytesAfterPacking">
/// A higher limit for a state that the packing of cluster version 4 has taken beyond the cluster's own limit. The process has to
/// get through that state, because the raise to version 5 makes it small again.
/// </param>
/// <param name="Refusal">Gets the size and the limits of a state that is too large, and returns the exception to throw.</param>
public sealed record StateLimit(long MaxBytes, long MaxBytesAfterPacking, Func<long, EngineLimits, Exception> Refusal)
{
    public bool Allows(long bytes, EngineLimits limits, ClusterFeatures features)
    {
        bool isAfterPacking = features is { PacksMessages: true, PacksOnlyWithGain: false } && limits.MaxMemoryBytes <= MaxBytes;
        return bytes <= MaxBytes || (isAfterPacking && bytes <= MaxBytesAfterPacking);
    }
}
