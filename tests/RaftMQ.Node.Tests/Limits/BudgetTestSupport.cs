namespace RaftMQ.Node.Tests.Limits;

/// <summary>A clock with one timer, which fires on the thread of the test.</summary>
internal sealed class ManualClock : TimeProvider
{
    private readonly ManualTimer _timer = new();
    private TimeSpan _now = TimeSpan.FromDays(1);

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public override long GetTimestamp() => _now.Ticks;

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        _timer.Callback = () => callback(state);
        _timer.Change(dueTime, period);
        return _timer;
    }

    public void Advance(TimeSpan time)
    {
        _now += time;
        _timer.Left -= time;
        if (_timer.Left <= TimeSpan.Zero)
        {
            _timer.Left = _timer.Period;
            _timer.Callback!();
        }
    }

    private sealed class ManualTimer : ITimer
    {
        public Action? Callback { get; set; }

        public TimeSpan? Left { get; set; }

        public TimeSpan? Period { get; private set; }

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            Left = dueTime == Timeout.InfiniteTimeSpan ? null : dueTime;
            Period = period == Timeout.InfiniteTimeSpan ? null : period;
            return true;
        }

        public void Dispose() => Left = null;

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }
}
