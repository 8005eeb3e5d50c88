using RaftMQ.Replica.Events;
using static RaftMQ.Contracts.OverviewProblem;

namespace RaftMQ.Monitoring.Status;

public enum MemberState
{
    /// <summary>A learner that has no link with the reporting node, and has never replied.</summary>
    Absent,

    /// <summary>Any other member that has no link with the reporting node.</summary>
    Disconnected,

    /// <summary>The member has committed entries that the leader lacks.</summary>
    OtherHistory,

    /// <summary>The member's data folder is an older copy.</summary>
    OlderCopy,

    /// <summary>The member has a link, but has not replied to the leader for an election timeout.</summary>
    Silent,

    /// <summary>A standby without a known fault.</summary>
    Standby,

    /// <summary>Any other learner, or a voter that receives a snapshot.</summary>
    CatchingUp,

    /// <summary>A voter without a known fault.</summary>
    Active,
}

/// <summary>What is wrong with a cluster and its members. <c>raftmq cluster status</c> and the overview use this.</summary>
public static class ClusterProblems
{
    private const string OtherClusterAdvice =
        "decide which cluster you keep, and stop all nodes of the other one; after a recovery or restore, keep the new cluster";

    /// <summary>The lag at which the overview warns of a standby.</summary>
    private const int StandbyWarningMs = 60_000;

    private const string Replace = "raftmq cluster replace";
    private const string StandbyGuide = "docs/operations/disaster-recovery.md";

    public static MemberState StateOf(ClusterMember member, ClusterReport report) => member switch
    {
        { OtherHistory: true } => MemberState.OtherHistory,
        { Suffrage: ClusterMember.Learner, MatchIndex: null } when !IsLinked(member, report) => MemberState.Absent,
        _ when !IsLinked(member, report) => MemberState.Disconnected,
        { OlderCopy: true } => MemberState.OlderCopy,
        { SilentMs: not null } => MemberState.Silent,
        { Standby: true } => MemberState.Standby,
        { Suffrage: ClusterMember.Learner } or { SnapshotBytes: not null } => MemberState.CatchingUp,
        _ => MemberState.Active,
    };

    /// <summary>Remarks on the condition of a member; empty for a voter that is up to date.</summary>
    /// <param name="omitsLag">For a table that has a column for the lag.</param>
    public static IReadOnlyList<string> RemarksOn(ClusterMember member, ClusterReport report, bool omitsLag = false)
    {
        string? lag = (member.LagMs, LagOf(member, report)) switch
        {
            (null, _) when member.Standby && report.Node == report.Leader => "lag unknown",
            _ when omitsLag => null,
            ({ } lagMs, _) => string.Create(CultureInfo.InvariantCulture, $"lag {lagMs / 1_000.0:0.0} s"),
            (_, { } entries and > 0) => $"{Plural.Of((long)entries, "entry", "entries")} behind",
            _ => null,
        };
        string andLag = lag is null ? "" : $", {lag}";
        IEnumerable<string> remarks = StateOf(member, report) switch
        {
            MemberState.Absent or MemberState.Disconnected when member.OtherCluster is { } cluster =>
                [$"belongs to another cluster, {cluster}; {OtherClusterAdvice}"],
            MemberState.Absent when !member.Standby => ["not there yet"],
            MemberState.Standby when member.SnapshotBytes is not null =>
                Progress(member, report).Append(lag).OfType<string>(),
            MemberState.Absent or MemberState.Disconnected => [$"no link with node {report.Node}{andLag}"],
            MemberState.OtherHistory => [$"{OlderCopyText.TwoHistories}; keep its data folder ({OlderCopyText.Guide})"],
            MemberState.OlderCopy => ["takes no part in the cluster: its data folder is an older copy; its log says what to do"],
            MemberState.Silent => [Silence(member.SilentMs!.Value) + andLag],
            MemberState.CatchingUp => Progress(member, report),
            _ => new[] { lag, Fullness(member) }.OfType<string>(),
        };
        remarks = member.LacksMemory == true ? remarks.Append("its memory budget is below the cluster's memory limit") : remarks;
        return member.Replaces is { } other ? [.. remarks, $"replaces node {other}"] : [.. remarks];
    }

