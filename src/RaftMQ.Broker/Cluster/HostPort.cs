namespace RaftMQ.Broker.Cluster;

/// <summary>An address, written as <c>host:port</c>, or as <c>[host]:port</c> for IPv6.</summary>
/// <param name="Host">A name or an IP address, without brackets.</param>
/// <param name="Port">1 to 65,535.</param>
public sealed record HostPort(string Host, int Port)
{
    // The maximum size of a member's address (see Member), including brackets, colon and port.
    private const int MaxBytes = 255;

    /// <param name="example">The port in the example of the error message.</param>
    /// <exception cref="FormatException">The text is not an address.</exception>
    public static HostPort Parse(string text, int example)
    {
        int colon = text.LastIndexOf(':');
        bool bracketed = text.StartsWith('[');
        if (Encoding.UTF8.GetByteCount(text) > MaxBytes)
        {
            throw new FormatException($"the address is longer than {MaxBytes} bytes");
        }

        if (text.Length == 0)
        {
            throw new FormatException($"the address is empty; write it as host:port, for example 10.0.0.2:{example}");
        }

        if (text.Contains("://", StringComparison.Ordinal))
        {
            throw new FormatException(
                $"\"{text}\" is a URL; write it as host:port, without "
                + $"{text[..(text.IndexOf("://", StringComparison.Ordinal) + 3)]}, for example 10.0.0.2:{example}");
        }

        if (!bracketed && text.Count(character => character == ':') > 1)
        {
            throw new FormatException(
                $"\"{text}\" looks like an IPv6 address; write it as [address]:port, for example [::1]:{example}");
        }

        if (colon < 0 || (bracketed && text.EndsWith(']')))
        {
            throw new FormatException($"\"{text}\" has no port; write it as host:port, for example {text}:{example}");
        }

        string host = text[..colon];
        if (bracketed && !(host.EndsWith(']') && IPAddress.TryParse(host[1..^1], out _)))
        {
            throw new FormatException(
                $"\"{host}\" is not an IPv6 address in brackets; write it as [address]:port, for example [::1]:{example}");
        }

        host = bracketed ? host[1..^1] : host;
        if (Uri.CheckHostName(host) == UriHostNameType.Unknown)
        {
            throw new FormatException(
                $"\"{host}\" is not a host name or IP address; write it as host:port, for example 10.0.0.2:{example}");
        }

        string port = text[(colon + 1)..];
        if (!int.TryParse(port, NumberStyles.None, CultureInfo.InvariantCulture, out int number) || number is < 1
            or > IPEndPoint.MaxPort)
        {
            throw new FormatException($"\"{port}\" is not a port; a port is a number from 1 to {IPEndPoint.MaxPort}");
        }

        return new HostPort(host, number);
    }

    /// <summary>Parses an address that other nodes can connect to.</summary>
    /// <param name="example">The port in the example of the error message.</param>
    /// <exception cref="FormatException">The text is not an address, or is a wildcard address such as 0.0.0.0.</exception>
    public static HostPort ParseReachable(string text, int example)
    {
        HostPort address = Parse(text, example);
        bool isUnspecified = IPAddress.TryParse(address.Host, out IPAddress? ip)
            && (ip.Equals(IPAddress.Any) || ip.Equals(IPAddress.IPv6Any));
        return isUnspecified
            ? throw new FormatException(
                $"nobody can reach a member at {address}, which stands for every address of a machine; "
                + $"write the address that clients and other nodes connect to, for example 10.0.0.2:{address.Port}; "
                + "to listen on all addresses, set \"clientListen\" and \"peerListen\" in the member's configuration")
            : address;
    }

    /// <summary>The address in the form that <see cref="Parse"/> reads.</summary>
    public override string ToString() => Host.Contains(':') ? $"[{Host}]:{Port}" : $"{Host}:{Port}";
}
