namespace RaftMQ.Queues.Statistics;

/// <summary>Counts events that follow each other. The count begins again after ten minutes without an event.</summary>
/// <param name="FirstMs">The log time of the first event, in milliseconds.</param>
/// <param name="LastMs">The log time of the latest event, in milliseconds.</param>
public readonly record struct Streak(long Count, long FirstMs, long LastMs)
{
    public const int MaxPauseMs = 10 * 60_000;

    /// <summary>The count, or 0 if the streak has ended at this log time.</summary>
    public long CountAt(long nowMs) => nowMs - LastMs < MaxPauseMs ? Count : 0;

    public Streak Plus(long count, long nowMs) =>
        CountAt(nowMs) == 0 ? new(count, nowMs, nowMs) : new(Count + count, FirstMs, nowMs);
}

/// <summary>
/// Counts the events of the current time window and of the window before it. A window without an event ends the count. All times
/// are log times in milliseconds.
/// </summary>
public record struct SlidingCount
{
    private int _previous;
    private int _current;
    private long _currentSinceMs;

    /// <summary>The time of the first event that is counted.</summary>
    public long FirstMs { get; private set; }

    public long LastMs { get; private set; }

    public readonly long CountAt(long nowMs, int windowMs) => nowMs - LastMs < windowMs ? (long)_previous + _current : 0;

    public void Add(long nowMs, int windowMs)
    {
        if (CountAt(nowMs, windowMs) == 0)
        {
            this = new SlidingCount { FirstMs = nowMs, _currentSinceMs = nowMs };
        }
        else if (nowMs - _currentSinceMs >= windowMs)
        {
            this = new SlidingCount { FirstMs = _currentSinceMs, _previous = _current, _currentSinceMs = nowMs };
        }

        _current++;
        LastMs = nowMs;
    }
}

/// <summary>The longest of some durations. After two days, the next duration replaces it, so an outage is forgotten.</summary>
/// <param name="AtMs">The log time at which the duration was measured.</param>
public readonly record struct Peak(long DurationMs, long AtMs)
{
    private const int MaxAgeMs = 2 * 24 * 3_600_000;

    public Peak With(long durationMs, long nowMs) =>
        durationMs >= DurationMs || nowMs - AtMs > MaxAgeMs ? new(durationMs, nowMs) : this;
}
