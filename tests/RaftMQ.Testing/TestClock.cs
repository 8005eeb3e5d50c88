using System.Collections.Concurrent;

namespace RaftMQ.Testing;

/// <summary>
/// The real clock, plus the time that a test has advanced. Unlike with a fake clock, short retries and polls go on by themselves.
/// Timers fire on the thread pool.
/// </summary>
public sealed class TestClock : TimeProvider
{
    private readonly DateTimeOffset _start = System.GetUtcNow();
    private readonly long _started = System.GetTimestamp();
    private readonly ConcurrentDictionary<AdvancedTimer, bool> _timers = [];
    private long _aheadTicks;
    private long _frozenTicks = -1;

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    /// <summary>The sum of all advances.</summary>
    public TimeSpan Ahead => new(Volatile.Read(ref _aheadTicks));

    private TimeSpan RealElapsed => System.GetElapsedTime(_started);

    private TimeSpan Elapsed => Ahead + (Volatile.Read(ref _frozenTicks) is >= 0 and var frozen ? new(frozen) : RealElapsed);

    // Much code uses the timestamp 0 for "never".
    public override long GetTimestamp() => TimeSpan.TicksPerDay + Elapsed.Ticks;

    public override DateTimeOffset GetUtcNow() => _start + Elapsed;

    /// <summary>From now on, only advances change what the clock reads. Timers still fire in real time.</summary>
    public void Freeze() => Volatile.Write(ref _frozenTicks, (RealElapsed + TimeSpan.FromMilliseconds(1)).Ticks);

    /// <summary>Lets time pass. A periodic timer fires only once, even if several of its periods pass.</summary>
    public void Advance(TimeSpan duration)
    {
        Interlocked.Add(ref _aheadTicks, duration.Ticks);
        foreach (AdvancedTimer timer in _timers.Keys)
        {
            timer.Arm();
        }
    }

    /// <summary>Advances the clock until the sum of all advances is <paramref name="ahead"/>.</summary>
    public void AdvanceTo(TimeSpan ahead) => Advance(ahead - Ahead);

    /// <summary>
    /// Advances the clock in steps until a task has ended. Each step takes some real time, so that timers can act.
    /// </summary>
    public async Task AdvanceUntilAsync(Task end, TimeSpan step)
    {
        await AdvanceUntilAsync(() => end.IsCompleted, step);
        await end;
    }

    /// <inheritdoc cref="AdvanceUntilAsync(Task, TimeSpan)"/>
    public async Task<T> AdvanceUntilAsync<T>(Task<T> end, TimeSpan step)
    {
        await AdvanceUntilAsync(() => end.IsCompleted, step);
        return await end;
    }

    /// <summary>Advances the clock in steps until a condition holds.</summary>
    public Task AdvanceUntilAsync(Func<bool> condition, TimeSpan step) => Eventually.TrueAsync(
        () =>
        {
            bool holds = condition();
            Advance(holds ? TimeSpan.Zero : step);
            return holds;
        },
        () => $"the condition does not hold, although the clock is {Ahead} ahead");

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = new AdvancedTimer(this, () => callback(state));
        _timers[timer] = true;
        timer.Change(dueTime, period);
        return timer;
    }

    private sealed class AdvancedTimer : ITimer
    {
        private readonly Lock _gate = new();
        private readonly TestClock _clock;
        private readonly Action _callback;
        private readonly ITimer _real;
        private TimeSpan? _due;
        private TimeSpan _period;

        public AdvancedTimer(TestClock clock, Action callback)
        {
            (_clock, _callback) = (clock, callback);
            _real = System.CreateTimer(_ => Fire(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        }

        private TimeSpan Now => _clock.RealElapsed + _clock.Ahead;

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            lock (_gate)
            {
                (_due, _period) = (dueTime == Timeout.InfiniteTimeSpan ? null : Now + dueTime, period);
                return Arm();
            }
        }

        public bool Arm()
        {
            lock (_gate)
            {
                TimeSpan wait = _due - Now is { } left
                    ? TimeSpan.FromMilliseconds(Math.Max(0, Math.Ceiling(left.TotalMilliseconds))) : Timeout.InfiniteTimeSpan;
                return _real.Change(wait, Timeout.InfiniteTimeSpan);
            }
        }

        public void Dispose()
        {
            _clock._timers.TryRemove(this, out _);
            _real.Dispose();
        }

        public ValueTask DisposeAsync()
        {
            _clock._timers.TryRemove(this, out _);
            return _real.DisposeAsync();
        }

        private void Fire()
        {
            lock (_gate)
            {
                bool isDue = _due <= Now;
                if (isDue)
                {
                    _due = _period > TimeSpan.Zero ? Now + _period : null;
                }

                Arm();
                if (!isDue)
                {
                    return;
                }
            }

            _callback();
        }
    }
}
