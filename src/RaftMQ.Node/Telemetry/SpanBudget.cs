namespace RaftMQ.Node.Telemetry;

/// <summary>
/// Limits the messages that get spans. Clients decide which messages are sampled, and must not slow down a node by sampling all.
/// </summary>
internal sealed class SpanBudget(TimeProvider clock)
{
    /// <summary>At eight spans for each message, these fit into the exporter's queue of 2,048.</summary>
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
