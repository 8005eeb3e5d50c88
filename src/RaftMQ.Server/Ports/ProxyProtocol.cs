using System.Buffers.Binary;

namespace RaftMQ.Server.Ports;

/// <summary>
/// Replaces the address of a load balancer with the address of its client, which the balancer sends in front of all other bytes
/// ("The PROXY protocol, versions 1 and 2", by HAProxy). A connection from a listed balancer must begin with this header. If the
/// header were optional, a client behind a balancer that sends none could send its own (section 2).
/// </summary>
/// <param name="balancers">The addresses that must send the header. No other address may send it.</param>
internal sealed class ProxyProtocol(IReadOnlyList<IPNetwork> balancers, Protocol protocol, ClientErrors errors)
{
    /// <summary>The longest header of version 1, with its line end (section 2.1).</summary>
    private const int MaxLineBytes = 107;

    /// <summary>The signature, the version and command, the address family, and the length (section 2.2).</summary>
    private const int FixedBytes = 16;

    /// <summary>The longest header of version 2. The extensions of real balancers have a few hundred bytes.</summary>
    private const int MaxHeaderBytes = 4_096;

    /// <summary>A balancer sends the header at once. Section 2 asks for at least three seconds, for a retransmission.</summary>
    private static readonly TimeSpan HeaderTimeout = TimeSpan.FromSeconds(5);

    private static ReadOnlySpan<byte> LineSignature => "PROXY "u8;

    private static ReadOnlySpan<byte> BinarySignature => "\r\n\r\n\0\r\nQUIT\n"u8;

    /// <summary>The connection middleware. It must come before TLS, and before everything that looks at the address.</summary>
    public ConnectionDelegate Use(ConnectionDelegate next) => balancers.Count == 0 ? next : async connection =>
    {
        if (connection.RemoteEndPoint is not IPEndPoint { Address: var remote }
            || !balancers.Any(network => network.Contains(Unmapped(remote)))
            || await TryReadHeaderAsync(connection, Unmapped(remote)))
        {
            await next(connection);
        }
    };

    private async Task<bool> TryReadHeaderAsync(ConnectionContext connection, IPAddress balancer)
    {
        try
        {
            IPEndPoint? client = await ReadHeaderAsync(connection.Transport.Input);

            // A balancer on this machine that names no client may still forward one, for example from a Unix socket. That client
            // gets the unspecified address, which is not local.
            client ??= IPAddress.IsLoopback(balancer) ? new IPEndPoint(IPAddress.Any, PortOf(connection)) : null;

            // The loopback address of another machine must not get the rights of a client on this machine.
            if (client is not null && (!IPAddress.IsLoopback(client.Address) || IPAddress.IsLoopback(balancer)))
            {
                connection.RemoteEndPoint = client;
            }

            return true;
        }
        catch (Exception wrong) when (wrong is FormatException or TimeoutException)
        {
            errors.RecordClosed(
                protocol.Name, connection.RemoteEndPoint,
                $"{wrong.Message}; turn on the PROXY protocol in the balancer, or remove its address from "
                + Settings.BalancersKey(protocol));
            return false;
        }
        catch (Exception gone) when (gone is IOException or ConnectionAbortedException)
        {
            // Many balancers check a port by connecting and disconnecting.
            return false;
        }
    }

    private static async Task<IPEndPoint?> ReadHeaderAsync(PipeReader input)
    {
        using var timeout = new CancellationTokenSource(HeaderTimeout, TimeProvider.System);
        try
        {
            while (true)
            {
                ReadResult read = await input.ReadAsync(timeout.Token);
                ReadOnlySequence<byte> first = read.Buffer.Slice(0, Math.Min(read.Buffer.Length, MaxHeaderBytes));
                if (Parse(first.ToArray(), out IPEndPoint? client) is > 0 and var length)
                {
                    input.AdvanceTo(first.GetPosition(length));
                    return client;
                }

                input.AdvanceTo(first.Start, first.End);
                if (read.IsCompleted)
                {
                    throw new EndOfStreamException();
                }
            }
        }
        catch (OperationCanceledException) when (timeout.IsCancellationRequested)
        {
            throw new TimeoutException($"it has sent no PROXY header within {HeaderTimeout.TotalSeconds} s");
        }
    }

    /// <summary>Parses a header at the start of some bytes.</summary>
    /// <param name="client">Null if the header names no TCP client, as in a health check of the balancer.</param>
    /// <returns>The length of the header, or 0 if more bytes are needed.</returns>
    /// <exception cref="FormatException">The bytes do not begin with a valid header.</exception>
    private static int Parse(ReadOnlySpan<byte> bytes, out IPEndPoint? client)
    {
        client = null;
        if (bytes.StartsWith(LineSignature))
        {
            return ParseLine(bytes, out client);
        }

        if (bytes.StartsWith(BinarySignature))
        {
            return ParseBinary(bytes, out client);
        }

        bool isIncomplete = LineSignature.StartsWith(bytes) || BinarySignature.StartsWith(bytes);
        return isIncomplete ? 0 : throw new FormatException("it does not begin with a PROXY header");
    }

    private static int ParseLine(ReadOnlySpan<byte> bytes, out IPEndPoint? client)
    {
        client = null;
        int end = bytes[..Math.Min(bytes.Length, MaxLineBytes)].IndexOf("\r\n"u8);
        if (end < 0)
        {
            return bytes.Length < MaxLineBytes ? 0 : throw new FormatException("its PROXY header has no end");
        }

        client = Encoding.ASCII.GetString(bytes[..end]).Split(' ') switch
        {
            [_, "UNKNOWN", ..] => null,
            [_, "TCP4" or "TCP6", var source, _, var sourcePort, _]
                when IPAddresses.Parse(source) is { } address
                    && ushort.TryParse(sourcePort, NumberStyles.None, CultureInfo.InvariantCulture, out ushort port)
                => new IPEndPoint(Unmapped(address), port),
            _ => throw new FormatException("its PROXY header of version 1 is not valid"),
        };
        return end + 2;
    }

    private static int ParseBinary(ReadOnlySpan<byte> bytes, out IPEndPoint? client)
    {
        const byte Local = 0x20, Proxy = 0x21, TcpOverIPv4 = 0x11, TcpOverIPv6 = 0x21;
        client = null;
        if (bytes.Length < FixedBytes)
        {
            return 0;
        }

        (byte command, byte family) = (bytes[12], bytes[13]);
        int length = FixedBytes + BinaryPrimitives.ReadUInt16BigEndian(bytes[14..]);
        int addressBytes = (command, family) switch { (Proxy, TcpOverIPv4) => 4, (Proxy, TcpOverIPv6) => 16, _ => 0 };

        // The source address, the target address, the source port and the target port come first. Extensions follow.
        int portAt = FixedBytes + (2 * addressBytes);
        if (command is not (Local or Proxy) || length > MaxHeaderBytes || (addressBytes > 0 && length < portAt + 4))
        {
            throw new FormatException($"its PROXY header of version 2 is not valid, or has more than {MaxHeaderBytes} bytes");
        }

        if (bytes.Length < length)
        {
            return 0;
        }

        if (addressBytes > 0)
        {
            var address = new IPAddress(bytes.Slice(FixedBytes, addressBytes));
            client = new IPEndPoint(Unmapped(address), BinaryPrimitives.ReadUInt16BigEndian(bytes[portAt..]));
        }

        return length;
    }

    private static int PortOf(ConnectionContext connection) => ((IPEndPoint)connection.RemoteEndPoint!).Port;

    private static IPAddress Unmapped(IPAddress address) => address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address;
}
