using System.Buffers;
using RaftMQ.Broker;
using RaftMQ.Consensus;
using RaftMQ.Contracts;
using RaftMQ.Node;

namespace RaftMQ.Http.Reports;

/// <summary>
/// Whether clients should be sent to this node. It follows from what the node knows itself, so the
/// answer never waits.
/// </summary>
internal static class Health
{
    /// <summary>
    /// How long a node may be behind and still get requests. Under load a follower is often behind
    /// for some milliseconds.
    /// </summary>
    public const int MaxLagMs = 1_000;

    /// <summary>
    /// The whole answer to a liveness probe on a connection that is one too many.
    /// </summary>
    public static ReadOnlySpan<byte> Alive =>
        "HTTP/1.1 200 OK\r\nCache-Control: no-store\r\nConnection: close\r\n"u8
        + "Content-Type: application/json\r\nContent-Length: 16\r\n\r\n{\"success\":true}"u8;

    /// <summary>
    /// Whether a request is the liveness check. It succeeds even if all connections are in use.
    /// </summary>
    public static bool IsLivenessProbe(ReadOnlySequence<byte> request) =>
        new SequenceReader<byte>(request).IsNext("GET /healthz/live "u8);

    /// <summary>Why the node cannot serve requests now, or null if it can.</summary>
    /// <param name="status">The node as it is.</param>
    /// <param name="forwards">Whether a follower passes requests on to the leader; in <c>raftmq
    /// classroom</c> it refuses them.</param>
    /// <param name="isStopping">Whether clients are being sent away because the node is about to
    /// stop.</param>
    /// <param name="nowMs">The time on the clock of <see cref="Environment.TickCount64"/>.</param>
    public static Problem? ReasonNotReady(NodeStatus status, bool forwards, bool isStopping, long nowMs)
    {
        if (isStopping || status.Phase is NodePhase.Stopping or NodePhase.Stopped)
        {
            return new Problem(Reason.Stopping);
        }

        if (status.Phase is NodePhase.Removed or NodePhase.OlderCopy || status.Leader is null)
        {
            return Outcomes.NoLeader(status);
        }

        if (status is { Phase: NodePhase.Member, Serving.HasEnded: true })
        {
            return new Problem(Reason.NoLeader, "this node is cut off: no leader confirms that it hears this node");
        }

        if (!forwards && status.Role != Role.Leader)
        {
            return new Problem(Reason.NotLeader);
        }

        bool isCaughtUp = status.IsCaughtUp || nowMs - status.CaughtUpAtMs <= MaxLagMs;
        return status.Phase == NodePhase.Member && isCaughtUp ? null : new Problem(Reason.NotReady);
    }
}
