namespace RaftMQ.Consensus;

/// <summary>
/// The longest recent wait: the maximum of the current time window and the previous window. So a wait expires after one to two
/// windows. A wait expires earlier if all later waits were much shorter, because then the network has recovered
/// (docs/decisions/0012).
/// </summary>
/// <param name="previousWindow">The initial value, in ticks.</param>
internal sealed class LongestWait(int previousWindow)
{
    /// <summary>A wait counts as short if the longest wait is at least this many times as long.</summary>
    private const int ShortWaitsInLongest = 4;

    private int _previousWindow = previousWindow;
    private int _currentWindow;

    /// <summary>The current period with only short waits: its duration, and its longest wait.</summary>
    private (int Ticks, int Longest) _recovery;

    /// <summary>The longest wait in both windows.</summary>
    public int Ticks => Math.Max(_previousWindow, _currentWindow);

    /// <summary>Adds a wait that has ended.</summary>
    public void Record(int ticks)
    {
        _currentWindow = Math.Max(_currentWindow, ticks);
        _recovery = ShortWaitsInLongest * ticks > Ticks ? default : (_recovery.Ticks, Math.Max(_recovery.Longest, ticks));
    }

    public void BeginWindow() => (_previousWindow, _currentWindow) = (_currentWindow, 0);

    /// <param name="recoveryTicks">See <see cref="RaftOptions.RecoveryTicks"/>.</param>
    public void OnTick(int recoveryTicks)
    {
        if (++_recovery.Ticks >= recoveryTicks)
        {
            (_previousWindow, _currentWindow, _recovery) = (0, _recovery.Longest, default);
        }
    }
}
