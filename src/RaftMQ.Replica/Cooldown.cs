namespace RaftMQ.Replica;

/// <summary>
/// A pause that follows heavy work, and lasts as long as the work took. The replica's clock does not advance within a turn, so
/// the end of the work is measured at the next tick. If the work took less than a tick, the pause ends at that tick.
/// </summary>
internal sealed class Cooldown
{
    private long? _workBeganMs;
    private long? _untilMs;

    /// <summary>Whether the work has begun and the pause after it is not over.</summary>
    public bool IsActive => _workBeganMs is not null || _untilMs is not null;

    /// <summary>Records that heavy work began at the given time, in monotonic milliseconds.</summary>
    public void Begin(long beganMs) => _workBeganMs ??= beganMs;

    /// <summary>Call this at each tick after the work has ended.</summary>
    public void OnTick(long nowMs, int tickMs)
    {
        // Limit the pause: the measured time may include a wait for an election, which is not work.
        const int LongestMs = 500;
        if (_workBeganMs is { } beganMs)
        {
            (_workBeganMs, _untilMs) = (null, nowMs + Math.Min(nowMs - beganMs - tickMs, LongestMs));
        }

        _untilMs = nowMs >= _untilMs ? null : _untilMs;
    }
}
