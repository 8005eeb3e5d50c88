using RaftMQ.Queues;

namespace RaftMQ.Broker.Publishing;

/// <summary>
/// The memory that the publishers of all connections share: a window for messages in flight, and a buffer for paused messages.
/// The buffer is separate from the memory of the connections, so paused publishers never starve the consumers that can end the
/// pause. Thread-safe.
/// </summary>
/// <param name="maxMessages">The most messages that wait for their result.</param>
/// <param name="maxBytes">The most bytes of the messages in flight. A single message may be larger.</param>
/// <param name="maxPausedBytes">Above this many paused bytes, publishers are not read. The virtual hosts share the limit.</param>
public sealed class PublishBudget(int maxMessages, long maxBytes, long maxPausedBytes)
{
    /// <summary>
    /// The window plus its reserve. Messages in flight were read before a pause, so they may exceed the pause limit.
    /// </summary>
    private readonly long _inFlightBytes = maxBytes * 3 / 2;

    private readonly Dictionary<uint, long> _pausedByHost = [];
    private long _pausedBytes;

    /// <summary>The memory of the messages that wait for space.</summary>
    public long PausedBytes => Volatile.Read(ref _pausedBytes);

    internal PublishWindow Window { get; } = new(maxMessages, maxBytes);

    /// <summary>Whether a virtual host has paused messages, and has used up its share of the buffer.</summary>
    internal bool IsPauseBufferFull(uint virtualHost)
    {
        if (PausedBytes == 0)
        {
            return false;
        }

        lock (_pausedByHost)
        {
            return _pausedByHost.TryGetValue(virtualHost, out long own)
                && own >= SharedLimit.ShareOf(maxPausedBytes, _pausedBytes - own);
        }
    }

    /// <summary>Counts paused messages, which are in memory already. A negative amount frees the memory.</summary>
    /// <returns>False if the other connections already exceed the limit by more than the bytes that can be in flight.</returns>
    internal bool AddPaused(uint virtualHost, long bytes, long ofConnection)
    {
        lock (_pausedByHost)
        {
            bool fits = _pausedBytes - ofConnection <= maxPausedBytes + _inFlightBytes;
            Volatile.Write(ref _pausedBytes, _pausedBytes + bytes);
            if ((_pausedByHost[virtualHost] = _pausedByHost.GetValueOrDefault(virtualHost) + bytes) == 0)
            {
                _pausedByHost.Remove(virtualHost);
            }

            return fits;
        }
    }
}
