namespace RaftMQ.Queues.Snapshots;

/// <summary>
/// The memory that a restored state may use. The trash never exceeds it: entries that do not fit stay unloaded
/// (<see cref="QueueEngine.HasUnloadedTrash"/>).
/// </summary>
/// <param name="MaxBytes">In the unit of <see cref="QueueEngine.MemoryBytes"/>.</param>
/// <param name="Refusal">Gets the size and the limits of a state that is too large, and returns the exception to throw.</param>
public sealed record StateLimit(long MaxBytes, Func<long, EngineLimits, Exception> Refusal);
