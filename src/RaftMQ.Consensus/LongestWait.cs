namespace RaftMQ.Consensus;

/// <summary>
/// The longest of the recent waits. It covers the current time window and the one before, so a wait
/// is forgotten after one to two windows. A wait is forgotten earlier if all later waits were much
/// shorter, because then the network has recovered (docs/decisions/0012).
/// </summary>
/// <param name="previousWindow">The value to start with.</param>
internal sealed class LongestWait(int previousWindow)
{
    /// <summary>A wait is much shorter than the longest one if it fits into it this often.</summary>
    private const int ShortWaitsInLongest = 4;

    private int _previousWindow = previousWindow;
    private int _currentWindow;

    /// <summary>For how long all waits have been short, and the longest of these waits.</summary>
    private (int Ticks, int Longest) _recovery;

    /// <summary>The longest wait in both windows.</summary>
    public int Ticks => Math.Max(_previousWindow, _currentWindow);

    /// <summary>Adds a wait that has ended.</summary>
    public void Record(int ticks)
    {
        _currentWindow = Math.Max(_currentWindow, ticks);
        _recovery = ShortWaitsInLongest * ticks > Ticks ? default : (_recovery.Ticks, Math.Max(_recovery.Longest, ticks));
    }

    /// <summary>Starts a new window.</summary>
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
