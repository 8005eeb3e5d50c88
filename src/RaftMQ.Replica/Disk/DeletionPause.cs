namespace RaftMQ.Replica.Disk;

/// <summary>
/// Pauses compaction after it has deleted a large file. While a file system frees the blocks of a
/// file, syncs of the log wait (measured on ext4 with discard: 15 ms for 16 MiB). Without pauses, a
/// purge of a million messages delayed all commits for 300 ms.
/// </summary>
internal sealed class DeletionPause
{
    private const long BytesBetweenPauses = 4 * 1024 * 1024;

    /// <summary>The first moment may come at once, so two give a pause of 50 to 100 ms.</summary>
    private const int Moments = 2;

    private long _freedAtLastPause;
    private int _momentsLeft;

    /// <summary>Whether compaction must wait now.</summary>
    /// <param name="freedBytes">The bytes that compaction has deleted since the start.</param>
    /// <param name="isMoment">Whether 50 ms have passed since the last moment.</param>
    public bool Update(long freedBytes, bool isMoment)
    {
        if (freedBytes - _freedAtLastPause >= BytesBetweenPauses)
        {
            (_freedAtLastPause, _momentsLeft) = (freedBytes, Moments);
        }
        else if (isMoment && _momentsLeft > 0)
        {
            _momentsLeft--;
        }

        return _momentsLeft > 0;
    }
}
