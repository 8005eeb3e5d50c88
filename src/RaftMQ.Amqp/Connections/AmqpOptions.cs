namespace RaftMQ.Amqp.Connections;

public sealed record AmqpOptions
{
    public int MaxConnections { get; init; } = 4_096;

    public int MaxHandshakes { get; init; } = 1_024;

    /// <summary>
    /// The <see cref="MemoryUse.Fixed">fixed cost</see> of a connection, and the size of one write to the socket.
    /// </summary>
    public int ConnectionBytes { get; init; } = 64 * 1024;

    /// <summary>The maximum number of channels of all connections together.</summary>
    public int MaxNodeChannels { get; init; } = 65_536;

    public int MaxChannels { get; init; } = 2_047;

    public int MaxFrameBytes { get; init; } = 128 * 1024;

    /// <summary>
    /// The proposed heartbeat interval; the client may choose another. A connection that is silent for two intervals is closed.
    /// </summary>
    public int HeartbeatSeconds { get; init; } = 60;

    /// <summary>How long a client may take to open the connection. Time in which it waits for the node does not count.</summary>
    public int HandshakeMs { get; init; } = 10_000;

    /// <summary>
    /// How long a client may take from <c>basic.publish</c> to the last frame of the message. Time in which the node waits for
    /// the cluster does not count.
    /// </summary>
    public int PublishMs { get; init; } = 120_000;

    /// <summary>
    /// How long <c>connection.close</c> with code 320 waits for pending confirms. A stopping node asks its clients to leave
    /// within 500 ms, and closes the sockets after 1 s.
    /// </summary>
    public int LastConfirmsMs { get; init; } = 400;

    /// <summary>How long a client may take to disconnect after <c>connection.close</c>.</summary>
    public int LeaveMs { get; init; } = 3_000;

    /// <summary>The name of this node in <c>connection.start</c>.</summary>
    public required string NodeName { get; init; }
}