    /// <summary>Describes a member that has a link, but does not reply to the leader.</summary>
    public static string Silence(long silentMs) =>
        string.Create(CultureInfo.InvariantCulture, $"has not responded for {silentMs / 1_000.0:0.0} s");

    /// <summary>
    /// Describes the progress of a member that is catching up: how much it has received, and whether its disk is full.
    /// </summary>
    public static IReadOnlyList<string> Progress(ClusterMember member, ClusterReport report)
    {
        // No index is shown, because after a recovery the indexes begin in the trillions.
        FormattableString received = member switch
        {
            { SnapshotBytes: { } bytes, SnapshotTotalBytes: { } total } =>
                (FormattableString)$"receives a snapshot: {bytes >> 20:N0} of {Math.Max(bytes, total) >> 20:N0} MiB",
            { SnapshotBytes: { } bytes } => $"receives a snapshot: {bytes >> 20:N0} MiB so far",
            _ when LagOf(member, report) is { } lag => $"receives the log: {Plural.Of((long)lag, "entry", "entries")} to go",
            _ => $"receives the log",
        };
        string text = received.ToString(CultureInfo.InvariantCulture);
        return Fullness(member) is { } full ? [text, full] : [text];
    }

    /// <summary>Names the nodes that are needed to create the cluster or to elect a leader; null if no node is missing.</summary>
    public static (string What, string Advice)? WhyNoLeader(ClusterReport report) => report switch
    {
        { WaitingFor: { Count: > 0 } awaited } => (
            $"node {report.Node} waits for {Plural.Nodes(awaited)}",
            "start the missing nodes, or correct members in the configuration file of every node"),
        { LostFolders: { } lost } => (
            $"the data folders of {Plural.Nodes(lost)} are empty, and the other voters are too few to elect a leader",
            "if the old folders cannot be restored: raftmq recover (docs/operations/recover-a-cluster.md#a-majority-is-lost)"),

        // In a joint configuration, both the old and the new voters need a majority.
        { Leader: null } => MissingVoters(report, ClusterMember.Incoming) ?? MissingVoters(report, ClusterMember.Outgoing),
        _ => null,
    };

    /// <summary>
    /// Says which members delay the activation of a newer cluster version; null if no member supports a newer version.
    /// </summary>
    public static string? VersionDelay(ClusterReport report)
    {
        int newest = report.Members.Max(member => member.NewestClusterVersion) ?? 0;
        string[] waitsFor =
        [
            .. from member in report.Members
               where member.NewestClusterVersion is not { } own || own < newest
               select $"node {member.Node}, " + (member.NewestClusterVersion is { } supported
                   ? $"whose program or maxClusterVersion allows {supported}"
                   : $"which has no link with node {report.Node}"),
        ];
        return report.ClusterVersion is null || newest <= report.ClusterVersion ? null
            : waitsFor.Length == 0 ? $"version {newest} will be activated soon: every member supports it"
            : $"the upgrade to version {newest} waits for {string.Join("; for ", waitsFor)}";
    }

    /// <summary>
    /// How many committed entries a member lacks. Null unless the report comes from the leader, and the member is another node.
    /// </summary>
    internal static ulong? LagOf(ClusterMember member, ClusterReport report) =>
        member.MatchIndex is { } match ? report.CommitIndex - Math.Min(match, report.CommitIndex) : null;

