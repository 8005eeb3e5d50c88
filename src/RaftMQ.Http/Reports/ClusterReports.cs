using RaftMQ.Broker;
using RaftMQ.Consensus;
using RaftMQ.Contracts;
using RaftMQ.Node;

namespace RaftMQ.Http.Reports;

/// <summary>Makes the answer to <c>GET /v1/cluster</c>: the configuration as one node knows it.
/// Only the leader knows how far the others are.</summary>
internal static class ClusterReports
{
    public static ClusterReport Of(NodeStatus status) => new()
    {
        Cluster = status.Cluster.IsSet ? status.Cluster.ToString() : null,
        Node = status.Server.Node.Value,
        ClusterVersion = status.ClusterVersion == 0 ? null : status.ClusterVersion,
        Leader = status.Leader?.Value,
        Term = status.Term.Value,
        CommitIndex = status.CommitIndex.Value,
        ElectionTimeoutMs = status.ElectionTimeoutMs,
        Joint = status.Membership?.IsJoint == true,
        Committed = status.Membership is null ? null : status.IsMembershipCommitted,
        Members = [.. (status.Membership?.Members ?? []).Select(member => MemberOf(member, status))],
        LostFolders = status.LostFolders.Count == 0 ? null : [.. status.LostFolders.Select(node => node.Value)],
        WaitingFor = status.Cluster.IsSet ? null : [.. status.WaitingFor.Select(node => node.Value)],
        Problem = status.OlderCopy is { } copy ? OlderCopyText.Describe(copy) : null,
    };

    /// <summary>The name of a suffrage in reports.</summary>
    public static string NameOf(Suffrage suffrage) => suffrage.ToString().ToLowerInvariant();

    private static ClusterMember MemberOf(Member member, NodeStatus status)
    {
        FollowerProgress progress = status.Followers.FirstOrDefault(follower => follower.Node == member.Node);
        return new ClusterMember(
            member.Node.Value,
            member.ClientAddress,
            member.PeerAddress,
            NameOf(member.Suffrage),
            member.Replaces.Value == 0 ? null : member.Replaces.Value,
            progress.MatchIndex is { Value: > 0 } match ? match.Value : null,
            NewestOf(member.Node, status),
            progress.SnapshotBytes,
            progress.SilentMs,
            member.Node.Value == status.Server.Node.Value ? status.AcceptsPublishes
                : progress.Node == member.Node ? progress.AcceptsPublishes : null,
            progress.Node == member.Node ? progress.HasOlderCopy : null);
    }

    private static int? NewestOf(NodeId node, NodeStatus status) =>
        node == status.Server.Node ? status.Understands.Newest
        : status.UnderstoodByLinked.TryGetValue(node, out ClusterVersions said) ? said.Newest
        : null;
}
