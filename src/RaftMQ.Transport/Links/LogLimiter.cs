using System.Diagnostics;

namespace RaftMQ.Transport.Links;

/// <summary>
/// Limits log lines about unknown senders to ten in ten seconds. The next line says how many were
/// left out.
/// </summary>
public sealed class LogLimiter
{
    private const int LinesPerWindow = 10;
    private static readonly TimeSpan Window = TimeSpan.FromSeconds(10);

    private readonly Lock _gate = new();
    private long _windowBegan = Stopwatch.GetTimestamp();
    private int _lines;
    private int _suppressed;

    /// <summary>Whether a line may be written now.</summary>
    /// <param name="suppressed">The number of lines left out since the previous one.</param>
    public bool MayLog(out int suppressed)
    {
        lock (_gate)
        {
            if (Stopwatch.GetElapsedTime(_windowBegan) > Window)
            {
                _windowBegan = Stopwatch.GetTimestamp();
                _lines = 0;
            }

            if (_lines == LinesPerWindow)
            {
                _suppressed++;
                suppressed = 0;
                return false;
            }

            _lines++;
            suppressed = _suppressed;
            _suppressed = 0;
            return true;
        }
    }
}
