using RaftMQ.Replica.Disk;

namespace RaftMQ.Node;

/// <summary>
/// Tells a disk thread when a moment has passed (<see cref="IDiskWorker.WorkInBackground"/>). After
/// a second without work, the thread sleeps for a second at a time, and then does the moments of
/// that second in one go. Waking up costs more than their work.
/// </summary>
/// <param name="startMs">The time, in monotonic milliseconds.</param>
internal sealed class MomentTimer(long startMs)
{
    /// <summary>The length of a moment.</summary>
    public const int MomentMs = 50;

    private const int MomentsPerSecond = 1_000 / MomentMs;

    private long _lastMs = startMs;
    private long _momentsWithoutWork;

    /// <summary>Whether the thread sleeps long. May be read from any thread.</summary>
    public bool IsIdle => Volatile.Read(ref _momentsWithoutWork) >= MomentsPerSecond;

    /// <summary>How long the thread waits for work, in milliseconds.</summary>
    public int WaitMs => !IsIdle ? MomentMs : _momentsWithoutWork % MomentsPerSecond == 0 ? MomentsPerSecond * MomentMs : 0;

    /// <summary>Call this after each wait.</summary>
    /// <param name="nowMs">The time, in monotonic milliseconds.</param>
    /// <param name="hasWork">Whether there is other work than that of a moment.</param>
    /// <returns>Whether a moment has passed.</returns>
    public bool Update(long nowMs, bool hasWork)
    {
        bool isMoment = nowMs - _lastMs >= MomentMs || (IsIdle && !hasWork);
        _lastMs = isMoment ? nowMs : _lastMs;
        Volatile.Write(ref _momentsWithoutWork, hasWork ? 0 : _momentsWithoutWork + (isMoment ? 1 : 0));
        return isMoment;
    }
}
