using RaftMQ.Broker;
using RaftMQ.Contracts;
using RaftMQ.Http.Peers;

namespace RaftMQ.Http.Overviews;

/// <summary>What the nodes have said about themselves at one moment.</summary>
/// <param name="Own">The facts of this node.</param>
/// <param name="Answers">The facts of all nodes that have answered.</param>
internal sealed record ClusterSurvey(NodeFacts Own, IReadOnlyDictionary<uint, NodeFacts> Answers)
{
    /// <summary>
    /// The report of the leader, which knows most. Otherwise that of this node. A node that hangs
    /// still reports that it leads, so the highest term decides.
    /// </summary>
    public ClusterReport Report { get; } = Answers.Values.Select(facts => facts.Cluster)
        .Where(report => report.Leader == report.Node && (report.Node == Own.Cluster.Leader || report.Term > Own.Cluster.Term))
        .MaxBy(report => report.Term) ?? Own.Cluster;

    /// <summary>Each member once, also while it replaces its previous incarnation.</summary>
    public IEnumerable<ClusterMember> Members => Report.Members.DistinctBy(member => member.Node);

    public OverviewNode Describe(ClusterMember member)
    {
        NodeFacts? facts = Answers.GetValueOrDefault(member.Node);
        return new OverviewNode
        {
            Node = member.Node,
            Role = facts?.Role ?? OverviewNode.Unreachable,
            Suffrage = member.Suffrage,
            Client = member.Client,
            Peer = member.Peer,
            Term = facts?.Cluster.Term,
            LagEntries = LagOf(member),
            DiskBytes = facts?.Gauges.FolderBytes,
            DiskFreeBytes = facts?.Gauges.FreeBytes,
            MemoryBytes = facts?.Gauges.MemoryBytes,
            MemoryBudgetBytes = facts?.MemoryBudgetBytes,
            ProcessBytes = facts?.ProcessBytes,
            Connections = facts?.Connections,
            Version = facts?.Version,
            CertificateDaysLeft = facts?.CertificateDaysLeft,
            Remark = RemarkFor(member),
        };
    }

    /// <summary>The remark of <c>raftmq cluster status</c>; null if there is none.</summary>
    public string? RemarkFor(ClusterMember member) =>
        StatusText.RemarkFor(member, Report).Trim().Replace("  ", "; ", StringComparison.Ordinal) is { Length: > 0 } remark
            ? remark : null;

    private ulong? LagOf(ClusterMember member) =>
        member.Node == Report.Node && Report.Node == Report.Leader ? 0
        : member.MatchIndex is { } match ? Report.CommitIndex - Math.Min(match, Report.CommitIndex)
        : null;
}
