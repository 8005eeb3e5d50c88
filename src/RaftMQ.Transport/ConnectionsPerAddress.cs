namespace RaftMQ.Transport;

/// <summary>
/// Limits the connections per remote address, so that one machine cannot use up all connections. An IPv6 /64 network counts as
/// one address, because one machine may own the whole network. Loopback addresses are not counted. The class is thread-safe.
/// </summary>
public sealed class ConnectionsPerAddress(int max)
{
    private readonly Dictionary<IPAddress, int> _counts = [];

    public int Max => max;

    /// <summary>Counts a connection, unless its address has reached the limit.</summary>
    /// <returns>
    /// True if the connection was counted. The caller must then call <see cref="Remove"/> when the connection ends.
    /// </returns>
    public bool TryAdd(EndPoint? remote)
    {
        if (KeyOf(remote) is not { } key)
        {
            return true;
        }

        lock (_counts)
        {
            int count = _counts.GetValueOrDefault(key);
            _counts[key] = Math.Min(count + 1, max);
            return count < max;
        }
    }

    public void Remove(EndPoint? remote)
    {
        if (KeyOf(remote) is not { } key)
        {
            return;
        }

        lock (_counts)
        {
            if (--_counts[key] == 0)
            {
                _counts.Remove(key);
            }
        }
    }

    private static IPAddress? KeyOf(EndPoint? remote)
    {
        if (remote is not IPEndPoint { Address: var address })
        {
            return null;
        }

        // Check for loopback on the address itself, not only on its network: the /64 network of ::1 is not a loopback address.
        IPAddress network = RemoteNetwork.Of(address);
        return IPAddress.IsLoopback(address) || IPAddress.IsLoopback(network) ? null : network;
    }
}
