namespace RaftMQ.Transport;

public sealed record PeerNetworkOptions
{
    /// <summary>
    /// The initial peers and their addresses (host:port), without this node. The number of peers must be less than
    /// <see cref="Membership.MaxMembers"/>.
    /// </summary>
    public required IReadOnlyDictionary<NodeId, string> Peers { get; init; }

    /// <summary>
    /// The address at which other nodes reach this node, as host:port with at most 255 bytes of UTF-8. The address is sent in
    /// each hello, because a peer with an old log may not know it. If empty, no address is sent.
    /// </summary>
    public string Address { get; init; } = "";

    /// <summary>
    /// The address to listen on. Null if the caller accepts connections and passes them to <see cref="PeerNetwork.AcceptAsync"/>.
    /// </summary>
    public IPEndPoint? Listen { get; init; }

    /// <summary>
    /// The maximum size of a frame in bytes, from 1 KiB to 1 GiB. The default is the largest log entry plus 64 KiB of overhead.
    /// </summary>
    public int MaxFrameBytes { get; init; } = LogEntry.MaxPayloadBytes + (64 * 1024);

    /// <summary>
    /// The limit for all send queues together, in bytes. Each connection gets an equal share when it is opened, and drops
    /// messages beyond its share. An empty queue always accepts one message. Default 64 MiB; at most 1 GiB.
    /// </summary>
    public long MaxQueuedBytes { get; init; } = 64L * 1024 * 1024;

    /// <summary>
    /// The maximum number of accepted connections that have not completed the handshake. At the limit, a new connection evicts
    /// the oldest connection. Default 64.
    /// </summary>
    public int MaxHalfOpenConnections { get; init; } = 64;

    /// <summary>Returns the certificates for a new connection, which then uses mutual TLS 1.3. Null for clear text.</summary>
    public Func<PeerCertificates>? Certificates { get; init; }

    public PeerTimeouts Timeouts { get; init; } = new();
}
