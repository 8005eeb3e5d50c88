namespace RaftMQ.Broker.Status;

/// <summary>What the nodes have reported about themselves at one moment.</summary>
internal sealed class ClusterSurvey
{
    public ClusterSurvey(uint self, IReadOnlyDictionary<uint, NodeFacts> facts)
    {
        (Facts, Own) = (facts, facts[self]);

        // Use the leader's report. A former leader that hangs may still claim to lead, so take the claim with the highest term.
        Report = facts.Values.Select(each => each.Cluster)
            .Where(each => each.Leader == each.Node && (each.Node == Own.Cluster.Leader || each.Term > Own.Cluster.Term))
            .MaxBy(each => each.Term) ?? Own.Cluster;
        Nodes = [.. Report.Members.DistinctBy(member => member.Node).Select(Describe)];
    }

    /// <summary>The facts of all nodes that have replied, by node id.</summary>
    public IReadOnlyDictionary<uint, NodeFacts> Facts { get; }

    public NodeFacts Own { get; }

    /// <summary>The leader's report, which is the most complete; without a leader, the report of this node.</summary>
    public ClusterReport Report { get; }

    /// <summary>The members. A member that is replacing its previous incarnation appears only once.</summary>
    public IReadOnlyList<OverviewNode> Nodes { get; }

    private OverviewNode Describe(ClusterMember member)
    {
        var node = new OverviewNode(member)
        {
            LagEntries = member.Node == Report.Node && Report.Node == Report.Leader ? 0 : ClusterProblems.LagOf(member, Report),
            Remark = ClusterProblems.RemarksOn(member, Report) is { Count: > 0 } remarks ? string.Join("; ", remarks) : null,
        };
        return Facts.GetValueOrDefault(member.Node) is not { } facts ? node : node with
        {
            Role = facts.Role,
            Term = facts.Cluster.Term,
            DiskBytes = facts.Gauges.FolderBytes,
            DiskFreeBytes = facts.Gauges.FreeBytes,
            MemoryBytes = facts.Gauges.MemoryBytes,
            MemoryBudgetBytes = facts.MemoryBudgetBytes,
            ProcessBytes = facts.ProcessBytes,
            Connections = facts.Connections,
            Version = facts.Version,
            CertificateDaysLeft = facts.CertificateDaysLeft,
        };
    }
}
