namespace RaftMQ.Node;

/// <summary>Extends <see cref="TimeProvider"/>, through which all code reads the time.</summary>
public static class Clocks
{
    /// <summary>Monotonic milliseconds from an arbitrary start. They keep running while the process is paused.</summary>
    public static long NowMs(this TimeProvider clock) => clock.GetTimestamp() / (clock.TimestampFrequency / 1_000);
}
