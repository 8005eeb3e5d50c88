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

    private const int IdleMs = 1_000;

    private long _lastMs = startMs;
    private long _lastWorkMs = startMs;
    private int _momentsOwed;
    private volatile bool _isIdle;

    /// <summary>Whether the thread sleeps long. May be read from any thread.</summary>
    public bool IsIdle => _isIdle;

    /// <summary>How long the thread waits for work, in milliseconds.</summary>
    public int WaitMs => _momentsOwed > 0 ? 0 : _isIdle ? IdleMs : MomentMs;

    /// <summary>Call this after each wait.</summary>
    /// <param name="nowMs">The time, in monotonic milliseconds.</param>
    /// <param name="hasWork">Whether there is other work than that of a moment.</param>
    /// <returns>Whether a moment has passed.</returns>
    public bool Update(long nowMs, bool hasWork)
    {
        if (_momentsOwed == 0 && nowMs - _lastMs >= MomentMs)
        {
            _momentsOwed = _isIdle ? IdleMs / MomentMs : 1;
        }

        _lastWorkMs = hasWork ? nowMs : _lastWorkMs;
        _isIdle = nowMs - _lastWorkMs >= IdleMs;
        bool isMoment = _momentsOwed > 0;
        _lastMs = isMoment ? nowMs : _lastMs;
        _momentsOwed = isMoment && _isIdle ? _momentsOwed - 1 : 0;
        return isMoment;
    }
}
