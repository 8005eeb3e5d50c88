using System.Net;
using System.Net.Sockets;

namespace RaftMQ.Node.Connections;

/// <summary>Groups remote addresses for the limits per address.</summary>
public static class RemoteNetwork
{
    private const int IPv6NetworkBytes = 8;

    /// <summary>
    /// Returns the address under which a connection is counted: an IPv4 address unchanged, or the first 64 bits of an IPv6
    /// address. One machine can use any address of an IPv6 /64 network.
    /// </summary>
    public static IPAddress Of(IPAddress address)
    {
        if (address.AddressFamily == AddressFamily.InterNetwork)
        {
            return address;
        }

        if (address.IsIPv4MappedToIPv6)
        {
            return address.MapToIPv4();
        }

        byte[] bytes = address.GetAddressBytes();
        bytes.AsSpan(IPv6NetworkBytes).Clear();
        return new IPAddress(bytes);
    }
}
