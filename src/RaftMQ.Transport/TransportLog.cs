namespace RaftMQ.Transport;

/// <summary>The log lines of this project. Each says what happened, why, and what to do.</summary>
internal static partial class TransportLog
{
    [LoggerMessage(1, LogLevel.Information, "the link to {Server} is up")]
    public static partial void LinkUp(this ILogger logger, ServerId server);

    [LoggerMessage(2, LogLevel.Warning, "the link to {Server} is down: reconnecting failed; this node keeps trying")]
    public static partial void LinkDown(this ILogger logger, ServerId server);

    [LoggerMessage(3, LogLevel.Warning, "refused a connection from {Server} at {Remote}: {Advice}")]
    public static partial void HandshakeRefused(this ILogger logger, ServerId server, string remote, string advice);

    [LoggerMessage(4, LogLevel.Warning, "node {Node} at {Remote} refused this node: {Advice}")]
    public static partial void RefusedByPeer(this ILogger logger, NodeId node, string remote, string advice);

    [LoggerMessage(5, LogLevel.Warning, "closed the connection to node {Node} at {Remote}: {Advice}")]
    public static partial void TargetRefused(this ILogger logger, NodeId node, string remote, string advice);

    [LoggerMessage(6, LogLevel.Warning,
        "closed the connection with {Server} at {Remote}, because it sent {What}; "
        + "if this repeats, run the same version of raftmq on both nodes")]
    public static partial void InvalidDataFromPeer(this ILogger logger, ServerId server, string remote, string what);

    [LoggerMessage(7, LogLevel.Warning,
        "closed the connection to node {Node} at {Remote}, because the program there sent {What}; "
        + "correct its peer address, or stop the other program")]
    public static partial void InvalidDataFromTarget(this ILogger logger, NodeId node, string remote, string what);

    [LoggerMessage(8, LogLevel.Warning,
        "closed a connection from {Remote}: {Reason} ({Suppressed} similar lines were left out before this one)")]
    public static partial void InvalidConnection(this ILogger logger, string remote, string reason, int suppressed);

    [LoggerMessage(9, LogLevel.Debug, "dropped a message that {Server} sent: it is from {From} to {To}")]
    public static partial void MisaddressedMessage(this ILogger logger, ServerId server, ServerId from, ServerId to);

    [LoggerMessage(10, LogLevel.Warning, "could not accept a peer connection: {Reason}; this node keeps listening")]
    public static partial void AcceptFailed(this ILogger logger, string reason);

    [LoggerMessage(12, LogLevel.Error,
        "dropped a message ({Type}) to {Server}: it exceeds the limit of {Limit} bytes; an internal error, please report it")]
    public static partial void MessageTooLarge(this ILogger logger, FrameType type, ServerId server, int limit);

    [LoggerMessage(13, LogLevel.Information, "the connection {Direction} {Server} ended: {Reason}")]
    public static partial void ConnectionEnded(this ILogger logger, string direction, ServerId server, string reason);

    [LoggerMessage(14, LogLevel.Information, "closed the link to {Server}: it is no longer a member")]
    public static partial void LinkRetired(this ILogger logger, ServerId server);

    [LoggerMessage(15, LogLevel.Information,
        "refused node {Node} at {Remote} once: it belongs to this cluster, but is not a member in this node's log, "
        + "which may be old; its next attempt is accepted")]
    public static partial void MemberUnknownHere(this ILogger logger, NodeId node, string remote);

    [LoggerMessage(16, LogLevel.Information,
        "node {Node} at {Remote} refused this node once: this node is not a member in its log, which may be old; "
        + "the next attempt is accepted")]
    public static partial void MemberUnknownThere(this ILogger logger, NodeId node, string remote);

    [LoggerMessage(17, LogLevel.Warning,
        "cannot connect to node {Node}: {Reason}; correct its addresses: "
        + "raftmq cluster move {Node} --client HOST:PORT --peer HOST:PORT --url {Scheme}://HOST:PORT, "
        + "with the client address of any node after --url")]
    public static partial void InvalidAddress(this ILogger logger, NodeId node, string reason, string scheme);

    // Not a warning, because nodes never start at the same moment. The loss of a link is a warning.
    [LoggerMessage(18, LogLevel.Information, "cannot connect to node {Node} at {Remote}: {Reason}; this node keeps trying")]
    public static partial void CannotConnect(this ILogger logger, NodeId node, string remote, string reason);

    [LoggerMessage(19, LogLevel.Warning,
        "cannot set the socket option {Option}: {Reason}; connections between nodes work without it, "
        + "but may be slower or notice a dead node later")]
    public static partial void OptionNotSet(this ILogger logger, string option, string reason);

    [LoggerMessage(11, LogLevel.Critical, "an internal error ended a peer connection or the listener")]
    public static partial void InternalError(this ILogger logger, Exception error);
}
