namespace RaftMQ.Replica;

/// <summary>
/// A pause after heavy work that is as long as the work took. The replica's clock stands still within a turn, so the end of the
/// work is measured at the next tick. Work of less than a tick needs no pause beyond that tick.
/// </summary>
internal sealed class Rest
{
    private long? _workBeganMs;
    private long? _untilMs;

    /// <summary>Whether the work has begun and the pause after it is not over.</summary>
    public bool IsOn => _workBeganMs is not null || _untilMs is not null;

    /// <summary>Heavy work has begun at this time, in monotonic milliseconds.</summary>
    public void Begin(long beganMs) => _workBeganMs ??= beganMs;

    /// <summary>Call this at each tick after the work has ended.</summary>
    public void OnTick(long nowMs, int tickMs)
    {
        // Work that waited for an election was not heavy for all that time.
        const int LongestMs = 500;
        if (_workBeganMs is { } beganMs)
        {
            (_workBeganMs, _untilMs) = (null, nowMs + Math.Min(nowMs - beganMs - tickMs, LongestMs));
        }

        _untilMs = nowMs >= _untilMs ? null : _untilMs;
    }
}
