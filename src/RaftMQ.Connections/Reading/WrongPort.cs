namespace RaftMQ.Connections.Reading;

/// <summary>Recognises a client that begins with TLS or with a PROXY header on a port that does not expect it.</summary>
public static class WrongPort
{
    private const byte TlsHandshake = 22;

    /// <summary>Says what is wrong and what to do; null if the bytes are neither TLS nor a PROXY header.</summary>
    /// <param name="protocol">The scheme of the protocol's URLs, for example <c>amqp</c>.</param>
    public static string? Explain(ReadOnlySpan<byte> first, string protocol) =>
        first.StartsWith(TlsHandshake)
            ? $"the client began with TLS, but this port has none; use {protocol}:// instead of {protocol}s://"
        : first.StartsWith("PROXY"u8) || first.StartsWith("\r\n\r\n\0"u8)
            ? $"the client began with a PROXY header; if it is your load balancer, add it to proxyProtocol.{protocol}From"
        : null;
}
