namespace RaftMQ.Node.Telemetry;

/// <summary>
/// Measures how busy a dedicated thread is, and how long work waits for it. A turn lasts from one take from its inbox to
/// the next. Only the oldest item of a turn has a timestamp. Both values include the current turn, so they show a thread that
/// hangs.
/// </summary>
public sealed class ThreadLoad(string name, TimeProvider clock)
{
    private const long Never = long.MaxValue;

    /// <summary>A wait is reported for one to two windows. One window is the usual scrape interval of Prometheus.</summary>
    private const int WindowSeconds = 15;

    private readonly Lock _gate = new();
    private readonly long _windowLength = WindowSeconds * clock.TimestampFrequency;
    private long _oldestWaiting = Never;
    private long _oldestOfTurn = Never;
    private long _turnBegan = Never;
    private long _busy;
    private long _window;
    private long _longestInWindow;
    private long _longestInFormerWindow;

    public string Name => name;

    /// <summary>The total duration of all turns. It includes the time in which the thread waits for the disk.</summary>
    public TimeSpan BusyTime
    {
        get
        {
            lock (_gate)
            {
                return clock.GetElapsedTime(0, _busy + AgeOf(_turnBegan, clock.GetTimestamp()));
            }
        }
    }

    /// <summary>
    /// The longest time from the arrival of an item to the end of its turn, in the last 15 to 30 seconds. Items that are not done
    /// yet count with their age.
    /// </summary>
    public TimeSpan LongestWait
    {
        get
        {
            lock (_gate)
            {
                long now = clock.GetTimestamp();
                MoveWindow(now);
                long unfinished = AgeOf(Math.Min(_oldestOfTurn, Volatile.Read(ref _oldestWaiting)), now);
                return clock.GetElapsedTime(0, Math.Max(unfinished, Math.Max(_longestInWindow, _longestInFormerWindow)));
            }
        }
    }

    /// <summary>An item has arrived. The caller holds the lock of the inbox.</summary>
    internal void OnPosted()
    {
        if (_oldestWaiting == Never)
        {
            Volatile.Write(ref _oldestWaiting, clock.GetTimestamp());
        }
    }

    /// <summary>The thread has taken all waiting items. The caller holds the lock of the inbox.</summary>
    internal void OnTaken()
    {
        lock (_gate)
        {
            (_oldestOfTurn, _oldestWaiting) = (_oldestWaiting, Never);
        }
    }

    internal void BeginTurn()
    {
        lock (_gate)
        {
            // A turn without items does timers or background work, which can hang too.
            _turnBegan = clock.GetTimestamp();
            _oldestOfTurn = Math.Min(_oldestOfTurn, _turnBegan);
        }
    }

    internal void EndTurn()
    {
        lock (_gate)
        {
            long now = clock.GetTimestamp();
            MoveWindow(now);
            _busy += AgeOf(_turnBegan, now);
            _longestInWindow = Math.Max(_longestInWindow, AgeOf(_oldestOfTurn, now));
            (_turnBegan, _oldestOfTurn) = (Never, Never);
        }
    }

    private static long AgeOf(long timestamp, long now) => Math.Max(0, now - timestamp);

    private void MoveWindow(long now)
    {
        long window = now / _windowLength;
        if (window != _window)
        {
            _longestInFormerWindow = window == _window + 1 ? _longestInWindow : 0;
            (_window, _longestInWindow) = (window, 0);
        }
    }
}

/// <summary>The loads of the three threads of a node. They continue when a new replica begins.</summary>
internal sealed class ThreadLoads(TimeProvider clock)
{
    public ThreadLoad Replica { get; } = new("replica", clock);

    public ThreadLoad Log { get; } = new("log", clock);

    public ThreadLoad Disk { get; } = new("disk", clock);

    public SyncTimes Syncs { get; } = new(clock);
}
