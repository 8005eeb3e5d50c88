using RaftMQ.Broker;
using RaftMQ.Contracts;
using RaftMQ.Http.Peers;
using RaftMQ.Node;
using RaftMQ.Replica.Events;
using static RaftMQ.Contracts.OverviewProblem;

namespace RaftMQ.Http.Overviews;

/// <summary>What is wrong with the cluster and its nodes, and what to do.</summary>
internal static class ClusterProblems
{
    /// <summary>From this share on, a disk or a budget is nearly reached.</summary>
    private const double NearlyFull = 0.9;

    /// <summary>The log of a node warns from the same day on.</summary>
    private const int CertificateWarningDays = 30;
    private const int CertificateCriticalDays = 7;

    private const string FreeSpace =
        "consume or purge messages, or give the node more disk or memory (docs/guides/full-disks.md)";

    /// <summary>Why this node refuses requests. Every user may know that.</summary>
    public static IEnumerable<OverviewProblem> OfService(ClusterReport own, NodeStatus status, bool isHanging)
    {
        if (status.Phase == NodePhase.Recovering)
        {
            yield return new(Critical, "starting", $"node {own.Node} is reading its disk", "wait, or ask another node");
        }
        else if (status.Phase == NodePhase.Removed)
        {
            yield return new(Critical, "not-a-member", $"node {own.Node} was removed", "stop it, and ask another node");
        }
        else if (isHanging)
        {
            yield return new(
                Critical, "not-responding", $"node {own.Node} is overloaded or hangs: it cannot read its queues in time",
                "ask another node; if it lasts, check the CPU and the log of this node, and restart it");
        }
        else if (own.Leader is null)
        {
            (string what, string advice) = StatusText.Awaited(own) ?? StatusText.Missing(own)
                ?? ($"node {own.Node} knows none at the moment", "an election takes seconds; if it lasts, read the nodes' logs");
            yield return new(Critical, "no-leader", $"no leader: {what}", advice);
        }
        else if (status.IsClusterFull)
        {
            yield return new(
                Critical, "nodes-full", "publishes are refused, because disks are full", FreeSpace);
        }
    }

    /// <summary>The problems of the members.</summary>
    public static IEnumerable<OverviewProblem> OfMembers(ClusterSurvey survey)
    {
        IEnumerable<OverviewProblem> members = survey.Members.SelectMany(member =>
            OfMember(member, survey).Select(problem => problem with { Node = member.Node }));
        string delay = StatusText.VersionDelay(survey.Report);
        return delay.Length == 0 ? members : members
            .Append(new(Warning, "upgrade", delay, "run the same program on all nodes (docs/guides/upgrade.md)"));
    }

    private static IEnumerable<OverviewProblem> OfMember(ClusterMember member, ClusterSurvey survey)
    {
        NodeFacts? facts = survey.Answers.GetValueOrDefault(member.Node);
        if (StateOf(member, facts, survey) is var (code, otherwise, advice))
        {
            yield return new(Warning, code, $"node {member.Node}: {survey.RemarkFor(member) ?? otherwise}", advice);
        }

        if (facts is { AcceptsPublishes: true, MemoryBudgetBytes: { } budget } && facts.Gauges.MemoryBytes >= budget * NearlyFull)
        {
            string share = $"{facts.Gauges.MemoryBytes * 100 / Math.Max(1, budget)} %";
            yield return new(Warning, "memory", $"node {member.Node} uses {share} of its memory budget", FreeSpace);
        }

        if (facts is { AcceptsPublishes: true, Gauges: { FolderBytes: > 0 } used }
            && used.FolderBytes >= ((double)used.FolderBytes + used.FreeBytes) * NearlyFull)
        {
            yield return new(
                Warning, "disk", $"node {member.Node} has {used.FreeBytes >> 20:N0} MiB left on its disk", FreeSpace);
        }

        if (facts?.CertificateDaysLeft is { } days and < CertificateWarningDays)
        {
            string state = days < 0 ? "has expired" : $"expires within {Plural.Of(days + 1, "day")}";
            yield return new(
                days < CertificateCriticalDays ? Critical : Warning, "certificate",
                $"a certificate of node {member.Node} {state}",
                "renew it with raftmq secure (docs/guides/secure-a-cluster.md)");
        }
    }

    /// <summary>Why a member does not do its part; null if it does.</summary>
    /// <returns>The text is used only if <c>raftmq cluster status</c> has no remark.</returns>
    private static (string Code, string Text, string Advice)? StateOf(ClusterMember member, NodeFacts? facts, ClusterSurvey all)
    {
        if (facts?.Cluster.Problem is not null || member.OlderCopy == true)
        {
            return ("older-copy", "takes no part", facts?.Cluster.Problem ?? "its log says what to do");
        }

        // One late answer means little. If there is a leader, it knows better who is silent.
        if ((facts is null && all.Report.Leader is null) || !StatusText.IsLinked(member, all.Report) || member.SilentMs > 0)
        {
            return (
                "member-down", $"does not answer node {all.Own.Cluster.Node}",
                $"see that it runs, and that peers reach it at {member.Peer}; if it is lost: raftmq cluster replace");
        }

        string remedy = member.SnapshotBytes is null ? FreeSpace : SnapshotNotStored.NoSpaceAdvice($"node {member.Node}");
        return (facts?.AcceptsPublishes ?? member.AcceptsPublishes) == false
            ? ("member-full", "its disk is full", remedy)
            : facts is { IsCurrent: false } && all.Report.Leader is not null
                ? ("member-behind", "is not caught up", "wait, and stop no other node meanwhile; if it lasts, check its disk")
            : null;
    }
}