    internal static IEnumerable<OverviewProblem> Of(ClusterSurvey survey)
    {
        if (WhyStalled(survey) is { } stalled)
        {
            yield return new(Critical, "stalled", stalled, "check the disks of these nodes, and the links between them");
        }

        foreach (OverviewNode node in survey.Nodes)
        {
            NodeFacts? facts = survey.Facts.GetValueOrDefault(node.Node);
            bool HasOtherHistory(ClusterMember member) => member.Node == node.Node && member.OtherHistory == true;
            if (node.OtherCluster is { } other && !IsLinked(node, survey.Report))
            {
                string text = $"node {node.Node} belongs to another cluster, {other}, so clients may reach two clusters";
                yield return new(Critical, "other-cluster", text, OtherClusterAdvice, node.Node);
            }
            else if (node.OtherHistory == true || facts?.Cluster.Members.Any(HasOtherHistory) == true)
            {
                string text = $"node {node.Node} {OlderCopyText.TwoHistories}";
                yield return new(Critical, "two-histories", text, OlderCopyText.SaveHistory, node.Node);
            }
            else if (facts is { Stall: Stall.Writes or Stall.Reads })
            {
                string text = $"node {node.Node}: {StallText.Of(facts.Stall)}";
                yield return new(Warning, "member-stalled", text, $"check its disk; if it is broken: {Replace}", node.Node)
                {
                    Commands = [Replace],
                };
            }
            else if (FaultOf(node, facts, survey) is var (code, defaultText, advice))
            {
                string text = RemarksOn(node, survey.Report) is [_, ..] remarks ? string.Join("; ", remarks) : defaultText;
                yield return new(Warning, code, $"node {node.Node}: {text}", advice, node.Node)
                {
                    Commands = code == "member-down" && survey.Report.Leader is not null ? [Replace] : null,
                };
            }

            foreach (OverviewProblem problem in facts is null ? [] : NodeProblems.OfResources(node.Node, facts))
            {
                yield return problem;
            }
        }

        IEnumerable<OverviewProblem> expiring = ExpiryProblems.Of(survey.Facts.Values.Select(facts => facts.Expiring));
        foreach (OverviewProblem problem in survey.Reserve.Problems().Concat(LinkProblems.Of(survey)).Concat(expiring))
        {
            yield return problem;
        }

        if (VersionDelay(survey.Report) is { } delay)
        {
            yield return new(Warning, "upgrade", delay, "run the same program on all nodes (docs/operations/upgrade.md)");
        }
    }

    /// <summary>
    /// Why clients stand still although there is a leader; null if they do not. While a majority makes progress, a stalled node
    /// sends its clients to the others. Without such a majority, only an operator can help (src/RaftMQ.Replica/README.md#stalls).
    /// </summary>
    private static string? WhyStalled(ClusterSurvey survey)
    {
        if (survey.Report.Leader is null)
        {
            return null;
        }

        OverviewNode[] voters = [.. survey.Nodes.Where(member => member.Suffrage != ClusterMember.Learner)];
        uint[] stalled =
            [.. voters.Select(voter => voter.Node).Where(node => survey.Facts.GetValueOrDefault(node)?.Stall > Stall.None)];
        int working = voters.Count(voter =>
            !stalled.Contains(voter.Node) && IsLinked(voter, survey.Report) && voter.SilentMs is null && voter.OlderCopy != true);

        // A node that only catches up is no outage: the others commit without it, or else requests are stuck.
        bool isDiskTheCause = stalled.Any(node => survey.Facts[node].Stall != Stall.Apply);
        if (isDiskTheCause && working <= voters.Length / 2)
        {
            return $"clients wait, because no majority of the voters makes progress; stalled: {Plural.Nodes(stalled)}";
        }

        uint[] stuck = [.. survey.Facts.Where(node => node.Value.AreRequestsStuck).Select(node => node.Key).Order()];
        return stuck.Length == 0 ? null : $"clients wait, because the requests of {Plural.Nodes(stuck)} are not executed";
    }

