using System.Net;
using RaftMQ.Consensus;
using RaftMQ.Transport.Tls;

namespace RaftMQ.Transport;

/// <summary>Settings of <see cref="PeerNetwork"/>.</summary>
public sealed record PeerNetworkOptions
{
    /// <summary>
    /// The other members at the start and their addresses (host:port), without this node. At most
    /// one fewer than the largest configuration.
    /// </summary>
    public required IReadOnlyDictionary<NodeId, string> Peers { get; init; }

    /// <summary>
    /// The address on which other nodes reach this one, as host:port with at most 255 bytes of
    /// UTF-8. It is sent to the nodes that this one connects to, because a node with an old log may
    /// not know it. If it is empty, no address is sent.
    /// </summary>
    public string Address { get; init; } = "";

    /// <summary>
    /// The address to listen on. Null if the caller accepts connections and passes them to
    /// <see cref="PeerNetwork.AcceptAsync"/>.
    /// </summary>
    public IPEndPoint? Listen { get; init; }

    /// <summary>
    /// The largest frame in bytes. By default the largest log entry and 64 KiB for everything
    /// around it; at least 1 KiB, at most 1 GiB.
    /// </summary>
    public int MaxFrameBytes { get; init; } = LogEntry.MaxPayloadBytes + (64 * 1024);

    /// <summary>
    /// The limit for all data that waits to be sent, in bytes. Each connection gets an equal part
    /// when it is opened, and drops further messages. A single message is always accepted. Default
    /// 64 MiB; at most 1 GiB.
    /// </summary>
    public long MaxQueuedBytes { get; init; } = 64L * 1024 * 1024;

    /// <summary>
    /// The largest number of accepted connections that have not completed the handshake. The oldest
    /// is closed for a new one. Default 64.
    /// </summary>
    public int MaxHalfOpenConnections { get; init; } = 64;

    /// <summary>
    /// Returns the certificates for a new connection, which then uses mutual TLS 1.3. Null for
    /// clear text.
    /// </summary>
    public Func<PeerCertificates>? Certificates { get; init; }

    /// <summary>The time limits of the connections.</summary>
    public PeerTimeouts Timeouts { get; init; } = new();
}
