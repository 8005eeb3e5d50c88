using RaftMQ.Broker;
using RaftMQ.Broker.Security;
using RaftMQ.Consensus;

namespace RaftMQ.Amqp.Connections;

/// <summary>The limits of AMQP connections.</summary>
public sealed record AmqpOptions
{
    /// <summary>The most connections.</summary>
    public int MaxConnections { get; init; } = 4_096;

    /// <summary>The most connections that have not logged in yet.</summary>
    public int MaxHandshakes { get; init; } = 1_024;

    /// <summary>The most messages of all clients that wait for their confirm.</summary>
    public int MaxPublishes { get; init; } = 8_192;

    /// <summary>The most bytes of these messages. A single one may be larger.</summary>
    public long MaxPublishBytes { get; init; } = 32 * 1024 * 1024;

    /// <summary>
    /// The most bytes that all connections keep in memory: what waits to be sent, incomplete frames and messages, open
    /// transactions, consumers and delivery tags. A single message or transaction may be larger. Paused publishes get a quarter
    /// of this besides.
    /// </summary>
    public long MaxMemoryBytes { get; init; } = 512 * 1024 * 1024;

    /// <summary>
    /// The bytes of each connection that do not count in <see cref="MaxMemoryBytes"/>, so that a small client always works. It is
    /// also the size of one write to the socket.
    /// </summary>
    public int ConnectionBytes { get; init; } = 64 * 1024;

    /// <summary>The most channels of all connections together.</summary>
    public int MaxNodeChannels { get; init; } = 65_536;

    /// <summary>The most channels of a connection.</summary>
    public int MaxChannels { get; init; } = 2_047;

    /// <summary>The largest frame in bytes.</summary>
    public int MaxFrameBytes { get; init; } = 128 * 1024;

    /// <summary>
    /// How often both sides say that they are alive, in seconds. A connection that has been silent
    /// for twice as long is closed. The client may choose another time.
    /// </summary>
    public int HeartbeatSeconds { get; init; } = 60;

    /// <summary>
    /// How long a client may take until the connection is open, in milliseconds.
    /// </summary>
    public int HandshakeMs { get; init; } = 10_000;

    /// <summary>
    /// How long a client may take from <c>basic.publish</c> to the last frame of the message, in
    /// milliseconds. Time in which the node waits for the cluster does not count.
    /// </summary>
    public int PublishMs { get; init; } = 120_000;

    /// <summary>
    /// How long <c>connection.close</c> with code 320 waits for pending confirms, in milliseconds.
    /// A node that stops asks its clients to leave within 500 ms, and closes the sockets after 1 s.
    /// </summary>
    public int LastConfirmsMs { get; init; } = 400;

    /// <summary>
    /// How long a client may take to go after the connection was closed, in milliseconds.
    /// </summary>
    public int LeaveMs { get; init; } = 3_000;

    /// <summary>The version of the program, for the client.</summary>
    public string Version { get; init; } = "0";

    /// <summary>Logs in the clients; null for the guest and the stored users.</summary>
    public MessageBroker? Access { get; init; }

    /// <summary>Where open connections are listed.</summary>
    public ClientDirectory Clients { get; init; } = new();

    /// <summary>The ids of sessions and consumers. All ports of a node must share them.</summary>
    internal SessionIds Ids { get; init; } = SessionIds.OfProcess;

    /// <summary>This node, for the client.</summary>
    public required NodeId Node { get; init; }
}