    /// <summary>
    /// The fault of a member; null for none. The caller shows the returned text only if the member has no remark.
    /// </summary>
    private static (string Code, string Text, string Advice)? FaultOf(ClusterMember member, NodeFacts? facts, ClusterSurvey all)
    {
        bool hasLeader = all.Report.Leader is not null;
        if (facts?.Cluster.Problem is not null || member.OlderCopy == true)
        {
            return ("older-copy", "takes no part in the cluster", facts?.Cluster.Problem ?? "the node's log says what to do");
        }

        if (member.Standby)
        {
            return FaultOfStandby(member, all.Report);
        }

        // One missed reply does not prove that a member is down. If there is a leader, trust the leader's view of which members
        // are silent.
        if ((facts is null && !hasLeader) || !IsLinked(member, all.Report) || member.SilentMs > 0)
        {
            return (
                "member-down", $"does not respond to node {all.Own.Cluster.Node}",
                $"check that the node runs, and that the other nodes can reach it at {member.Peer}"
                    + (hasLeader ? $"; if the node is permanently lost: {Replace}" : ""));
        }

        if ((facts?.AcceptsPublishes ?? member.AcceptsPublishes) == false)
        {
            return (
                "member-full", "its disk is full",
                member.SnapshotBytes is null ? NodeProblems.FreeSpace : SnapshotNotStored.NoSpaceAdvice($"node {member.Node}"));
        }

        // On a slow link, the reply of a member is delayed as much as its log entries.
        return hasLeader && (facts is null ? LagOf(member, all.Report) > 0 : !facts.IsCurrent)
            ? ("member-behind", "is not caught up",
                "do not stop another node until this node has caught up; if that takes long, check its disk and its link")
            : null;
    }

    /// <summary>A short silence is no fault, because it is normal on the link between two sites.</summary>
    private static (string Code, string Text, string Advice)? FaultOfStandby(ClusterMember standby, ClusterReport report) =>
        standby switch
        {
            { AcceptsPublishes: false } => ("member-full", "its disk is full", "give the standby as much disk as a voter"),
            _ when (standby.LagMs ?? standby.SilentMs) >= StandbyWarningMs || !IsLinked(standby, report)
                || standby is { LagMs: null, SnapshotBytes: not null } => (
                "standby-behind", "is behind",
                $"check that the standby runs, and check its disk and the link to {standby.Peer} ({StandbyGuide})"),
            { LacksMemory: true } => (
                "standby-memory", "has too little memory",
                "give the standby as much memory as the smallest voter; otherwise it exits when the queues outgrow its memory"),
            _ => null,
        };

    private static (string What, string Advice)? MissingVoters(ClusterReport report, string ignoredSuffrage)
    {
        ClusterMember[] voters =
            [.. report.Members.Where(member => member.Suffrage != ClusterMember.Learner && member.Suffrage != ignoredSuffrage)];
        uint[] missing = [.. voters.Where(member => !IsLinked(member, report)).Select(member => member.Node)];
        int needed = (voters.Length / 2) + 1;
        return missing.Length == 0 || voters.Length - missing.Length >= needed ? null : (
            $"node {report.Node} has no link with {Plural.Nodes(missing)}, and {needed} of {voters.Length} voters are "
                + "needed to elect a leader",
            report.Members.Any(member => member.Standby && member.Node == report.Node)
                ? "check the network; if the site of the voters is permanently lost, "
                    + $"stop this standby and run raftmq recover ({StandbyGuide})"
                : "start the missing nodes; if nodes have moved, write the new addresses of all members into the "
                    + "configuration file of one node, and restart that node");
    }

    /// <summary>
    /// Whether the reporting node has a link to a member. The reporting node knows the member's supported versions only while the
    /// link exists.
    /// </summary>
    internal static bool IsLinked(ClusterMember member, ClusterReport report) =>
        member.Node == report.Node || member.NewestClusterVersion is not null;

    private static string? Fullness(ClusterMember member) =>
        member.AcceptsPublishes == false ? "its disk is full: it accepts no publishes" : null;
}
