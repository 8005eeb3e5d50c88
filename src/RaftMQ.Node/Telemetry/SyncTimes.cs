namespace RaftMQ.Node.Telemetry;

/// <summary>How long the last syncs of the log have taken, each with its writes. Thread-safe.</summary>
public sealed class SyncTimes(TimeProvider clock)
{
    private const int Remembered = 5;

    /// <summary>Older syncs say nothing about the disk as it is now.</summary>
    private static readonly TimeSpan MaxAge = TimeSpan.FromMinutes(10);

    private readonly Lock _gate = new();
    private readonly TimeSpan[] _durations = new TimeSpan[Remembered];
    private long _lastTimestamp;
    private int _next;

    /// <summary>The shortest of the last few syncs, so that single slow ones do not count. Zero if that is not known.</summary>
    public TimeSpan Usual
    {
        get
        {
            lock (_gate)
            {
                return clock.GetElapsedTime(_lastTimestamp) > MaxAge ? TimeSpan.Zero : _durations.Min();
            }
        }
    }

    internal long Begin() => clock.GetTimestamp();

    /// <param name="began">The result of <see cref="Begin"/>.</param>
    internal void Record(long began)
    {
        lock (_gate)
        {
            _lastTimestamp = clock.GetTimestamp();
            _durations[_next] = clock.GetElapsedTime(began, _lastTimestamp);
            _next = (_next + 1) % Remembered;
        }
    }
}
