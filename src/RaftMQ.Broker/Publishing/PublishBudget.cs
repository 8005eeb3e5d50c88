namespace RaftMQ.Broker.Publishing;

/// <summary>
/// The buffer for the paused messages of all connections. The buffer is separate from the memory of the connections. So paused
/// publishers never take memory from the consumers, which must free space to end the pause. Thread-safe.
/// </summary>
/// <param name="maxPausedBytes">The size of the buffer for paused messages, in bytes. While it is full, the node does not read
/// from publishers. The virtual hosts share the buffer.</param>
public sealed class PublishBudget(MessageBroker broker, long maxPausedBytes)
{
    /// <summary>
    /// The usual maximum size of all messages in flight, in bytes. These messages were read before a pause began, so the paused
    /// messages may exceed their limit by this amount.
    /// </summary>
    private readonly long _inFlightBytes = broker.Node.Window.MaxBytes * 3 / 4;

    private readonly Dictionary<uint, long> _pausedByHost = [];
    private long _pausedBytes;

    /// <summary>The memory of the messages that wait for space.</summary>
    public long PausedBytes => Volatile.Read(ref _pausedBytes);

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

    /// <summary>
    /// Adds the size of paused messages to the used part of the buffer. The size is always added, because the messages are in
    /// memory already. A negative amount frees memory.
    /// </summary>
    /// <returns>False if the buffer overflows: even without this connection, the paused messages exceed their limit by more than
    /// <see cref="_inFlightBytes"/>.</returns>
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
