namespace RaftMQ.Node.Telemetry;

/// <summary>
/// A rate limit for the messages that get spans. Clients decide which messages are sampled, and a client that samples every
/// message must not slow down the node.
/// </summary>
internal sealed class SpanBudget(TimeProvider clock)
{
    /// <summary>
    /// The maximum number of messages per second that get spans. With eight spans per message, the spans of one second fit into
    /// the exporter's queue of 2,048.
    /// </summary>
    public const int MessagesPerSecond = 200;

    private readonly Lock _gate = new();
    private long _second;
    private int _taken;

    /// <summary>Whether <see cref="TryTake"/> may succeed now.</summary>
    public bool HasMore => Volatile.Read(ref _taken) < MessagesPerSecond || Volatile.Read(ref _second) != Second;

    private long Second => clock.GetTimestamp() / clock.TimestampFrequency;

    public bool TryTake()
    {
        lock (_gate)
        {
            long second = Second;
            (_second, _taken) = (second, second == _second ? _taken + 1 : 1);
            return _taken <= MessagesPerSecond;
        }
    }
}
