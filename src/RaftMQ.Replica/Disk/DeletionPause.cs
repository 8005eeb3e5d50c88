namespace RaftMQ.Replica.Disk;

/// <summary>
/// Pauses compaction after compaction has deleted a large file. Syncs of the log are blocked while the file system frees the
/// blocks of a file (measured on ext4 with discard: 15 ms for 16 MiB). Without pauses, a purge of a million messages delayed all
/// commits for 300 ms.
/// </summary>
internal sealed class DeletionPause
{
    private const long BytesBetweenPauses = 4 * 1024 * 1024;

    /// <summary>
    /// The length of a pause in ticks. The first tick may come at once, so two ticks give a pause of 50 to 100 ms.
    /// </summary>
    private const int Ticks = 2;

    private long _freedAtLastPause;
    private int _ticksLeft;

    /// <summary>Whether compaction must wait now.</summary>
    /// <param name="freedBytes">The bytes that compaction has deleted since the start.</param>
    /// <param name="isTick">Whether 50 ms have passed since the last tick.</param>
    public bool Update(long freedBytes, bool isTick)
    {
        if (freedBytes - _freedAtLastPause >= BytesBetweenPauses)
        {
            (_freedAtLastPause, _ticksLeft) = (freedBytes, Ticks);
        }
        else if (isTick && _ticksLeft > 0)
        {
            _ticksLeft--;
        }

        return _ticksLeft > 0;
    }
}
