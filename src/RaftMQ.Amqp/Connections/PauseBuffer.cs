using RaftMQ.Queues;

namespace RaftMQ.Amqp.Connections;

/// <summary>
/// The memory of the paused publishes of a node. It is apart from <see cref="ClientMemory"/>, so that paused publishers never
/// take the memory of the consumers who can end the pause. Any thread may use it.
/// </summary>
/// <param name="limit">The bytes above which publishers are not read any more. The virtual hosts share them.</param>
/// <param name="inFlightBytes">The most bytes that were read before their publishers were paused. They may come on top.</param>
internal sealed class PauseBuffer(long limit, long inFlightBytes)
{
    private readonly Dictionary<uint, long> _ofHosts = [];
    private long _bytes;

    public long UsedBytes => Volatile.Read(ref _bytes);

    /// <summary>Whether a virtual host has paused publishes, and has used up its share with them.</summary>
    public bool IsFull(uint virtualHost)
    {
        if (UsedBytes == 0)
        {
            return false;
        }

        lock (_ofHosts)
        {
            return _ofHosts.TryGetValue(virtualHost, out long own) && own >= SharedLimit.ShareOf(limit, _bytes - own);
        }
    }

    /// <summary>Counts memory that is in use already. A negative amount frees it.</summary>
    /// <returns>False if the others had already passed the limit by more than what can be in flight.</returns>
    public bool Add(uint virtualHost, long bytes, long ofConnection)
    {
        lock (_ofHosts)
        {
            bool fits = _bytes - ofConnection <= limit + inFlightBytes;
            Volatile.Write(ref _bytes, _bytes + bytes);
            if ((_ofHosts[virtualHost] = _ofHosts.GetValueOrDefault(virtualHost) + bytes) == 0)
            {
                _ofHosts.Remove(virtualHost);
            }

            return fits;
        }
    }
}
