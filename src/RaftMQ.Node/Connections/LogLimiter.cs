namespace RaftMQ.Node.Connections;

/// <summary>
/// A rate limit for log lines that other machines cause, so that those machines cannot fill the disk. The next line that is
/// written says how many lines were suppressed.
/// </summary>
/// <param name="linesPerWindow">The maximum number of lines in one time window.</param>
public sealed class LogLimiter(int linesPerWindow, TimeSpan window, TimeProvider clock)
{
    private readonly Lock _gate = new();
    private long _windowBegan;
    private int _lines;
    private int _suppressed;

    /// <summary>Allows ten lines in ten seconds.</summary>
    public LogLimiter()
        : this(10, TimeSpan.FromSeconds(10), TimeProvider.System)
    {
    }

    /// <summary>Whether a line may be written now.</summary>
    /// <param name="suppressed">The number of lines left out since the previous one.</param>
    public bool MayLog(out int suppressed)
    {
        lock (_gate)
        {
            if (_lines == 0 || clock.GetElapsedTime(_windowBegan) >= window)
            {
                (_windowBegan, _lines) = (clock.GetTimestamp(), 0);
            }

            bool mayLog = ++_lines <= linesPerWindow;
            (suppressed, _suppressed) = (_suppressed, mayLog ? 0 : _suppressed + 1);
            return mayLog;
        }
    }
}
