using RaftMQ.Replica.Peers;

namespace RaftMQ.Broker.Cluster;

internal static class Readiness
{
    /// <summary>
    /// How long a node may be behind the leader and still count as ready. Under load a follower is often some milliseconds
    /// behind.
    /// </summary>
    public const int MaxLagMs = 1_000;

    /// <summary>Why the node cannot serve requests now; null if the node is ready.</summary>
    /// <param name="forwards">Whether a follower forwards requests to the leader. False in <c>raftmq classroom</c>.</param>
    public static Problem? WhyNotReady(NodeStatus status, bool forwards, bool isStopping) => status switch
    {
        _ when isStopping || status.Phase is NodePhase.Stopping or NodePhase.Stopped => new Problem(Reason.Stopping),
        { Phase: NodePhase.Removed or NodePhase.OlderCopy or NodePhase.Standby } or { Leader: null } =>
            Outcomes.NoLeader(status),
        { Stall: Stall.Writes or Stall.Reads } => Problem.Of(
            Reason.NotReady, $"this node stalls, because {StallText.Of(status.Stall)}", "check its disk, and use another node"),
        { Phase: NodePhase.Member, Permit.HasEnded: true, IsCatchingUp: true } =>
            Problem.Of(Reason.NotReady, "this node is far behind, and receives the missing data", "use another node"),
        { Stall: Stall.Apply } =>
            Problem.Of(Reason.NotReady, $"this node is not ready, because {StallText.Of(status.Stall)}", "use another node"),
        { Phase: NodePhase.Member, Permit.HasEnded: true } =>
            new Problem(Reason.NoLeader, "this node is cut off: no leader has recently confirmed that it can reach this node"),
        { Role: not Role.Leader } when !forwards => new Problem(Reason.NotLeader),
        { Phase: NodePhase.Member, BehindMs: <= MaxLagMs } => null,
        _ => new Problem(Reason.NotReady),
    };
}
