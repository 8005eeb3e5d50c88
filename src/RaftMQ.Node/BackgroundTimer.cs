namespace RaftMQ.Node;

/// <summary>
/// Tells a disk thread when a background tick is due (<see cref="IDiskWorker.WorkInBackground"/>). After a second without work,
/// the thread sleeps for a second at a time, and then runs the 20 missed ticks at once. This saves processor time, because waking
/// the thread costs more than the work of one tick.
/// </summary>
internal sealed class BackgroundTimer(long startMs)
{
    /// <summary>The time between two background ticks.</summary>
    public const int TickMs = 50;

    private const int IdleMs = 1_000;

    private long _lastMs = startMs;
    private long _lastWorkMs = startMs;
    private int _ticksOwed;
    private volatile bool _isIdle;

    /// <summary>
    /// Whether the thread has had no work for a second, and so wakes only once a second. May be read from any thread.
    /// </summary>
    public bool IsIdle => _isIdle;

    /// <summary>How long the thread waits for work, in milliseconds.</summary>
    public int WaitMs => _ticksOwed > 0 ? 0 : _isIdle ? IdleMs : TickMs;

    /// <summary>Advances the timer. The disk thread must call this method after each wait for work.</summary>
    /// <param name="hasWork">Whether there is work besides the background tick.</param>
    /// <returns>Whether a background tick is due.</returns>
    public bool Update(long nowMs, bool hasWork)
    {
        if (_ticksOwed == 0 && nowMs - _lastMs >= TickMs)
        {
            _ticksOwed = _isIdle ? IdleMs / TickMs : 1;
        }

        _lastWorkMs = hasWork ? nowMs : _lastWorkMs;
        _isIdle = nowMs - _lastWorkMs >= IdleMs;
        bool isTick = _ticksOwed > 0;
        _lastMs = isTick ? nowMs : _lastMs;
        _ticksOwed = isTick && _isIdle ? _ticksOwed - 1 : 0;
        return isTick;
    }
}
