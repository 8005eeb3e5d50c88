namespace RaftMQ.Broker.Security;

/// <summary>Limits log lines, so that a client cannot fill the disk of the log.</summary>
internal sealed class LineLimit(TimeProvider clock)
{
    private const int MostPerSecond = 20;

    private readonly Lock _gate = new();
    private long _secondBegan;
    private int _lines;
    private long _omitted;

    /// <summary>Whether a line may be written now.</summary>
    /// <param name="omitted">How many were not since the last one.</param>
    public bool TryTake(out long omitted)
    {
        lock (_gate)
        {
            if (_lines == 0 || clock.GetElapsedTime(_secondBegan) >= TimeSpan.FromSeconds(1))
            {
                (_secondBegan, _lines) = (clock.GetTimestamp(), 0);
            }

            bool mayWrite = ++_lines <= MostPerSecond;
            (omitted, _omitted) = (_omitted, mayWrite ? 0 : _omitted + 1);
            return mayWrite;
        }
    }
}
