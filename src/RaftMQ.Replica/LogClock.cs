using RaftMQ.Consensus;

namespace RaftMQ.Replica;

/// <summary>
/// The clock for the timestamps of log entries. It starts at the time of the last entry and advances with the monotonic clock. It
/// runs up to twice as fast while it is behind the wall clock, and half as fast while it is ahead. So a jump of the wall clock
/// neither expires everything nor stops time. It stops at the latest time that the queues can store.
/// </summary>
public sealed class LogClock
{
    private bool _started;
    private long _monotonicMs;

    /// <summary>The timestamp for a new entry.</summary>
    public LogTime Now { get; private set; }

    /// <summary>Both clocks have moved on.</summary>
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

    /// <summary>The log contains an entry with this timestamp. The clock never shows an earlier time.</summary>
    public void Observe(LogTime entry)
    {
        if (entry.Milliseconds > Now.Milliseconds)
        {
            // The timestamp already includes the time since the last tick. If that were counted again, the clock would run more
            // than twice as fast.
            Now = entry;
            _started = false;
        }
    }

    /// <summary>There is no log yet: time begins with the wall clock.</summary>
    public void BeginAt(long wallMs) => Now = new LogTime(Math.Max(0, wallMs));
}
