using RaftMQ.Consensus;

namespace RaftMQ.Replica;

/// <summary>
/// The clock for the timestamps of log entries. The clock starts at the time of the last entry and advances with the monotonic
/// clock. To follow the wall clock, it runs up to twice as fast while it is behind, and half as fast while it is ahead. So a
/// forward jump of the wall clock does not expire everything at once, and a backward jump does not stop log time. The clock stops
/// at the latest time that the queues can store.
/// </summary>
public sealed class LogClock
{
    private bool _started;
    private long _monotonicMs;

    /// <summary>The timestamp for a new entry.</summary>
    public LogTime Now { get; private set; }

    /// <summary>Advances log time, given new readings of the monotonic clock and the wall clock.</summary>
    public void Advance(long monotonicMs, long wallMs)
    {
        if (!_started)
        {
            _started = true;
            _monotonicMs = monotonicMs;
            return;
        }

        long elapsed = Math.Max(0, monotonicMs - _monotonicMs);
        _monotonicMs = Math.Max(_monotonicMs, monotonicMs);
        long behind = wallMs - Now.Milliseconds;
        long step = behind >= elapsed ? Math.Min(2 * elapsed, behind) : Math.Max((elapsed + 1) / 2, behind);
        Now = new LogTime(Math.Min(Now.Milliseconds + step, Queues.Message.MaxTimeMs));
    }

    /// <summary>Moves the clock forward to the timestamp of a log entry, so that the clock never shows an earlier time.</summary>
    public void Observe(LogTime entry)
    {
        if (entry.Milliseconds > Now.Milliseconds)
        {
            // The entry's timestamp already includes the time since the last tick. The next tick must not add that time again, or
            // the clock would run more than twice as fast.
            Now = entry;
            _started = false;
        }
    }

    /// <summary>Sets the clock to the wall clock. Called when a new cluster is created, so there is no log yet.</summary>
    public void BeginAt(long wallMs) => Now = new LogTime(Math.Max(0, wallMs));
}
