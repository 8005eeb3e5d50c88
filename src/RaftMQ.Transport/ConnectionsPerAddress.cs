using System.Net;
using RaftMQ.Node.Connections;

namespace RaftMQ.Transport;

/// <summary>
/// Counts connections by their remote address, so that one machine cannot take all of them. An
/// IPv6 network of 64 bits counts as one address, because one machine may own it. Loopback
/// addresses are not counted. All members may be called from any thread.
/// </summary>
/// <param name="max">The most connections of one address at a time.</param>
public sealed class ConnectionsPerAddress(int max)
{
    private readonly Dictionary<IPAddress, int> _counts = [];

    /// <summary>The most connections of one address at a time.</summary>
    public int Max => max;

    /// <summary>Counts a connection, unless its address has reached the limit.</summary>
    /// <returns>If true, the caller calls <see cref="Remove"/> when it has ended.</returns>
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

    /// <summary>Counts a connection no longer.</summary>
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

        // The network of ::1 is not a loopback address.
        IPAddress network = RemoteNetwork.Of(address);
        return IPAddress.IsLoopback(address) || IPAddress.IsLoopback(network) ? null : network;
    }
}
