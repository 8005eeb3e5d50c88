using RaftMQ.Storage;

namespace RaftMQ.Replica.Disk;

/// <summary>
/// One of the two workers of a disk. Each may have a thread of its own: they share no memory, and pass each other
/// <see cref="DiskWork"/>. After an exception neither may be used again.
/// </summary>
public interface IDiskWorker
{
    /// <summary>Does all the work that waits.</summary>
    /// <param name="work">The work, in order of asking.</param>
    /// <param name="results">Receives the replies. They must be delivered in this order.</param>
    /// <exception cref="StorageDamagedException">Data on the disk has changed.</exception>
    /// <exception cref="StorageFailedException">The disk failed.</exception>
    void Do(IReadOnlyCollection<DiskWork> work, List<DiskResult> results);

    /// <summary>Does a small part of the work that nobody asked for.</summary>
    /// <param name="isTick">Whether a tick (50 ms) has passed since this was last true.</param>
    /// <param name="results">Receives the replies.</param>
    /// <returns>Whether there is more to do at once.</returns>
    /// <exception cref="StorageDamagedException">Data on the disk has changed.</exception>
    /// <exception cref="StorageFailedException">The disk failed.</exception>
    bool WorkInBackground(bool isTick, List<DiskResult> results);
}

/// <summary>A reply of a disk worker. One of the two is null.</summary>
/// <param name="Input">A reply to the replica.</param>
/// <param name="Message">A message to the other worker.</param>
public readonly record struct DiskResult(ReplicaInput? Input, DiskWork? Message)
{
    /// <summary>A reply to the replica.</summary>
    public static implicit operator DiskResult(ReplicaInput input) => new(input, null);

    /// <summary>A message to the other worker.</summary>
    public static implicit operator DiskResult(DiskWork message) => new(null, message);
}
