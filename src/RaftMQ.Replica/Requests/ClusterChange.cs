namespace RaftMQ.Replica.Requests;

/// <summary>
/// A change of the members or of the leader. <c>ToString</c> describes it in the words of the command line. Changes are
/// idempotent, except for a transfer without a target.
/// </summary>
public closed record ClusterChange;

/// <summary>Transfers leadership to another voter (thesis §3.10).</summary>
/// <param name="To">The voter; null for the one with the most complete log.</param>
public sealed record LeadershipTransfer(NodeId? To) : ClusterChange
{
    public override string ToString() => To is { } next ? $"transfer to node {next}" : "transfer";
}
