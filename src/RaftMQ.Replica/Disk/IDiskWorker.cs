namespace RaftMQ.Replica.Disk;

/// <summary>
/// One of the two workers of a disk. Each worker may have its own thread: they share no memory, and pass each other
/// <see cref="DiskWork"/>. After an exception, neither worker may be used again.
/// </summary>
public interface IDiskWorker
{
    /// <summary>Does all the work that waits.</summary>
    /// <param name="work">The work, in the order in which it was requested.</param>
    /// <param name="results">Receives the replies. They must be delivered in this order.</param>
    /// <exception cref="StorageDamagedException">Data on the disk has changed.</exception>
    /// <exception cref="StorageFailedException">The disk failed.</exception>
    void Do(IReadOnlyCollection<DiskWork> work, List<DiskResult> results);

    /// <summary>Does one small step of background work, such as compaction.</summary>
    /// <param name="isTick">Whether a tick (50 ms) has passed since the last call in which this parameter was true.</param>
    /// <param name="results">Receives the replies.</param>
    /// <returns>Whether there is more to do at once.</returns>
    /// <exception cref="StorageDamagedException">Data on the disk has changed.</exception>
    /// <exception cref="StorageFailedException">The disk failed.</exception>
    bool WorkInBackground(bool isTick, List<DiskResult> results);
}

/// <summary>An output of a disk worker. Exactly one of the two properties is null.</summary>
/// <param name="Input">A reply to the replica.</param>
/// <param name="Message">A message to the other worker.</param>
public readonly record struct DiskResult(ReplicaInput? Input, DiskWork? Message)
{
    public static implicit operator DiskResult(ReplicaInput input) => new(input, null);

    public static implicit operator DiskResult(DiskWork message) => new(null, message);
}
